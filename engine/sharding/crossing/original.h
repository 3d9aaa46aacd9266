// The payment that a refund concerns, as the groups have recorded it, and its refunded sums.
// ../PROTOCOL.md says which group counts which sum.
#pragma once

#include "api/core.h"
#include "book/pay/refunded_sums.h"
#include "crossing/past_payment.h"

namespace casbook::sharding {

// A payment or capture as the history of one group has it.
struct RecordedPayment {
  struct Line {
    ExternalId account;
    std::string ledger;
    Side side = Side::debit;
    Amount amount = 0;
    bool is_remote = false;  // the other record of a payment across groups has booked it
  };

  uint32_t group = 0;
  ExternalId id;
  uint64_t position = 0;
  int64_t time_ms = 0;
  std::vector<Line> lines;
  book::Refunded refunded{};  // in that group, by line
  bool is_part = false;       // the payment has credited accounts that this record has not booked
  uint32_t peer = 0;          // the group that has the other record
  uint64_t attempt = 0;
  bool has_all_lines = false;  // It is not the payee's half record.
  bool has_scoped_id = false;  // see book::has_scoped_id()

  // Returns the index of the account's first line, or the number of lines.
  uint32_t find_line(const ExternalId& account) const;
  // The rules of refunds compare handles. In this form, an account is the index of its first line,
  // and so is a ledger.
  Account handle_of(const ExternalId& account) const;
  PaymentInfo as_info() const;
  book::HoldKey key_of_moved_sums(const ExternalId& account) const;
};

// Returns whether the account has received money by the payment, so that it can refund it.
bool is_refundable_by(const PaymentInfo& payment, Account account);
// Errors: payment_too_old if its book has discarded the sums; bad_argument for one group's booking
// of a payment if it does not name the other group's.
Result<RecordedPayment> describe_recorded(const PastPayment& payment);

struct Original {
  std::vector<RecordedPayment> records;  // the one that was found first, and perhaps the other
  // The sums that have moved with those counted accounts that other groups serve.
  std::vector<std::pair<book::HoldKey, book::Refunded>> moved_sums{};
  Position asked_at{};  // the end of this book's log before any of this was read

  // Returns the record that has the most of the payment. All indexes below are of its lines.
  const RecordedPayment& whole() const;
  // Returns the record that has booked the line, or null if that has not been read.
  const RecordedPayment* find_booking(uint32_t line) const;
  const book::Refunded* find_moved_sums(const book::HoldKey& key) const;
  // Returns whether the line's ledger has several payers and several payees. Otherwise the payees'
  // limits suffice to keep each payer from getting back more than it paid.
  bool needs_payer_limits(uint32_t line) const;
  // Returns the lines whose sums limit a refund with those postings. Without any, it returns those
  // that tell all that has been refunded.
  std::vector<uint32_t> list_counted(std::span<const Posting> refund) const;
};

struct OriginalSums {
  book::Refunded total{};                   // by line of Original::whole()
  std::vector<book::SumsCell> own{};        // this book's cells
  std::optional<uint64_t> floor_version{};  // of the cell with the refund floor, if that applies
};
// Errors: payment_too_old; slot_moving if `original` lacks the sums of an account that has left;
// damaged if a counted line has no booking, because the records contradict each other.
Result<OriginalSums> add_up_refunds(const api::Core& core, const book::HoldTable& table,
                                    const Original& original, std::span<const uint32_t> counted);

}  // namespace casbook::sharding
