// Payments and their answers.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string_view>

#include <casbook/lease.h>
#include <casbook/types.h>

namespace casbook {

enum class Side : uint8_t { debit = 0, credit = 1 };

// Credit raises what is available in an account, debit lowers it.
struct Posting {
  Account account;
  Side side = Side::debit;
  Amount amount = 0;  // minor units, 0 to 2^63-1; a payment needs a posting above 0
  bool operator==(const Posting&) const = default;
};

constexpr uint32_t kPaymentPostingsMax = 8;
constexpr uint32_t kPaymentGuardsMax = 4;
constexpr uint32_t kReferenceBytesMax = 140;
constexpr uint32_t kUserNameBytesMax = 64;
constexpr uint32_t kLinkedPostingsMax = 64;  // of all payments of a list together

// 2 to 8 postings that balance to zero in each ledger; several ledgers may be mixed. The id is the
// idempotency key: the same id with the same content gets the first answer again. Content is the
// postings in order, code, user data and reference; not the guards, and not who submits.
//
//   Payment(id).debit(payer, 250).credit(payee, 250).guard(lease)
class Payment {
 public:
  explicit Payment(const PaymentId& id) : id_(id) {}

  Payment& debit(Account account, Amount amount) { return add({account, Side::debit, amount}); }
  Payment& credit(Account account, Amount amount) { return add({account, Side::credit, amount}); }
  Payment& add(const Posting& posting) {
    if (posting_count_ < kPaymentPostingsMax) postings_[posting_count_] = posting;
    ++posting_count_;  // one too many is refused by pay() as bad_argument
    return *this;
  }
  // For reconciliation; stored and shown, never interpreted.
  Payment& code(uint32_t code) { code_ = code; return *this; }
  Payment& user_data(uint64_t low, uint64_t high = 0) { user_data_ = {low, high}; return *this; }
  // A remittance line: up to 140 bytes, none of them zero, kept byte for byte.
  Payment& reference(std::string_view text) {
    reference_size_ = static_cast<uint16_t>(text.copy(reference_, sizeof reference_));
    return *this;
  }
  // Records who makes the payment, in up to 64 visible ASCII characters. It is not content, so a
  // retry by another user gets the first answer.
  Payment& user(std::string_view name) {
    user_size_ = static_cast<uint16_t>(name.copy(user_, sizeof user_));
    return *this;
  }
  // The payment commits only if the lease still has this token at that very instant: a stale
  // holder cannot pay. At most 4.
  Payment& guard(const Lease& lease) {
    if (guard_count_ < kPaymentGuardsMax) guards_[guard_count_] = lease;
    ++guard_count_;
    return *this;
  }

  const PaymentId& id() const { return id_; }
  const std::array<Posting, kPaymentPostingsMax>& postings() const { return postings_; }
  uint32_t posting_count() const { return posting_count_; }
  uint32_t code() const { return code_; }
  const std::array<uint64_t, 2>& user_data() const { return user_data_; }
  const std::array<Lease, kPaymentGuardsMax>& guards() const { return guards_; }
  uint32_t guard_count() const { return guard_count_; }
  std::string_view reference() const { return {reference_, reference_size_}; }
  std::string_view user() const { return {user_, user_size_}; }

