#include "history/past.h"

#include <algorithm>

#include "api/book_impl.h"
#include "api/log_impl.h"
#include "base/error.h"
#include "history/balances.h"

namespace casbook::past {

namespace {

// Returns the runs up to the end, parted where files begin and end.
std::vector<Range> list_pieces(const Timeline& timeline) {
  const std::vector<uint64_t> starts = timeline.list_starts();
  std::vector<Range> pieces;
  for (size_t i = 0; i < starts.size() && starts[i] <= timeline.end().lsn(); ++i) {
    const uint64_t last = i + 1 < starts.size() ? starts[i + 1] - 1 : UINT64_MAX;
    if (std::ranges::any_of(timeline.runs(), [&](const Range& run) { return run.has(starts[i]); }))
      pieces.push_back({starts[i], std::min(last, timeline.end().lsn())});
  }
  return pieces;
}

Result<void> expect_no_gap(const Timeline& timeline, Range range) {
  const auto has_all = [&](const Range& run) {
    return run.has(range.first) && run.has(range.last);
  };
  if (range.first > range.last || std::ranges::any_of(timeline.runs(), has_all)) return {};
  return Code::past_missing;
}

// The cut is where the records before the time lead those from it on by most.
class CutSearch {
 public:
  explicit CutSearch(int64_t time_ms) : time_ms_(time_ms) {}

  bool is_on_one_side(const Dates& dates) const {
    return dates.max_ms < time_ms_ || dates.min_ms >= time_ms_;
  }
  void add(const Dates& dates) {
    if (dates.count == 0) return;
    if (next_lsn_ == 0) next_lsn_ = dates.first_lsn;
    const auto count = static_cast<int64_t>(dates.count);
    lead_ += dates.max_ms < time_ms_ ? count : -count;
    if (lead_ >= 0) lead_ = 0, lsn_ = dates.last_lsn, next_lsn_ = 0;
  }
  // Any record of a gap next to the cut may be on either side of it.
  Result<uint64_t> finish(const Timeline& timeline) const {
    const Range undated{lsn_ + 1, next_lsn_ ? next_lsn_ - 1 : timeline.end().lsn()};
    if (auto whole = expect_no_gap(timeline, undated); !whole) return whole.error();
    return lsn_;
  }

