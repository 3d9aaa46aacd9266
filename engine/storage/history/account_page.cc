#include "history/account_page.h"

#include <algorithm>
#include <utility>

#include "api/history_client.h"
#include "base/assert.h"
#include "base/error.h"
#include "book/accounts/payment_record.h"
#include "book/accounts/reading.h"
#include "commit/read.h"
#include "history/archive_reader.h"

namespace casbook::history {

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
      part.records.last = std::min(part.records.last, previous_lsn_);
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
  // A record with lines of the account, in `batch_words_`.
  struct Found {
    Position position;
    size_t line_count;
    size_t first_word;
    size_t word_count;
  };

  // The index is searched only where no link names the next record, or where records lie so close
  // together that one read serves several.
  Selection take_batch(IndexPart& part) {
    const uint64_t scanned_max = std::exchange(slice_records_, kSliceRecords);
    if (scanned_max == 1 && part.records.last == previous_lsn_) {
      --part.records.last;
      return Selection({previous_lsn_, previous_lsn_});
    }
    const BatchLimits limits{.is_backward = request_.is_newest_first,
                             .listed_max = request_.lines_max - line_count_,
                             .scanned_max = scanned_max};
    return Index(timeline_).take_batch({&key_, 1}, part, limits);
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
    found_.clear();
    batch_words_.clear();
    auto read = timeline_.read(std::move(batch), [this](const log::Record& record) {
      if (request_.is_newest_first) follow_version(record);
      lines_.clear();
      book::append_history(timeline_.core().tables, record, request_.account, lines_);
      if (lines_.empty()) return true;
      const size_t first_word = batch_words_.size();
      append_encoded(record, batch_words_);
      found_.push_back(
          {record.position, lines_.size(), first_word, batch_words_.size() - first_word});
      return true;
    });
    if (!read) return read;
    if (request_.is_newest_first) std::ranges::reverse(found_);
    for (const Found& record : found_) {
      if (is_full()) break;
      words_.append_range(std::span(batch_words_).subspan(record.first_word, record.word_count));
      line_count_ += record.line_count;
      last_ = record.position;
    }
    return {};
  }

  Timeline& timeline_;
  const PageRequest& request_;
  const IndexKey key_;
  KeptArchiveFile kept_file_;  // Each link is a read of its own.
  std::vector<uint64_t> words_;
  // These three belong to one batch, and keep their memory for the next.
  std::vector<Found> found_;
  std::vector<uint64_t> batch_words_;
  std::vector<HistoryLine> lines_;
  uint64_t line_count_ = 0;
  Position last_;
  // No unread record after it changes the account.
  uint64_t previous_lsn_ = find_account_records(timeline_.core(), request_.account.index).last;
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

Result<AccountLines> read_account_lines(Timeline& timeline, const PageRequest& request) {
  auto page = read_account_page(timeline, request);
  if (!page) return page.error();
  AccountLines found{.may_have_more = page->next != Position{}};
  const auto read = api::read_reply({std::move(page->records)}, [&](const log::Record& record) {
    const auto known = std::ssize(found.lines);
    book::append_history(timeline.core().tables, record, request.account, found.lines);
    if (request.is_newest_first) std::reverse(found.lines.begin() + known, found.lines.end());
  });
  if (!read) return read.error();
  return found;
}

}  // namespace casbook::history
