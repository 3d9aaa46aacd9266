// Holds: money that is kept back for a payment to come. And refunds of a payment that was made.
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
CASBOOK_EXPORT const char* hold_state_name(HoldState state);

struct HoldInfo {
  PaymentId id;
  Account account;
  HoldState state = HoldState::open;
  // The amount is the most that can be captured in all, as of its last change.
  Amount amount = 0, captured = 0;
  uint32_t code = 0;
  int64_t placed_ms = 0, ended_ms = 0;  // dates; ended: 0 while it is open
  Position placed, ended;               // ended: {} while it is open
  // Of an open hold that expires. Zero or less: it is due, and can no longer be captured.
  // A served book reports 1 ms until it is durable that the hold is due.
  std::optional<std::chrono::milliseconds> remaining{};

  // Returns what the hold contributes to the held balance of its account.
  Amount held() const { return state == HoldState::open ? amount - captured : 0; }
};

// What PaymentRequest::change_hold() changes. What is absent stays.
struct HoldChange {
  std::optional<Amount> amount{};                  // includes what was captured already
  std::optional<std::chrono::milliseconds> ttl{};  // counts from the change
};

// Which payment Session::refund() gives back, and how much of it.
struct Refund {
  PaymentId of;
  // For a refund without postings, of a payment between two accounts. None: all that is left.
  std::optional<Amount> amount{};
  // That payment as Book::lookup() or the log showed it, to choose one payment of several
  // with that ID, or for when neither the ring nor the daemon has it.
  std::optional<PaymentInfo> original{};
};

}  // namespace casbook
