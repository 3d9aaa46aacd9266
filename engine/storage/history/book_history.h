// Reads the past balances, account movements and payments of a book.
//
// An answer is whole or it is `past_missing`, which names the records that this host lacks. Reads
// only, beside a daemon or without one, up to what was durable at open(). Blocks. One thread.
#pragma once

#include <functional>
#include <memory>

#include <casbook/book.h>

#include "api/payment_search.h"

namespace casbook::history {

class CutSearch;
class Timeline;

// The records after the LSN `after`, up to and including `until`.
struct Period {
  uint64_t after = 0, until = 0;
};

// Records that this host lacks, with the dates of their neighbours, or 0 without a neighbour.
struct Gap {
  uint64_t first_lsn = 0, last_lsn = 0;
  int64_t before_ms = 0, behind_ms = 0;
  bool is_dropped = false;
};

// A record that changed an account.
struct Movement {
  LogRecord record;
  AccountBalance before, after;
};

class BookHistory {
 public:
  // Errors: those of Book::observe() and of reading the journal.
  static Result<BookHistory> open(const std::string& book, const std::string& directory);
  // Precondition: the timeline is open, and belongs to this book.
  BookHistory(Book book, std::unique_ptr<Timeline> timeline);
  BookHistory(BookHistory&&) noexcept;
  ~BookHistory();

  const Book& book() const { return book_; }
  Timeline& timeline() { return *timeline_; }
  Position end() const;
  std::vector<Gap> list_gaps();
  // Returns whether this host lacks records that another member of its cluster may have.
  bool is_fetching() const;
  // Returns the period after the last gap.
  Period unbroken() const;

  // Returns the LSN of the last record before that time, by the rule of calendar.h.
  Result<uint64_t> find_cut(int64_t time_ms);
  // Returns the first record after each cut so far that has a wrong date.
  const std::vector<uint64_t>& doubtful_lsns() const { return doubtful_lsns_; }
  // Returns the period [from_ms, to_ms). An omitted bound extends as far as there is no gap.
  Result<Period> find_period(std::optional<int64_t> from_ms, std::optional<int64_t> to_ms);

  // Also appends the record to `encoded`. Further errors: undone; bad_argument beyond the end.
  Result<LogRecord> fetch(Position position, std::vector<uint64_t>* encoded = nullptr);
  // Returns the balances after that record, omitting accounts that were opened later.
  Result<BookSnapshot> read_balances(std::span<const Account> accounts, uint64_t lsn);
  // Fails with slot_moved if another group had the account after that record.
  Result<void> check_served(Account account, uint64_t lsn);
  // Sinks return whether to continue. Their records have book::read_shown_payments().
  using RecordSink = std::function<bool(const LogRecord&)>;
  Result<void> read_records(Period period, const RecordSink& sink);
  // These two use the index. They pass on every record that names the ID or has a posting to the
  // account, and possibly others.
  Result<void> read_records_of(const PaymentId& id, Period period, const RecordSink& sink);
  Result<void> read_records_of(Account account, Period period, const RecordSink& sink);
  // `opening` comes from read_balances(). Fails with damaged if the balances are not continuous.
  Result<void> read_movements(const AccountBalance& opening, Period period,
                              const std::function<bool(const Movement&)>& sink);
  // Returns the newest record that `is_wanted`, among those that name the ID and possibly others.
  // Returns nothing only if no gap can hide one. Errors also: wait_timeout if it must stop.
  Result<std::optional<LogRecord>> find_last(const PaymentId& id,
                                             const std::function<bool(const LogRecord&)>& is_wanted,
                                             const std::function<bool()>& must_stop = {});
  // Returns the last use of the ID, or an earlier payment if that use may be its refused duplicate.
  // Errors also: payment_missing; wait_timeout if it must stop.
  Result<api::FoundPayment> find_payment(const PaymentId& id,
                                         const std::function<bool()>& must_stop,
                                         book::PayerSlot slot = {});

 private:
  Result<uint64_t> find_cut(CutSearch& search, int64_t time_ms);
  bool may_be_in_gap(const PaymentId& id) const;
  Result<void> read_listed(std::span<const uint64_t> keys, Period period, const RecordSink& sink);

  Book book_;
  std::unique_ptr<Timeline> timeline_;
  std::vector<uint64_t> doubtful_lsns_;
};

}  // namespace casbook::history