 private:
  int64_t time_ms_, lead_ = 0;       // against that at the cut
  uint64_t lsn_ = 0, next_lsn_ = 0;  // the dated records at both sides of the cut
};

Result<void> search_cuts(Timeline& timeline, std::span<CutSearch> searches) {
  for (const Range& piece : list_pieces(timeline)) {
    const auto file = timeline.find_file(piece.first);
    const auto is_skipped = [&](const CutSearch& cut) { return cut.is_on_one_side(file->dates); };
    if (file && file->last.lsn() == piece.last && std::ranges::all_of(searches, is_skipped)) {
      for (CutSearch& search : searches) search.add(file->dates);
      continue;
    }
    auto read = timeline.read(piece, [&](const log::Record& record) {
      Dates dates;
      dates.add(record.position.lsn(), record.time_ms);
      for (CutSearch& search : searches) search.add(dates);
      return true;
    });
    if (!read) return read;
  }
  return {};
}

}  // namespace

Past::Past(Book book, std::unique_ptr<Timeline> timeline)
    : book_(std::move(book)), timeline_(std::move(timeline)) {}
Past::Past(Past&&) noexcept = default;
Past::~Past() = default;

Result<Past> Past::open(const std::string& book, const std::string& directory) {
  const auto core = api::open_core(directory, book, arena::Access::read_only);
  if (!core) return core.error();
  auto timeline = std::make_unique<Timeline>(*core);
  if (auto opened = timeline->open(); !opened) return opened.error();
  return Past(BookAccess::wrap(*core), std::move(timeline));
}

Position Past::end() const { return timeline_->end(); }

bool Past::has_undurable_tail() const { return timeline_->has_undurable_tail(); }

Period Past::unbroken() const {
  return {std::min(timeline_->runs().back().first - 1, end().lsn()), end().lsn()};
}

std::vector<Gap> Past::list_gaps() {
  constexpr uint64_t kMarksInRowMax = 64;  // more: the date is not told
  std::vector<Gap> gaps;
  Range before{1, 0};
  for (const Range& run : std::vector(timeline_->runs())) {
    Gap gap{before.last + 1, run.first - 1};
    const Range tail{std::max(before.first + kMarksInRowMax, before.last) - kMarksInRowMax,
                     before.last};
    before = run;
    if (gap.first_lsn > gap.last_lsn) continue;
    (void)!timeline_->read(tail, [&](const log::Record& record) {
      gap.before_ms = record.time_ms ? record.time_ms : gap.before_ms;
      return true;
    });
    (void)!timeline_->read({run.first, std::min(run.last, end().lsn())},
                           [&](const log::Record& record) {
                             gap.behind_ms = record.time_ms;
                             return record.time_ms == 0;
                           });
    gaps.push_back(gap);
  }
  return gaps;
}

Result<uint64_t> Past::find_cut(int64_t time_ms) {
  CutSearch search(time_ms);
  if (auto read = search_cuts(*timeline_, {&search, 1}); !read) return read.error();
  return search.finish(*timeline_);
}

Result<Period> Past::find_period(std::optional<int64_t> from_ms, std::optional<int64_t> to_ms) {
  if (!from_ms && !to_ms) return unbroken();
  CutSearch searches[] = {CutSearch(from_ms.value_or(0)), CutSearch(to_ms.value_or(0))};
  if (auto read = search_cuts(*timeline_, searches); !read) return read.error();
  const auto until = to_ms ? searches[1].finish(*timeline_) : end().lsn();
  if (!until) return until.error();
  Result<uint64_t> after = from_ms ? searches[0].finish(*timeline_) : *until;
  for (const Range& run : timeline_->runs())
    if (!from_ms && run.has(*until)) after = run.first - 1;
  if (!after) return after.error();
  if (auto whole = expect_no_gap(*timeline_, {*after + 1, *until}); !whole) return whole.error();
  return Period{*after, *until};
}

Result<LogRecord> Past::fetch(Position position) {
  if (position.lsn() == 0 || position.lsn() > book_.position().lsn())
    return base::bad_argument("position " + std::to_string(position.value) + " is outside the log");
  LogRecord found;
  const auto read =
      read_records({position.lsn() - 1, position.lsn()}, [&](const LogRecord& record) {
        found = record;
        return true;
      });
  if (!read) return read.error();
  if (found.position != position) return Code::undone;
  return found;
}

Result<BookSnapshot> Past::read_balances(std::span<const Account> accounts, uint64_t lsn) {
  return find_balances(*timeline_, accounts, lsn);
}

Result<void> Past::read_records(Period period, const std::function<bool(const LogRecord&)>& sink) {
  const Range range{period.after + 1, period.until};
  if (auto whole = expect_no_gap(*timeline_, range); !whole) return whole;
  return timeline_->read(range, [&](const log::Record& record) {
    return sink(api::translate(timeline_->core(), record));
  });
}

Result<void> Past::read_movements(const AccountBalance& opening, Period period,
                                  const std::function<bool(const Movement&)>& sink) {
  const api::Core& core = timeline_->core();
  const commit::Unit unit = core.tables.account(opening.account.index);
  AccountBalance balance = opening;
  Position broken_at;
  auto read = timeline_->read({period.after + 1, period.until}, [&](const log::Record& record) {
    const AccountBalance before = balance;
    bool is_moved = false;
    for (const log::Change& change : std::span(record.changes, record.change_count)) {
      if (change.unit() != unit || !change.writes() || change.word() > book::kHeld) continue;
      Amount& word = change.word() == book::kHeld ? balance.held : balance.available;
      if (word != static_cast<Amount>(change.old_value)) broken_at = record.position;
      word = static_cast<Amount>(change.new_value);
      is_moved = record.kind != log::Kind::open_account;
    }
    if (broken_at != Position{}) return false;
    return !is_moved || sink({api::translate(core, record), before, balance});
  });
  if (broken_at == Position{}) return read;
  return base::error_of(Code::damaged, "the record at position " + std::to_string(broken_at.value) +
                                           " does not start from the account's previous balance");
}

Result<std::optional<LogRecord>> Past::find_last(
    const std::function<bool(const LogRecord&)>& is_wanted) {
  std::optional<LogRecord> found;
  for (auto pieces = list_pieces(*timeline_); !found && !pieces.empty(); pieces.pop_back()) {
    const Range& piece = pieces.back();
    const auto read = read_records({piece.first - 1, piece.last}, [&](const LogRecord& record) {
      if (is_wanted(record)) found = record;
      return true;
    });
    if (!read) return read.error();
  }
  return found;
}

}  // namespace casbook::past
