#include "protocol/inheritance.h"

#include <cstring>

#include "base/assert.h"
#include "base/error.h"
#include "crossing/order_cells.h"

namespace casbook::sharding {

namespace {

// The words of the cell that counts what this book has inherited from one group.
enum InheritanceWord : uint32_t { kEdition = 1, kLastItem = 2 };

book::HoldKey key_of_inheritance(uint32_t group) { return {{group}, book::kInheritanceState}; }

size_t count_note_words(const ExportItem& item) {
  return 2 + item.tags.size() + (item.inherited_record.size() + 7) / 8;
}

void note_item(commit::WriteSet& set, const ExportItem& item) {
  CASBOOK_ASSERT(!item.tags.empty() && count_note_words(item) <= kWideNoteWordsMax);
  set.note(item.tags.size());
  set.note(item.tags);
  set.note(uint64_t{item.group} << 32 | item.inherited_record.size());
  std::vector<uint64_t> words((item.inherited_record.size() + 7) / 8);
  std::ranges::copy(item.inherited_record, std::as_writable_bytes(std::span(words)).begin());
  set.note(words);
}

Result<void> check_inheritance(const book::SlotTable& table, const Inherit& request) {
  const auto fits = [](const ExportItem& item) {
    return !item.tags.empty() && count_note_words(item) <= kWideNoteWordsMax;
  };
  if (request.edition == 0 || !std::ranges::all_of(request.items, fits) ||
      !std::ranges::is_sorted(request.items, {}, &ExportItem::number))
    return base::bad_argument("malformed history of another group");
  if (request.group == table.own_group() || table.hosts(request.group).hosts.empty())
    return base::bad_argument("group: expected another group that has not been removed");
  // The original is deleted after the removal, so an unreadable item has to fail the copy.
  for (const ExportItem& item : request.items)
    if (const auto read = decode_inherited_record(item.inherited_record); !read)
      return read.error();
  return {};
}

}  // namespace

uint32_t find_keeper(const book::SlotTable& table, uint32_t group) {
  for (uint32_t steps = 0; steps < kGroupsMax && group != 0; ++steps) {
    const book::GroupHosts known = table.hosts(group);
    if (!known.hosts.empty() || group == table.own_group()) return group;
    group = known.heir;
  }
  return 0;
}

// An heir passes on what it has inherited, so the items came with the last group of that chain.
std::optional<RecordRange> find_inherited_records(const api::Core& core, uint32_t group) {
  const book::SlotTable table(core.store);
  const uint32_t own = table.own_group();
  if (group == own || find_keeper(table, group) != own) return std::nullopt;
  while (table.hosts(group).heir != own) group = table.hosts(group).heir;
  const book::HoldCell cell =
      book::HoldTable(core.store, core.tables).find(key_of_inheritance(group));
  if (cell.index == 0) return std::nullopt;
  return RecordRange{{cell.image.word_version[kEdition]}, {cell.last_change()}};
}

std::optional<ExportItem> read_inherited_item(const log::Record& record) {
  const auto tags = book::list_inherited_tags(record);
  if (tags.empty() || record.note_count < tags.size() + 2) return std::nullopt;
  const auto rest = std::span(record.notes, record.note_count).subspan(1 + tags.size());
  auto bytes = std::as_bytes(rest.subspan(1));
  bytes = bytes.first(std::min<size_t>(rest[0] & UINT32_MAX, bytes.size()));
  return ExportItem{0,
                    static_cast<uint32_t>(rest[0] >> 32),
                    {tags.begin(), tags.end()},
                    {bytes.begin(), bytes.end()}};
}

Result<Inherited> inherit(PinnedSession& session, const Inherit& request) {
  const api::Core& core = session.core();
  if (auto sound = check_inheritance(session.slots(), request); !sound) return sound.error();
  book::Age age(core.store, core.tables);
  age.keep(session.writer(), base::wall_clock_ms());
  book::Holds holds(session.writer(), core.tables, age);
  const book::HoldKey key = key_of_inheritance(request.group);
  // Progress: another round follows a commit on that cell, this one's or another's.
  for (commit::WriteSet set;; set.clear()) {
    set.describe(commit::Kind::place_slots, base::wall_clock_ms());
    book::HoldCell home;
    const book::HoldCell cell = holds.table().find(key, home);
    const uint64_t edition = cell.image.value[kEdition];
    const uint64_t last = cell.image.value[kLastItem];
    const auto next = std::ranges::upper_bound(request.items, last, {}, &ExportItem::number);
    if (cell.index == 0) {
      if (auto added = add_keyed(holds, set, key, home, {&request.edition, 1}); !added)
        return added.error();
    } else if (edition < request.edition) {
      holds.put(set, cell, kEdition, request.edition);
      holds.put(set, cell, kLastItem, 0);
    } else if (edition > request.edition || last < request.after) {
      return base::error_of(Code::undone, "the copy of the group's history has begun again");
    } else if (next == request.items.end()) {
      return Inherited{last};
    } else {
      holds.put(set, cell, kLastItem, next->number);
      note_item(set, *next);
    }
    if (auto done = book::try_commit(session.writer(), set); !done) return done.error();
  }
}

Result<bool> HistoryTransfer::advance(std::chrono::milliseconds timeout) {
  constexpr size_t kWordsPerMessage = 4096;
  auto page = link_.ask(cluster_, batch_.group, ReadHistoryExport{next_lsn_}, timeout);
  if (!page) return page.error();
  missing_records_ = page->missing_records;
  if (page->edition != batch_.edition) {
    const auto known = link_.ask(cluster_, heir_, Inherit{batch_.group, page->edition}, timeout);
    if (!known) return known.error();
    batch_ = {batch_.group, page->edition, known->number};
    next_lsn_ = known->number / kItemsPerRecord;
    return false;
  }
  std::erase_if(page->items,
                [this](const ExportItem& item) { return item.number <= batch_.after; });
  for (auto item = page->items.begin(); item != page->items.end();) {
    Inherit batch = batch_;
    for (size_t words = 0; item != page->items.end() && words < kWordsPerMessage; ++item)
      words += count_note_words(batch.items.emplace_back(std::move(*item)));
    const auto stored = link_.ask(cluster_, heir_, std::move(batch), timeout);
    if (!stored && stored.error().code == Code::undone) batch_.edition = 0;
    if (!stored) return stored.error();
    batch_.after = stored->number;
  }
  if (page->next_lsn != 0) next_lsn_ = page->next_lsn;
  return page->next_lsn == 0;
}

}  // namespace casbook::sharding
