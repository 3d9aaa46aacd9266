#include "history/timeline.h"

#include <algorithm>
#include <thread>

#include "base/assert.h"
#include "base/error.h"
#include "history/catalog_calls.h"
#include "log/durable.h"
#include "log/log_reader.h"
#include "log/terms.h"

namespace casbook::history {

namespace {

constexpr std::chrono::milliseconds kDurableWait{2000};  // for what was paid a moment ago
// The daemon removes segments, and a follower's disk may be behind its book.
constexpr uint32_t kReadTriesMax = 6;
constexpr std::chrono::milliseconds kReadPause{20};
// A paused daemon delays a reader that can see the files by no more than this.
constexpr std::chrono::seconds kDaemonTimeout{2};

// Ledgers and accounts keep their numbers across a resize. A cell of a hashed table is mapped to
// the right table, but not to its actual place.
uint64_t move_unit(uint64_t unit, const arena::FixedHeader& from, const arena::FixedHeader& to) {
  for (uint32_t table = 0; table < arena::kCellTableCount; ++table) {
    const auto old = arena::extent_of(from, static_cast<arena::CellTable>(table));
    const auto now = arena::extent_of(to, static_cast<arena::CellTable>(table));
    const uint64_t index =
        (unit - old.first_unit) / commit::units_of(commit::table_words(from.geometry, table));
    if (unit < old.first_unit || index >= old.count) continue;
    return now.first_unit + index % std::max<uint64_t>(now.count, 1) *
                                commit::units_of(commit::table_words(to.geometry, table));
  }
  return unit;
}

}  // namespace

void move_changes(log::Record& record, const arena::FixedHeader& from,
                  const arena::FixedHeader& to) {
  for (log::Change& change : std::span(record.changes, record.change_count))
    change.where =
        commit::make_where(move_unit(change.unit(), from, to), change.word(), change.mode());
}

std::string find_journal_directory(const api::Core& core) {
  return log::is_journaled(core.store) ? api::read_journal_status(core, {}).directory : "";
}

Timeline::Timeline(std::shared_ptr<api::Core> core)
    : core_(std::move(core)), catalog_(std::make_shared<Catalog>(core_)), asks_daemon_(true) {}

Timeline::Timeline(const std::shared_ptr<Catalog>& catalog)
    : core_(catalog->core()), catalog_(catalog) {}

Timeline::Timeline(std::shared_ptr<api::Core> core, std::shared_ptr<const Source> source)
    : core_(std::move(core)), end_(find_history_end(core_->store)) {
  use(std::move(source));
}

Result<void> Timeline::open(Tail tail) {
  CASBOOK_ASSERT(catalog_ != nullptr);
  const commit::Store& store = core_->store;
  const Position last = log::last_position(store);
  if (tail == Tail::awaited && log::is_journaled(store) && api::is_daemon_alive(*core_))
    (void)!api::wait_held(*core_, last, Level::durable, kDurableWait);  // else it ends earlier
  end_ = std::min(last, find_history_end(store));
  return list();
}

Result<std::shared_ptr<const Source>> Timeline::find_source() const {
  auto asked = asks_daemon_ ? ask_daemon(core_, kDaemonTimeout) : Code::not_served;
  if (asked) return asked;
  const auto listing = catalog_->list();
  if (listing) return std::shared_ptr<const Source>(*listing);
  const Code code = asked.error().code;
  if (code == Code::wait_timeout) return ask_daemon(core_, kCatalogCallTimeout);
  return code == Code::not_served || code == Code::bad_argument ? listing.error() : asked;
}

void Timeline::use(std::shared_ptr<const Source> source) {
  source_ = std::move(source);
  std::vector<Range> ranges = contents().stored;
  ranges.push_back({std::max(log::log_floor(core_->store), commit::kFirstLsn), UINT64_MAX});
  runs_ = join_ranges(std::move(ranges));
}

Result<void> Timeline::list() {
  auto source = find_source();
  if (!source) return source.error();
  use(std::move(*source));
  return {};
}

bool Timeline::has(Range range) const {
  CASBOOK_ASSERT(is_open());
  const auto has_all = [&](const Range& run) { return run.has(range); };
  return range.is_empty() || std::ranges::any_of(runs_, has_all);
}

// Removes the delivered records from `wanted`, and empties it if the sink stops.
Result<void> Timeline::read_stored(Selection& wanted, bool moves, const UnmovedSink& sink) const {
  const std::shared_ptr<const Source> source = source_;
  const arena::FixedHeader& today = core_->mapping->header();
  arena::FixedHeader layout{};
  bool is_moved = false;
  const auto begin = [&](const arena::FixedHeader& next) {
    layout = next;
    is_moved = moves && journal::digest_cell_layout(layout) != journal::digest_cell_layout(today);
  };
  const auto record = std::make_unique<log::Record>();
  return source->read(wanted, begin, [&](std::span<const uint64_t> words) {
    // A follower's disk may still have the tail of a deposed leader.
    if (position_in(words).term() < end_.term() &&
        log::standing_of(core_->store, position_in(words)) == log::Standing::undone)
      return false;
    log::unpack(words, *record);
    if (is_moved) move_changes(*record, layout, today);
    if (sink(*record, layout)) return true;
    wanted.drop_rest();
    return false;
  });
}

Result<void> Timeline::read(Selection wanted, const RecordSink& sink) {
  return read_records(std::move(wanted), true,
                      [&](const log::Record& record, const auto&) { return sink(record); });
}

Result<void> Timeline::read_unmoved(Selection wanted, const UnmovedSink& sink) {
  return read_records(std::move(wanted), false, sink);
}

Result<void> Timeline::read_records(Selection wanted, bool moves, const UnmovedSink& sink) {
  const auto record = std::make_unique<log::Record>();
  for (uint32_t tries = 0; !wanted.is_done();) {
    const uint64_t next = wanted.next();
    if (log::fetch(core_->store, next, *record) == log::Fetch::got) {
      if (!sink(*record, core_->mapping->header())) return {};
      wanted.advance();
      continue;
    }
    auto read = read_stored(wanted, moves, sink);
    tries = wanted.has_next_in({next, next}) ? tries + 1 : 0;
    if (tries == 0) continue;
    const bool is_last_try = tries == kReadTriesMax || !catalog_;
    if (is_last_try && !read) return read;
    if (is_last_try)
      return base::error_of(Code::past_missing,
                            "the record at LSN " + std::to_string(next) + " is missing");
    std::this_thread::sleep_for(kReadPause * (tries - 1));
    if (auto listed = list(); !listed) return listed;
  }
  return {};
}

}  // namespace casbook::history
