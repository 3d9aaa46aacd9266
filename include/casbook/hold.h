// Holds, which set money aside for a later payment, and refunds of earlier payments.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include <casbook/payment.h>

namespace casbook {

// The TTL of a hold that never expires. Any other is 1 ms to 100 years.
constexpr std::chrono::milliseconds kHoldForever = std::chrono::milliseconds::max();

// A hold leaves `open` once, by one commit. Only the history of a sharded deployment has `moved`,
// for a hold that another group has now.
enum class HoldState : uint8_t { open = 1, captured = 2, voided = 3, expired = 4, moved = 5 };
// Returns a static string such as "open", or "unknown" for an invalid value.
CASBOOK_EXPORT const char* hold_state_name(HoldState state);

struct HoldInfo {
  PaymentId id;
  Account account;
  HoldState state = HoldState::open;
  // In minor units. `amount` is the current limit for all captures together.
  Amount amount = 0, captured = 0;
  uint32_t code = 0;
  int64_t placed_ms = 0, ended_ms = 0;  // since 1970; ended_ms is 0 while the hold is open
  Position placed, ended;               // ended is {} while the hold is open
  // The time until expiry, which is absent if the hold has ended or never expires. At zero or less,
  // the hold can no longer be captured. A served book reports 1 ms until that fact is durable.
  std::optional<std::chrono::milliseconds> remaining{};

  // Returns what the hold contributes to the held balance of its account.
  Amount held() const { return state == HoldState::open ? amount - captured : 0; }
};

// The argument of PaymentRequest::change_hold(). An absent field keeps its present value.
struct HoldChange {
  std::optional<Amount> amount{};                  // includes what was captured already
  std::optional<std::chrono::milliseconds> ttl{};  // counts from the change
};

// Selects the payment that Session::refund() refunds, and the amount.
struct Refund {
  PaymentId of;
  // The amount in minor units, if the refund has no postings and the payment was between two
  // accounts. The default is all that has not been refunded yet.
  std::optional<Amount> amount{};
  // The payment as Book::lookup() or the log returned it. Pass it to choose among several payments
  // with the same ID, or if neither the record ring nor the daemon has the payment.
  std::optional<PaymentInfo> original{};
};

}  // namespace casbook