 private:
  // What every payment has comes first: a payment of two accounts is read from few cache lines.
  PaymentId id_;
  uint32_t posting_count_ = 0, guard_count_ = 0, code_ = 0;
  uint16_t reference_size_ = 0, user_size_ = 0;
  std::array<uint64_t, 2> user_data_{};
  std::array<Posting, kPaymentPostingsMax> postings_{};
  std::array<Lease, kPaymentGuardsMax> guards_{};
  // NOLINTBEGIN(readability-identifier-naming): the members of an anonymous union are private here
  union {  // a payment without a reference does not fill it
    char no_reference_ = 0;
    char reference_[kReferenceBytesMax + 1];  // one too many is refused by pay()
  };
  union {
    char no_user_ = 0;
    char user_[kUserNameBytesMax + 1];
  };
  // NOLINTEND(readability-identifier-naming)
};

// The result of an executed payment. It is as safe as the level that the call waited for.
struct Receipt {
  Position position;
  int64_t time_ms = 0;         // wall clock of who paid first
  bool replayed = false;       // the id was executed before; this is the first answer again
  bool balances_known = false; // always for a first answer; later while the ring holds the record
  uint32_t balance_count = 0;  // one per posting
  std::array<Amount, kPaymentPostingsMax> available{};  // after the payment, per posting
  // What a balancing payment has moved, which may be 0. It is absent for all other payments, and
  // in a replay whose record is gone for good. A failed search for it gives outcome_unknown.
  std::optional<Amount> moved{};
};

// What was done under a payment id. A hold has one posting, a debit of what is available; its void
// and its expiry have one credit. They also have its id, unless the void was a PaymentRequest with an
// id of its own. A change of a hold has one posting of the difference, which may be 0. The postings
// of all others balance.
enum class PaymentKind : uint8_t {
  payment,
  capture,
  refund,
  hold,
  hold_void,
  hold_expiry,
  hold_change,
  hold_move  // the hold's account has moved to another group, where the hold continues
};
CASBOOK_EXPORT const char* payment_kind_name(PaymentKind kind);

// The side of a balancing payment whose account limits the amount.
enum class BalancedSide : uint8_t { none, debit, credit };

// What a hold, or its capture, change, void or expiry, has done to the hold and its account.
struct HoldEffect {
  Account account;
  Amount held_change = 0;           // of what the account has held
  Amount amount = 0, captured = 0;  // of the hold afterwards, as in HoldInfo
};

// The account in another group that a payment's posting to a transit account stands for.
struct Counterparty {
  AccountId account;
  uint32_t group = 0;  // that served it then; 0 if the payment has no counterparty
};

// What the book knows of a payment id.
struct PaymentInfo {
  PaymentId id;
  bool executed = false;
  Code refusal{};              // of a recorded refusal, where not executed
  Position position;
  int64_t time_ms = 0;
  bool record_held = false;    // postings, code, user data and balances below are known
  uint32_t posting_count = 0;
  std::array<Posting, kPaymentPostingsMax> postings{};
  std::array<Amount, kPaymentPostingsMax> available{};
  uint32_t code = 0;
  std::array<uint64_t, 2> user_data{};
  PaymentKind kind = PaymentKind::payment;
  PaymentId related{};              // as in PaymentTerms
  std::chrono::milliseconds ttl{};  // that a hold was placed with, or changed to
  bool linked = false;              // one of a list: the others have the same position
  std::array<char, kReferenceBytesMax + 1> reference_bytes{};  // a zero ends them
  // The incarnation that made the payment (Book::incarnations()), or 0 if the payment was not
  // durable yet. Store it with the other fields if you keep this answer for a later refund.
  uint64_t incarnation = 0;
  std::array<char, kUserNameBytesMax + 1> user_bytes{};  // a zero ends them
  // These three are as in PaymentTerms.
  bool keeps_hold = false;
  BalancedSide balanced = BalancedSide::none;
  bool closes_account = false;
  // The maximum of a balancing payment, or the new amount that a change of a hold has named.
  Amount asked = 0;
  HoldEffect hold{};  // of an executed payment that concerns a hold
  Counterparty counterparty{};
  uint64_t original_lsn = 0;  // of the payment that a refund concerns, or 0 if it is not recorded
  // For each posting that another group has booked, the ID of its account, which a zero ends. Such
  // a posting has the handle of the transit account. The ID is empty for any other posting.
  std::array<std::array<char, kAccountIdBytesMax + 1>, kPaymentPostingsMax> remote_accounts{};

  std::string_view reference() const { return reference_bytes.data(); }
  // Returns the name from Payment::user(), which is empty if none was recorded.
  std::string_view user() const { return user_bytes.data(); }
};

}  // namespace casbook
