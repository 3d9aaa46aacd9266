// The answers of a Client. Amounts are in minor units, of a ledger with `scale` decimals. Dates are
// milliseconds since 1970. Texts are UTF-8, and other bytes in the book are escaped as \xe4.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <variant>
#include <vector>

#include <casbook/account.h>
#include <casbook/hold.h>

namespace casbook::client {

// The answer to a change that has no result.
struct Done {};

struct Paid {
  Position position;
  int64_t time_ms = 0;
  bool replayed = false;  // An earlier attempt has paid, which may be one of the same call.
  // What a balancing payment has moved. A replay lacks it if the record is gone for good.
  std::optional<Amount> moved{};
  uint32_t scale = 0;  // of `moved`
};

struct AccountView {
  std::string id;
  std::string ledger;
  uint32_t scale = 0;
  Amount available = 0;
  Amount held = 0;
  AccountLimits limits{};
  uint32_t code = 0;
  Frozen frozen = Frozen::no;
  bool closed = false;
  int64_t opened_ms = 0;
  Position position{};  // at which the account had these balances
};

struct HoldView {
  std::string id;
  std::string account;
  std::string ledger;
  uint32_t scale = 0;
  HoldState state = HoldState::open;
  Amount amount = 0;  // the limit for all captures together
  Amount captured = 0;
  uint32_t code = 0;
  int64_t placed_ms = 0;
  int64_t ended_ms = 0;                                  // 0 while it is open
  std::optional<std::chrono::milliseconds> remaining{};  // absent if it has ended or never expires
  Position placed{};
  Position ended{};  // {} while it is open
};

struct PostingView {
  Side side = Side::debit;
  std::string account;
  std::string ledger;
  uint32_t scale = 0;
  Amount amount = 0;
  std::optional<Amount> refunded{};  // only from FindPayment, while the book keeps that sum
};

// What a payment has done to one account, and the account's balances afterwards.
struct Effect {
  std::string account;
  uint32_t scale = 0;
  Amount change = 0;  // of the available amount
  Amount held_change = 0;
  Amount available = 0;
  std::optional<Amount> held{};  // absent only if the host cannot read it
};

struct PaymentView {
  std::string id;
  std::optional<Code> refusal{};  // Only FindPayment returns recorded refusals.
  Position position{};
  uint32_t item = 0;  // In a subscription, the position and this number identify an event.
  int64_t time_ms = 0;
  // If the host no longer has the payment's record, this is empty and the rest is not set.
  std::vector<PostingView> postings{};
  PaymentKind kind = PaymentKind::payment;
  std::string related{};
  std::string reference{};
  uint32_t code = 0;
  std::array<uint64_t, 2> user_data{};
  std::string user{};             // of the gateway
  std::string counterparty{};     // in another group of a sharded deployment
  std::vector<Effect> effects{};  // on the account of a statement, or on the followed accounts
  uint32_t counterparty_group = 0;
};

// `next` is the cursor of the next page. It is empty after the last one, which a subscription
// never reaches.
struct PaymentPage {
  std::vector<PaymentView> payments{};
  std::string next{};
};

struct HoldList {
  std::vector<HoldView> holds{};
  std::string next{};
};

// All settings at one moment, by their keys. Its base lets a visitor of AnyAnswer ignore it.
struct SettingsView : Done {
  std::map<std::string, std::string> values{};
};

// Names one grant of a lease. It may be passed to another process or client of the same book.
struct Fence {
  std::string lease;
  Position token;
  uint32_t epoch = 0;  // In a sharded deployment, tokens compare by this number first.
};

class Holding;

// A lease that its client renews. Release it with ReleaseLease. Otherwise the client releases it
// shortly after it has ended or the last copy is destroyed, or when it is closed. Thread-safe.
//
// The answer to AcquireLock can stand for several leases. All of them end as soon as one does.
class CASBOOK_EXPORT HeldLease {
 public:
  explicit HeldLease(std::shared_ptr<Holding> holding);
  HeldLease(const HeldLease&) = default;  // A move would leave an empty handle behind.
  HeldLease& operator=(const HeldLease&) = default;

  // It throws BadResultAccess with bad_argument if there are several, since one would guard too
  // little.
  const Fence& fence() const;
  // Returns a fence for each name, in sorted order.
  std::vector<Fence> fences() const;
  // Has the client release the lease in the background. It also works after the client's end.
  void release_soon() const;
  // These two mean the same as in LeaseHandle.
  LeaseState state() const;
  std::chrono::nanoseconds remaining() const;
  // Blocks until the lease is being revoked or has ended, also by a release, and then returns true.
  // Returns false if `wait` is over first, or if a stop is requested. No other function blocks.
  bool wait_for_loss(std::chrono::milliseconds wait = kNoEnd,
                     const std::stop_token& stop = {}) const;

 private:
  friend class Holding;
  std::shared_ptr<Holding> holding_;
};

using AnyAnswer = std::variant<Done, Paid, std::vector<Paid>, AccountView, HoldView, HoldList,
                               PaymentView, PaymentPage, HeldLease, SettingsView>;

}  // namespace casbook::client
