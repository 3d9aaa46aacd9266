// The search for a payment of any age, for the library and the ledger service alike.
#pragma once

#include <utility>

#include <casbook/book.h>
#include <casbook/result.h>

#include "api/payment_uses.h"
#include "base/assert.h"
#include "book/payment_kinds.h"

namespace casbook::api {

// The answer to a search for a payment or a hold.
// Exactly one of is_found(), is_absent() and is_unknown() is true. Unlike a Result, a Lookup does
// not convert to bool, so a caller cannot mistake a search that failed for one that found nothing.
template <class T>
class [[nodiscard]] Lookup {
 public:
  explicit Lookup(Result<T> result) : result_(std::move(result)) {}

  bool is_found() const { return static_cast<bool>(result_); }
  bool is_absent() const { return has_code(Code::payment_missing) || has_code(Code::hold_missing); }
  bool is_unknown() const { return !is_found() && !is_absent(); }
  // An answer is unknown either because this host no longer has the records, or because reading
  // them has failed.
  bool is_in_gap() const { return has_code(Code::past_missing); }
  bool has_failed() const { return is_unknown() && !is_in_gap(); }

  const T& operator*() const {
    CASBOOK_ASSERT(is_found());
    return *result_;
  }
  const T* operator->() const { return &**this; }
  const Error& error() const {
    CASBOOK_ASSERT(!is_found());
    return result_.error();
  }

 private:
  bool has_code(Code code) const { return !result_ && result_.error().code == code; }

  Result<T> result_;
};

struct Core;

// Without a position, it selects the use of the ID that a retry is answered with.
struct PaymentSelector {
  PaymentId id;
  std::optional<Position> position{};
  bool is_recent = false;  // does not search the history for an ID that the book lacks
  bool wants_guards = false;
  book::PayerSlot slot{};
};

struct FoundPayment {
  PaymentInfo payment;
  std::vector<Lease> guards{};
  std::optional<Error> record_error{};  // why the payment's record could not be read

  bool has_failed_read() const { return record_error && Lookup<bool>(*record_error).has_failed(); }
};

// These work as Book::lookup() and Book::hold() do, for the payers of one slot.
Result<PaymentInfo> look_up(const Book& book, const PaymentId& id, book::PayerSlot slot);
Result<HoldInfo> read_hold(const Book& book, const PaymentId& id, book::PayerSlot slot);
// Returns the slot of a recorded payment's first debit, or else of its only posting.
uint32_t find_payer_slot(const Core& core, const PaymentInfo& payment);

// The records that have left the ring. A gap is past_missing, and never payment_missing.
class HistorySource {
 public:
  virtual ~HistorySource() = default;
  virtual Result<LogRecord> fetch(const PaymentId& id, Position position) = 0;
  virtual Result<FoundPayment> search(const PaymentId& id) = 0;
};

// Asks this host's daemon, so it needs no access to the journal.
class DaemonHistory final : public HistorySource {
 public:
  DaemonHistory(const Core& core, std::chrono::milliseconds timeout)
      : core_(core), timeout_(timeout) {}
  Result<LogRecord> fetch(const PaymentId& id, Position position) override;
  Result<FoundPayment> search(const PaymentId& id) override;

 private:
  const Core& core_;
  std::chrono::milliseconds timeout_;
};

// Uses `source` only if the ring lacks the record.
Result<LogRecord> fetch_record(const Core& core, HistorySource& source, const PaymentId& id,
                               Position position);
// `known` is the result of Book::lookup().
// Errors: payment_missing; past_missing if the payment may be in a gap; those of `source`.
Result<FoundPayment> find_payment(const Core& core, HistorySource& source,
                                  const PaymentSelector& selector,
                                  const Result<PaymentInfo>& known);
// Implements Book::find_payment().
Result<PaymentInfo> find_payment(const Core& core, const PaymentId& id, Position at,
                                 std::chrono::milliseconds timeout);

// Returns whether a passing failure has kept the record of a payment from being read.
inline bool is_record_delayed(const FoundPayment& found) {
  const std::optional<Error>& cause = found.record_error;
  return cause &&
         (code_is_transient(cause->code) || cause->reason == base::Reason::fetching_history);
}

}  // namespace casbook::api
