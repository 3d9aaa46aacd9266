// The requests for what a group has recorded. Each names that `group`, which is the addressed one
// or a removed one whose heir it is. Positions and LSNs refer to the log of the named group.
#pragma once

#include "book/accounts/slot_ownership.h"
#include "crossing/original.h"
#include "slots/slot_contents.h"

namespace casbook::sharding {

struct FoundPayment {
  std::vector<RecordedPayment> found;  // newest first
};

// Asks for the payments with that ID that have credited the account: the latest of each payer's
// slot.
struct FindPayment {
  using Answer = FoundPayment;
  ExternalId id, account;
  uint64_t position = 0;         // 0: any
  bool is_of_any_party = false;  // It may also have debited the account.
  uint64_t attempt = 0;          // 0: any
  std::optional<ExternalId>
      payer{};  // If this account has sent such a payment, no other is wanted.
  uint32_t group = 0;

  // Returns whether no further search could find a better match than this one.
  bool is_settled_by(const ExternalId& first_debited) const {
    return position != 0 || attempt != 0 || payer == first_debited;
  }
};

struct PastPayments {
  std::vector<PastPayment> payments;
  std::vector<Amount> held{};  // by the account after each line of a statement, if that is known
  bool may_have_more = false;  // on a further page, or in a gap
};

// Asks for all payments, holds and refusals with that ID, newest first.
struct FindUses {
  using Answer = PastPayments;
  uint32_t group = 0;
  ExternalId id;
};

struct ListOwnership {
  using Answer = book::OwnershipHistory;
  uint32_t group = 0;
  ExternalId account;
};

// Asks for a page of the account's payments after one LSN and up to another. It splits no commit.
struct ReadLines {
  using Answer = PastPayments;
  uint32_t group = 0;
  ExternalId account;
  uint64_t after = 0;
  uint64_t until = 0;
  bool is_newest_first = false;
  uint32_t count = 0;
};

struct TimeCut {
  uint64_t lsn = 0;
};

// Asks for an LSN up to which the account's records are from before that time.
struct FindCut {
  using Answer = TimeCut;
  uint32_t group = 0;
  ExternalId account;
  int64_t time_ms = 0;
};

struct PastBalance {
  Amount available = 0;
  Amount held = 0;
  uint64_t position = 0;
};

struct ReadPastBalance {
  using Answer = PastBalance;
  uint32_t group = 0;
  ExternalId account;
  uint64_t lsn = 0;
};

// The pages first go through the IDs by their hashes, and then back through the records.
struct LeftIdCursor {
  uint64_t first_hash = 0;
  bool is_in_records = false;
  uint64_t last_lsn = UINT64_MAX;  // in the log of the addressed group, even if that is an heir

  bool is_done() const { return last_lsn == 0; }
};

struct LeftIds {
  std::vector<MovedId> ids{};       // newest first
  std::vector<MovedId> slotless{};  // from before the join, and without a record
  LeftIdCursor next{};
};

// Asks for a page of the IDs that the slots may have left behind in the group: left_ids.h.
struct ReadLeftIds {
  using Answer = LeftIds;
  uint32_t group = 0;
  std::vector<uint32_t> slots{};
  LeftIdCursor cursor{};
};

// The rest is for the removal of a group, which inheritance.h describes.

// What one inherited record says.
struct InheritedRecord {
  enum class Kind { payment, internal_step, handover, opening, gap, end } kind = Kind::payment;
  uint64_t position = 0;  // of the original record, or of the first one after a gap
  int64_t time_ms = 0;
  std::vector<PastPayment> payment{};  // one for the first two kinds
  // For each line of that payment, the available and the held balance that its commit has replaced.
  std::vector<std::array<Amount, 2>> before{};
  book::Handover handover{};
};

// These define a stored format, which includes the fields of PastPayment and Handover. Those must
// stay readable whatever kGroupProtocol is. Errors: damaged.
std::vector<std::byte> encode(const InheritedRecord& inherited_record);
Result<InheritedRecord> decode_inherited_record(std::span<const std::byte> bytes);

struct ExportItem {
  uint64_t number = 0;  // It grows with the LSN of the record from which the item was made.
  uint32_t group = 0;
  std::vector<uint64_t> tags{};
  std::vector<std::byte> inherited_record{};
};

struct ExportPage {
  uint64_t edition = 0;  // It grows whenever an earlier copy may have become wrong.
  std::vector<ExportItem> items{};
  uint64_t next_lsn = 0;         // 0: this page is the last
  uint64_t missing_records = 0;  // in the gaps of the whole history
};

struct ReadHistoryExport {
  using Answer = ExportPage;
  uint64_t first_lsn = 0;
};

struct Inherited {
  uint64_t number = 0;  // of the last item that the heir has
};

// The heir stores nothing unless it has the item `after`.
struct Inherit {
  using Answer = Inherited;
  uint32_t group = 0;
  uint64_t edition = 0;
  uint64_t after = 0;
  std::vector<ExportItem> items{};
};

}  // namespace casbook::sharding
