// A payment across groups by the IDs of its accounts. The source group sends it to the target
// group, and both record all of it, so that either record can restore the other.
//
// A target that lacks one of the ledgers writes a half record, which has no details. Archives may
// have half records of any payment, in either group.
//
// The details are stored and sent as words:
//
//   0     1 in the target's record, and otherwise 0
//   1..   of a capture, the fields of CapturedHold
//   1..   of a refund, its original's LSN and attempt, then for each posting a RefundShare: the
//         key, RefundShare::pack_place() and the limit
#pragma once

#include <vector>

#include "book/accounts/hold_table.h"
#include "book/accounts/payment_record.h"

namespace casbook::sharding {

struct CreditLine {
  ExternalId account;
  std::string ledger;
  uint32_t scale = 0;
  Side side = Side::debit;
  Amount amount = 0;
  bool is_of_target = false;  // Otherwise the source books it.
};

// The refunded sum to which one posting of a refund is added.
struct RefundShare {
  book::HoldKey key{};  // all zeros if the posting is not counted
  uint32_t index = 0;
  bool is_of_target = false;
  // The target lets the sum rise to the limit, which is right only while the slot has that epoch.
  uint32_t slot = 0;
  uint32_t epoch = 0;
  Amount limit = 0;

  // Returns the position of the payment's record, or 0 if the sum moves with a slot.
  uint64_t position() const { return key.words[0] < book::kMovedRefundsKey ? key.words[0] : 0; }
  uint64_t pack_place() const;
  void unpack_place(uint64_t word);
};

// What it takes to place the hold of a capture again.
struct CapturedHold {
  uint32_t line = 0;  // that debits its account
  Amount amount = 0;
  uint64_t content = 0;
  uint64_t code_word = 0;          // kHoldCode
  int64_t expires_ms = INT64_MAX;  // by the source's wall clock
};

struct CreditDetails {
  CapturedHold hold{};
  uint64_t original_lsn = 0;
  uint64_t original_attempt = 0;  // 0 if the refunded payment has not crossed groups
  std::vector<RefundShare> shares{};

  std::vector<uint64_t> pack(PaymentKind kind, bool is_in_target) const;
};

struct Credit {
  uint64_t attempt = 0;
  // The payee, ledger, scale and amount are those of one line of the target, if possible a credit.
  ExternalId id, payee;
  std::string ledger;
  uint32_t scale = 0;
  Amount amount = 0;
  uint32_t code = 0;
  std::array<uint64_t, 2> user_data{};
  std::string reference;
  std::string user{};
  ExternalId payer{};
  // CrossingNote explains these two.
  uint64_t content = 0;
  Amount payer_debit = 0;
  std::optional<ExternalId> refunded{};  // the payment that this one refunds
  // A half record has none of these four.
  std::optional<ExternalId> hold{};  // that this payment captures
  bool keeps_hold = false;
  std::vector<CreditLine> lines{};  // empty for a debit of the payer, then a credit of the payee
  std::vector<uint64_t> details{};

  bool is_whole() const { return !details.empty(); }
  PaymentKind kind() const;
  PaymentTerms terms() const;
  std::vector<CreditLine> list_lines() const;
  // Precondition: is_sound().
  CreditDetails unpack_details() const;
  // Returns whether the target has more to do than to credit the payee.
  bool is_more_than_credit() const;
  // Returns the payment without its postings.
  Payment make_head() const;
  // Returns what a half record has of it: the credit of the payee, and the first payer.
  Credit make_booking() const;
  // Checks a credit that has come in a message.
  bool is_sound() const;
  // Returns an upper bound for its size in a message.
  size_t bound_size() const;
};

// These two convert a list to and from the bytes of api/forward/call_codec.h, which take a fraction
// of the time that CBOR does. The second returns nothing for other bytes.
std::vector<std::byte> pack_credits(std::span<const Credit* const> credits);
std::optional<std::vector<Credit>> unpack_credits(std::span<const std::byte> bytes);

}  // namespace casbook::sharding
