// The search for a payment of any age, for the library and the ledger service alike.
#pragma once

#include <casbook/book.h>
#include "api/lookup.h"
#include "api/payment_uses.h"
#include "book/payment_kinds.h"

namespace casbook::api {

struct Core;

// Without a position, it selects the last use of the ID. If that may be a refused duplicate, an
// earlier payment is preferred.
struct PaymentSelector {
  PaymentId id;
  std::optional<Position> position{};
  bool is_recent = false;  // selects only the use that a retry is answered with
  bool wants_guards = false;
  book::PayerSlot slot{};
};

struct FoundPayment {
  PaymentInfo payment;
  std::vector<Lease> guards{};
  std::optional<Error> record_error{};         // why only the window has the payment
  std::optional<PaymentInfo> refused_later{};  // the last use of the ID, if that is not `payment`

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
// `known` is the result of looking the ID up in the window.
// Errors: payment_missing; past_missing if the payment may be in a gap; those of `source`.
Result<FoundPayment> find_payment(const Core& core, HistorySource& source,
                                  const PaymentSelector& selector,
                                  const Result<PaymentInfo>& known);
// Implements Book::find_payment().
Result<PaymentInfo> find_payment(const Core& core, const PaymentId& id, Position at,
                                 std::chrono::milliseconds timeout);

}  // namespace casbook::api
