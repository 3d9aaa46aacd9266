#include "book/accounts/settings.h"

#include <algorithm>
#include <set>

#include "base/clock.h"
#include "base/error.h"
#include "book/accounts/accounts.h"
#include "commit/fresh_cells.h"
#include "log/growth.h"

namespace casbook::book {

namespace {

enum SettingWord : uint32_t { kSettingInfo, kSettingTime, kSettingText, kSettingWords = 31 };
constexpr uint64_t kSettingRemoved = 1 << 16;
static_assert(kSettingBytesMax == 8 * (kSettingWords - kSettingText));
static_assert(1 + kSettingChangesMax * kSettingWords <=
              std::min(kWideEntriesMax, kWideWordsMax / 4));

uint64_t count_setting_cells(const commit::Store& store) {
  return store.mapping().cells(arena::CellTable::settings).count;
}

Unit setting_unit(const commit::Store& store, uint64_t index) {
  return store.mapping().cells(arena::CellTable::settings).first_unit +
         index * commit::units_of(kSettingWords);
}

std::optional<Setting> decode_setting(const uint64_t (&words)[kSettingWords], Position position) {
  const uint64_t info = words[kSettingInfo];
  const size_t key_bytes = info & 0xff, value_bytes = info >> 8 & 0xff;
  if (key_bytes == 0 || key_bytes + value_bytes > kSettingBytesMax) return {};
  const auto* const text = reinterpret_cast<const char*>(words + kSettingText);
  Setting setting{.key = {text, key_bytes},
                  .position = position,
                  .time_ms = static_cast<int64_t>(words[kSettingTime]),
                  .uid = static_cast<uint32_t>(info >> 32)};
  if (!(info & kSettingRemoved)) setting.value.emplace(text + key_bytes, value_bytes);
  return setting;
}

struct SettingCell {
  uint64_t index = 0;
  commit::CellImage image{};
  Setting setting{};
  bool is_in_force = false;
};

struct SettingTable {
  commit::WordImage head{};
  std::vector<SettingCell> cells;  // the used cells, oldest first
};

Result<SettingTable> read_setting_table(const commit::Store& store) {
  SettingTable table;
  if (count_setting_cells(store) == 0) return table;
  // LINEARIZATION POINT: the last read of the head. Progress: each retry follows a commit.
  do {
    table = {commit::peek_word(store, setting_unit(store, 0), 0), {}};
    for (SettingCell cell{.index = 1}; cell.index < count_setting_cells(store); ++cell.index) {
      commit::peek_cell(store, setting_unit(store, cell.index), kSettingWords, cell.image);
      if (cell.image.value[kSettingInfo] == 0) break;
      auto setting = decode_setting(cell.image.value, {cell.image.version});
      if (!setting)
        return base::error_of(Code::damaged,
                              "cannot decode the setting in cell " + std::to_string(cell.index));
      cell.setting = std::move(*setting);
      table.cells.push_back(cell);
    }
  } while (read_settings_position(store).value != table.head.version);
  std::ranges::sort(table.cells, {}, [](const SettingCell& cell) {
    return std::tie(cell.setting.position, cell.setting.key);
  });
  std::set<std::string_view> seen;
  for (auto cell = table.cells.rbegin(); cell != table.cells.rend(); ++cell)
    cell->is_in_force = seen.insert(cell->setting.key).second && cell->setting.value;
  return table;
}

// Returns the changes that have an effect, and marks the values that they replace as superseded.
std::vector<SettingChange> supersede(SettingTable& table, std::span<const SettingChange> changes) {
  std::vector<SettingChange> effective;
  for (const SettingChange& change : changes) {
    const auto now = std::ranges::find_if(table.cells, [&](const SettingCell& cell) {
      return cell.is_in_force && cell.setting.key == change.key;
    });
    const bool is_set = now != table.cells.end();
    if (is_set ? now->setting.value == change.value : !change.value) continue;
    if (is_set) now->is_in_force = false;
    effective.push_back(change);
  }
  return effective;
}

void plan_setting(commit::WriteSet& set, Unit unit, const commit::CellImage& before,
                  const SettingChange& change, uint32_t uid) {
  const std::string text = change.key + change.value.value_or("");
  uint64_t words[kSettingWords] = {};
  words[kSettingInfo] = change.key.size() | uint64_t{uid} << 32 |
                        (change.value ? change.value->size() << 8 : kSettingRemoved);
  words[kSettingTime] = set.time_ms();
  text.copy(reinterpret_cast<char*>(words + kSettingText), kSettingBytesMax);
  for (uint32_t i = 0; i < kSettingText + (text.size() + 7) / 8; ++i)
    set.set(unit, i, before.version, words[i], before.value[i]);
}

// Returns false if the table has too little room.
bool plan_settings(commit::WriteSet& set, const commit::Store& store, const SettingTable& table,
                   std::span<const SettingChange> changes, uint32_t uid) {
  set.describe(commit::Kind::configure, base::wall_clock_ms());
  set.set(setting_unit(store, 0), 0, table.head.version, table.head.value + 1, table.head.value);
  auto change = changes.begin();
  for (uint64_t unused = table.cells.size() + 1;
       unused < count_setting_cells(store) && change != changes.end(); ++unused)
    plan_setting(set, setting_unit(store, unused), commit::CellImage{}, *change++, uid);
  for (const SettingCell& cell : table.cells)
    if (!cell.is_in_force && change != changes.end())
      plan_setting(set, setting_unit(store, cell.index), cell.image, *change++, uid);
  return change == changes.end();
}

}  // namespace

Position read_settings_position(const commit::Store& store) {
  if (count_setting_cells(store) == 0) return {};
  return {commit::peek_word(store, setting_unit(store, 0), 0).version};
}

Result<Settings> read_settings(const commit::Store& store) {
  const auto table = read_setting_table(store);
  if (!table) return table.error();
  Settings settings{.position = {table->head.version}};
  for (const SettingCell& cell : table->cells) {
    settings.history.push_back(cell.setting);
    if (cell.is_in_force) settings.in_force.push_back(cell.setting);
  }
  std::ranges::sort(settings.in_force, {}, &Setting::key);
  return settings;
}

Result<Position> change_settings(log::LogWriter& writer, std::span<const SettingChange> changes,
                                 std::optional<Position> expected, uint32_t uid) {
  const commit::Store& store = writer.store();
  // Progress: a conflict means that another change of settings committed, or the table is damaged.
  for (uint32_t idle = 0; idle < kIdleRoundsMax;) {
    auto table = read_setting_table(store);
    if (!table) return table.error();
    const Position seen{table->head.version};
    if (expected && *expected != seen)
      return base::error_of(Code::settings_changed,
                            "the last change is at position " + std::to_string(seen.value));
    const std::vector<SettingChange> effective = supersede(*table, changes);
    if (effective.empty()) return seen;
    commit::WriteSet set;
    const uint32_t doublings = store.mapping().count_doublings(arena::GrowingTable::ledgers);
    if (!plan_settings(set, store, *table, effective, uid))
      return log::refuse_for_room(writer, arena::GrowingTable::ledgers, doublings,
                                  "the table of settings is full: enlarge it with casbook resize "
                                  "--ledgers, which adds 4 settings for each ledger");
    const auto result = writer.commit(set);  // LINEARIZATION POINT
    if (result.outcome == commit::Outcome::committed) return Position{result.position};
    if (result.outcome != commit::Outcome::conflict) return failure_of(store, result.outcome);
    idle = read_settings_position(store) == seen ? idle + 1 : 0;
  }
  return base::error_of(Code::damaged, "the table of settings cannot be updated");
}

std::vector<Setting> settings_in(const LogRecord& record) {
  std::vector<Setting> settings;
  if (record.kind != RecordKind::configure) return settings;
  uint64_t words[kSettingWords] = {};
  // The first change is to the head. The changes of every other cell begin with its word 0.
  for (size_t i = 1; i < record.changes.size(); ++i) {
    words[record.changes[i].word % kSettingWords] = record.changes[i].new_value;
    if (i + 1 < record.changes.size() && record.changes[i + 1].word != kSettingInfo) continue;
    if (auto setting = decode_setting(words, record.position)) settings.push_back(*setting);
  }
  std::ranges::sort(settings, {}, &Setting::key);
  return settings;
}

Result<void> carry_settings(const commit::Store& from, const commit::Store& to) {
  const auto table = read_setting_table(from);
  if (!table) return table.error();
  if (table->cells.empty()) return {};
  uint64_t next = 1, left = table->cells.size();
  for (const SettingCell& cell : table->cells) {
    const bool do_all_fit = next + left-- <= count_setting_cells(to);
    if (!do_all_fit && !cell.is_in_force) continue;
    if (next >= count_setting_cells(to))
      return base::bad_argument(
          "ledgers: the limit is too small for the book's settings. A book holds 4 settings for "
          "each ledger");
    commit::put_cell(to, setting_unit(to, next++), cell.image);
  }
  commit::put_word(to, setting_unit(to, 0), 0, table->head.value, table->head.version);
  return {};
}

}  // namespace casbook::book
