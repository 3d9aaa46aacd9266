#include "protocol/statement_search.h"

#include "base/assert.h"

namespace casbook::sharding {

namespace {

Error history_lacking_in(uint32_t group) {
  return base::error_of(Code::past_missing, "group " + std::to_string(group) +
                                                " lacks a part of the account's history");
}

}  // namespace

Error StatementSearch::name_readable_period(Error error) const {
  if (!ownership_.empty())
    error.detail += ". The account left that group at the time " +
                    std::to_string(ownership_.back().began_ms) + " ms";
  return error;
}

Result<bool> StatementSearch::load_interval(size_t index) {
  CASBOOK_ASSERT(index <= ownership_.size());
  if (index < ownership_.size()) return true;
  if (index != 0 && ownership_.back().after == 0) return false;
  const uint32_t group = index == 0 ? groups_.own_group() : ownership_.back().source;
  if (group == 0) return history_lacking_in(ownership_.back().group);
  if (!listed_.contains(group)) {
    auto listed = groups_.ask(ListOwnership{group, account_});
    if (!listed) return name_readable_period(listed.error());
    listed_[group] = std::move(*listed);
  }
  const book::OwnershipHistory& listed = listed_[group];
  const uint32_t epoch = index == 0 ? 0 : ownership_.back().epoch;
  const auto interval =
      std::ranges::find(listed.known, epoch, &book::OwnershipInterval::next_epoch);
  if (interval != listed.known.end() && interval->after <= interval->until &&
      (index == 0 || interval->epoch < epoch)) {
    ownership_.push_back(*interval);
    return true;
  }
  if (index == 0) return Code::slot_moving;
  if (listed.unknown_until != 0) return name_readable_period(history_lacking_in(group));
  return false;  // The slot came from there before the account was opened.
}

Result<size_t> StatementSearch::find_ownership_interval(
    const std::function<bool(const book::OwnershipInterval&)>& is_wanted) {
  for (size_t index = 0;; ++index) {
    const Result<bool> exists = load_interval(index);
    if (!exists) return exists.error();
    if (!*exists) return index - 1;
    if (is_wanted(ownership_[index])) return index;
  }
}

// A time cuts only one ownership interval. Adjacent periods thus have each payment once, even if
// the clocks of the groups differ.
Result<StatementSearch::Point> StatementSearch::find_time(int64_t time_ms) {
  const auto index = find_ownership_interval(
      [&](const book::OwnershipInterval& interval) { return interval.began_ms < time_ms; });
  if (!index) return index.error();
  const book::OwnershipInterval& interval = ownership_[*index];
  const auto cut = groups_.ask(FindCut{interval.group, account_, time_ms});
  if (!cut) return cut.error();
  if (cut->lsn < interval.after && interval.source == 0) return history_lacking_in(interval.group);
  return Point{*index, std::clamp(cut->lsn, interval.after, interval.until)};
}

Result<StatementSearch::Point> StatementSearch::find_cursor(const GroupCursor& cursor) {
  const auto has_cursor = [&](const book::OwnershipInterval& interval) {
    return interval.group == cursor.group && interval.has(cursor.lsn);
  };
  const auto index = find_ownership_interval(has_cursor);
  if (!index) return index.error();
  bool is_valid = has_cursor(ownership_[*index]);
  if (is_valid && cursor.term) {
    const auto line =
        groups_.ask(ReadLines{cursor.group, account_, cursor.lsn - 1, cursor.lsn, false, 1});
    if (!line) return line.error();
    is_valid = !line->payments.empty() &&
               Position{line->payments[0].position}.term() % GroupCursor::kTerms == cursor.term;
  }
  if (is_valid) return Point{*index, cursor.lsn};
  return base::bad_argument("CURSOR: expected the field next of an earlier reply for this account");
}

Result<StatementSearch::Point> StatementSearch::find_begin(const StatementQuery& query,
                                                           GroupStatement& page) {
  if (query.cursor.group != 0 && !query.is_newest_first) {
    const auto cursor = find_cursor(query.cursor);
    const auto from = cursor && query.from_ms ? find_time(*query.from_ms) : cursor;
    return from ? Result(std::max(*cursor, *from)) : from;
  }
  if (query.from_ms) return find_time(*query.from_ms);
  if (query.is_newest_first) return Point{SIZE_MAX, 0};
  const auto has_gap = [&](const book::OwnershipInterval& interval) {
    return query.wants_opening && listed_[interval.group].unbroken_after > interval.after;
  };
  const auto found = find_ownership_interval(has_gap);
  if (!found &&
      (!query.wants_opening || found.error().code != Code::past_missing || ownership_.empty()))
    return found.error();
  const size_t index = found ? *found : ownership_.size() - 1;
  const book::OwnershipInterval& interval = ownership_[index];
  page.is_behind_gap = !found || has_gap(interval);
  if (!has_gap(interval)) return Point{index, interval.after};
  const uint64_t unbroken = listed_[interval.group].unbroken_after;
  return index == 0 || unbroken < interval.until ? Point{index, unbroken}
                                                 : Point{index - 1, ownership_[index - 1].after};
}

Result<StatementSearch::Point> StatementSearch::find_end(const StatementQuery& query) {
  auto end = query.to_ms ? find_time(*query.to_ms) : Point{};
  if (!end || query.cursor.group == 0 || !query.is_newest_first) return end;
  const auto cursor = find_cursor(query.cursor);
  return cursor ? Result(std::min(*end, {cursor->interval, cursor->lsn - 1})) : cursor;
}

Result<PastBalance> StatementSearch::read_balance(const Point& point) {
  CASBOOK_ASSERT(point.interval < ownership_.size());
  return groups_.ask(ReadPastBalance{ownership_[point.interval].group, account_, point.lsn});
}

// Returns whether the statement continues in the next interval.
Result<bool> StatementSearch::add_lines(size_t index, const Point& begin, const Point& end,
                                        const StatementQuery& query, GroupStatement& page) {
  CASBOOK_ASSERT(page.lines.size() < query.count);
  if (Result<bool> exists = load_interval(index); !exists || !*exists) return exists;
  const book::OwnershipInterval& interval = ownership_[index];
  auto read = groups_.ask(
      ReadLines{interval.group, account_, index == begin.interval ? begin.lsn : interval.after,
                index == end.interval ? end.lsn : interval.until, query.is_newest_first,
                static_cast<uint32_t>(query.count - page.lines.size())});
  if (!read) return read.error();
  for (size_t i = 0; i < read->payments.size(); ++i) {
    PastPayment& payment = read->payments[i];
    auto effect = book::line_of(payment.as_info(), payment.find_line(account_));
    if (!effect)
      return base::error_of(Code::damaged, "another group has described a payment wrongly");
    if (i < read->held.size()) effect->held_after = read->held[i];
    page.next = {interval.group, effect->payment.position.lsn(),
                 effect->payment.position.term() % GroupCursor::kTerms};
    page.lines.push_back({std::move(payment), *effect});
  }
  return !read->may_have_more && page.lines.size() < query.count;
}

Result<GroupStatement> StatementSearch::read_page(const StatementQuery& query) {
  CASBOOK_ASSERT(query.count != 0 && !(query.wants_opening && query.is_newest_first));
  GroupStatement page;
  const auto begin = find_begin(query, page);
  const auto end = begin ? find_end(query) : begin;
  if (!end) return end.error();
  if (page.is_behind_gap && *end < *begin)
    return history_lacking_in(ownership_[begin->interval].group);
  const auto opening = query.wants_opening ? read_balance(*begin) : PastBalance{};
  if (!opening) return opening.error();
  page.opening = *opening;
  for (size_t step = 0; end->interval + step <= begin->interval; ++step) {
    const size_t index = query.is_newest_first ? end->interval + step : begin->interval - step;
    const Result<bool> goes_on = add_lines(index, *begin, *end, query, page);
    // After some lines, the request for the next page reports the error.
    if (!goes_on && page.lines.empty()) return goes_on.error();
    if (goes_on && index == ownership_.size()) break;
    if (!goes_on || !*goes_on) return page;
  }
  page.next = {};
  return page;
}

Result<PastBalance> StatementSearch::read_balance_before(int64_t time_ms) {
  const auto point = find_time(time_ms);
  return point ? read_balance(*point) : point.error();
}

Result<std::vector<uint32_t>> StatementSearch::list_groups() {
  std::vector<uint32_t> groups;
  const auto first = find_ownership_interval([&](const book::OwnershipInterval& interval) {
    if (std::ranges::count(groups, interval.group) == 0) groups.push_back(interval.group);
    return false;
  });
  return first ? Result(groups) : first.error();
}

}  // namespace casbook::sharding
