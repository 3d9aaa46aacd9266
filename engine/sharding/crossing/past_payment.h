// A recorded payment in a form that is valid in every book.
#pragma once

#include "api/core.h"
#include "book/accounts/payment_record.h"
#include "book/pay/refunds.h"

namespace casbook::sharding {

// A field without a comment has the same meaning as in PaymentInfo.
struct PastPayment {
  struct Line {
    ExternalId account;
    std::string ledger;
    uint32_t scale = 0;
    Side side = Side::debit;
    Amount amount = 0;
    Amount available = 0;
    bool is_remote = false;  // the other record of a payment across groups has booked it
  };

  uint32_t group = 0;  // that has recorded it
  ExternalId id;
  Code refusal{};
  uint64_t position = 0;
  int64_t time_ms = 0;
  PaymentKind kind = PaymentKind::payment;
  std::optional<ExternalId> related{};
  std::vector<Line> lines{};
  uint32_t code = 0;
  std::array<uint64_t, 2> user_data{};
  std::string reference{};
  std::string user{};
  int64_t ttl_ms = 0;
  bool linked = false;
  bool keeps_hold = false;
  BalancedSide balanced = BalancedSide::none;
  bool closes_account = false;
  Amount asked = 0;
  uint32_t hold_line = kPaymentPostingsMax;  // of the hold's account, if it concerns a hold
  std::array<Amount, 3> hold{};              // the three amounts of its HoldEffect
  std::optional<ExternalId> counterparty{};
  uint32_t peer = 0;  // the counterparty's group

  // add_refund_facts() fills the rest.
  uint64_t attempt = 0;
  Amount booked_debit = -1;  // CrossingNote::payer_debit, if the note lacks the whole payment
  book::Refunded refunded{};
  bool are_refunds_forgotten = false;
  bool has_scoped_id = false;  // see book::has_scoped_id()

  // The other methods require this.
  bool is_sound() const;
  // Returns the index of the account's first line, or the number of lines.
  uint32_t find_line(const ExternalId& account) const;
  // In this form, the handle of an account has that index.
  PaymentInfo as_info() const;
  const Line& find_payer() const;
  uint32_t find_payer_slot() const { return slot_of(AccountId{find_payer().account}); }
};

// Precondition of both: the payment comes from a record of this book.
Result<PastPayment> describe_past(const api::Core& core, const PaymentInfo& payment);
Result<void> add_refund_facts(const api::Core& core, const log::Record& record, PastPayment& past);

}  // namespace casbook::sharding
