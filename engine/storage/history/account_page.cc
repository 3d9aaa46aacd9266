#include "history/account_page.h"

#include <algorithm>

#include "base/assert.h"
#include "base/error.h"
#include "book/accounts/payment_record.h"
#include "book/accounts/reading.h"
#include "commit/read.h"

namespace casbook::past {

namespace {

// Records without an index are read in slices, which can be taken from either end.
constexpr uint64_t kSliceRecords = 8192;
constexpr uint64_t kRecordsWorthARead = 64;

class PageReader {
 public:
  PageReader(Timeline& timeline, const PageRequest& request)
      : timeline_(timeline),
        request_(request),
        key_(key_of_balance(request.account.index, book::kAvailable)) {}

  Result<void> read(std::vector<IndexPart> parts) {
    if (request_.is_newest_first) std::ranges::reverse(parts);
    for (IndexPart& part : parts) {
      while (!part.records.is_empty() && !is_full()) {
        if (request_.must_stop())
          return base::error_of(Code::wait_timeout, "the search of the history did not finish");
        if (auto added = add(take_batch(part)); !added) return added;
        part.records.last = std::min(part.records.last, previous_lsn_);
      }
    }
    return {};
  }

  bool is_full() const { return line_count_ >= request_.lines_max; }
  Position last() const { return last_; }
  std::vector<uint64_t> take_words() { return std::move(words_); }

 private:
  struct Found {
    Position position;
    size_t line_count;
    std::vector<uint64_t> words;
  };

  // Selects records from the near end of `part`, and removes from it what the selection covers.
  Selection take_batch(IndexPart& part) {
    const bool is_backward = request_.is_newest_first;
    Range covered = part.records;
    Selection batch;
    if (part.is_indexed) {
      const size_t count = request_.lines_max - line_count_;
      const auto pick = is_backward ? IndexQuery::Pick::last : IndexQuery::Pick::first;
      const auto lsns = timeline_.source().find({pick, {&key_, 1}, covered, count});
      if (!lsns) part.is_indexed = false;
      if (!lsns) return batch;
      for (const uint64_t lsn : *lsns) batch.add({lsn, lsn});
      if (lsns->size() == count)
        covered =
            is_backward ? Range{lsns->front(), covered.last} : Range{covered.first, lsns->back()};
    } else {
      const uint64_t more =
          std::min(covered.count(), std::exchange(slice_records_, kSliceRecords)) - 1;
      covered = is_backward ? Range{covered.last - more, covered.last}
                            : Range{covered.first, covered.first + more};
      batch.add(covered);
    }
    part.records = is_backward ? Range{part.records.first, covered.first - 1}
                               : Range{covered.last + 1, part.records.last};
    return batch;
  }

  // Most changes state the account's version, which is the position of its previous change. A page
  // that goes backward need not scan the records between the two.
  void follow_version(const log::Record& record) {
    const commit::Unit unit = timeline_.core().tables.account(request_.account.index);
    const log::Change* const change = book::find_change(record, unit, book::kAvailable);
    if (!change || change->mode() != log::Mode::set) return;
    const uint64_t lsn = Position{change->prior}.lsn();
    if (lsn == 0 || lsn >= std::min(previous_lsn_, record.position.lsn())) return;
    previous_lsn_ = lsn;
    const uint64_t distance = record.position.lsn() - lsn;
    slice_records_ =
        distance >= kRecordsWorthARead ? 1 : std::min(distance * request_.lines_max, kSliceRecords);
  }

  Result<void> add(Selection batch) {
    std::vector<Found> found;
    std::vector<HistoryLine> lines;
    auto read = timeline_.read(std::move(batch), [&](const log::Record& record) {
      if (request_.is_newest_first) follow_version(record);
      lines.clear();
      book::append_history(timeline_.core().tables, record, request_.account, lines);
      if (lines.empty()) return true;
      found.push_back({record.position, lines.size(), {}});
      append_encoded(record, found.back().words);
      return true;
    });
    if (!read) return read;
    if (request_.is_newest_first) std::ranges::reverse(found);
    for (const Found& record : found) {
      if (is_full()) break;
      words_.insert(words_.end(), record.words.begin(), record.words.end());
      line_count_ += record.line_count;
      last_ = record.position;
    }
    return {};
  }

  Timeline& timeline_;
  const PageRequest& request_;
  const IndexKey key_;
  std::vector<uint64_t> words_;
  uint64_t line_count_ = 0;
  Position last_;
  uint64_t previous_lsn_ = UINT64_MAX;  // No unread record after it changes the account.
  // The newest record of a page is usually the account's last change.
  uint64_t slice_records_ = request_.is_newest_first ? 1 : kSliceRecords;
};

}  // namespace

Range find_account_records(const api::Core& core, uint64_t account_index) {
  CASBOOK_ASSERT(account_index < core.tables.account_count());
  const auto changed_at = [&](commit::Unit unit, uint32_t word) {
    return Position{commit::peek_word(core.store, unit, word).version}.lsn();
  };
  return {changed_at(core.tables.profile(account_index), book::kOpenedMs) + 1,
          changed_at(core.tables.account(account_index), book::kAvailable)};
}

void append_encoded(const log::Record& record, std::vector<uint64_t>& words) {
  log::EncodedRecord encoded;
  log::encode(log::image_of(record), encoded);
  words.insert(words.end(), encoded.words, encoded.words + encoded.count);
}

Result<AccountPage> read_account_page(Timeline& timeline, const PageRequest& request) {
  CASBOOK_ASSERT(request.lines_max != 0 && request.records.first != 0);
  if (request.records.is_empty()) return AccountPage{};
  const uint64_t start = request.is_newest_first ? request.records.last : request.records.first;
  Range unbroken{1, 0};
  for (const Range& run : timeline.runs())
    if (run.has(start)) unbroken = intersect(run, request.records);
  PageReader reader(timeline, request);
  if (auto read = reader.read(Index(timeline).split(unbroken)); !read) return read.error();
  const bool meets_gap = unbroken != request.records;
  if (meets_gap && reader.last() == Position{})
    return base::error_of(Code::past_missing, "this host lacks a part of the account's history");
  return AccountPage{reader.take_words(),
                     meets_gap || reader.is_full() ? reader.last() : Position{}, reader.last()};
}

}  // namespace casbook::past
