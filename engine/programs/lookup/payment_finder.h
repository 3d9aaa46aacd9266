// A payment by its id, also when the ring and the window of ids have moved on.
#pragma once

#include "api/lookup.h"
#include "history/past.h"

namespace casbook::lookup {

// Returns the payments, holds and refusals of a record: none, one, or those of a list.
std::span<const PaymentInfo> payments_of(const LogRecord& record);

struct FoundPayment {
  PaymentInfo payment;
  std::vector<Lease> guards{};
  std::string why_no_record{};                 // where only the window has the id
  std::optional<PaymentInfo> refused_later{};  // the last use of the id, if that is not `payment`
};

// What `casbook payment show` tells of a payment.
struct PaymentReport {
  FoundPayment found;
  std::vector<std::optional<std::string>> lease_names{};  // of found.guards, where known
  // For each posting. It is absent if the book has discarded these sums.
  std::optional<std::array<Amount, kPaymentPostingsMax>> refunded{std::in_place};
};

// Opens the history only if the ring lacks the payment. One thread.
class PaymentFinder {
 public:
  PaymentFinder(const Book& book, std::string name, std::string directory)
      : book_(book), name_(std::move(name)), directory_(std::move(directory)) {}

  // Returns the last use of the id. If that is a refusal, an earlier payment under the id is
  // preferred. A refusal, or an id that has left the window, costs a search of the history.
  // Errors: payment_missing; past_missing if it may be in a gap; read errors.
  Result<FoundPayment> find(const PaymentId& id);
  // Returns the use at that position, or does the same as find() if the position is {}.
  Result<FoundPayment> find_at(const PaymentId& id, Position position);
  // Returns the use that a retry of the id is answered with. Errors: payment_missing.
  Result<FoundPayment> find_in_window(const PaymentId& id);
  // Reports on the payment from find_in_window() if `is_recent`, and otherwise from find_at().
  Result<PaymentReport> report(const PaymentId& id, Position position, bool is_recent);

 private:
  // Returns the name that the lease was granted under; nothing where no record says it.
  std::optional<std::string> find_lease_name(const Lease& guard);
  Result<void> open_past();
  Result<FoundPayment> find_last_use(const PaymentId& id);
  Result<LogRecord> fetch(Position position);

  const Book& book_;
  const std::string name_, directory_;
  std::optional<past::Past> past_;
};

}  // namespace casbook::lookup
