// The rules of the ledger on plain containers. The model shares no code with the engine.
//
// judge() says what a request must answer, and commit() applies that verdict at the position that
// the book has chosen. A book may end a due hold at
// any time, so the model is told of each expiry, and checks that it was not early.
#pragma once

#include <set>

#include "support/ledger/ledger_request.h"
#include "support/ledger/rewindable_map.h"

namespace casbook::test {

struct ModelTime {
  int64_t elapsed_ns = 0;
  int64_t date_ms = INT64_MAX / 2;  // by which an ID is from the future

  // Returns the elapsed time at which a TTL ends that begins now.
  int64_t after(std::chrono::milliseconds ttl) const;
};

struct ModelLedger {
  uint32_t index = 0;
  uint32_t scale = 0;
};

struct ModelProfile {
  uint32_t ledger = 0;
  AccountLimits limits = kNoLimits;
  uint32_t code = 0;
  Frozen frozen = Frozen::no;
  bool is_closed = false;

  bool operator==(const ModelProfile&) const = default;
};

struct ModelAccount {
  std::string name;
  ModelProfile profile;
  Amount available = 0;
  Amount held = 0;
  Position changed{};  // when the profile was last set; in a verdict, {} means by this commit
};

struct ModelHold {
  KeptHandle account;
  HoldState state = HoldState::open;
  Amount amount = 0;
  Amount captured = 0;
  int64_t due_ns = 0;      // It must not expire before this time.
  int64_t overdue_ns = 0;  // The book must treat it as due after this time.
};

// The content and the first answer of a payment ID.
struct ModelPayment {
  LedgerRequestPtr request;
  uint32_t member = 0;
  Code code{};
  std::vector<Posting> postings{};  // with the amounts that have moved
  TransferReceipt receipt{};
  Position position{};
  int64_t time_ms = 0;

  const LedgerTransfer& transfer() const { return request->transfers[member]; }
  bool is_refundable() const;
};

using ModelRefunds = std::map<uint32_t, Amount>;  // what was returned, by the account's index

struct ModelLease {
  uint64_t owner = 0;
  Lease lease{};       // In a verdict, {} means that this commit grants it.
  uint32_t count = 0;  // In a verdict, 0 frees it.
  int64_t deadline_ns = 0;
  bool is_inherited = false;  // It cannot be re-entered if the book's file was rebuilt meanwhile.
};

struct ModelVerdict {
  LedgerAnswer answer{};
  // These refusals apply too, and the manual does not say which one comes first.
  std::set<Code> other_codes{};
  // The values that the request writes.
  std::map<std::string, ModelLedger> ledgers{};
  std::map<uint32_t, ModelAccount> accounts{};
  std::map<std::string, ModelHold> holds{};
  std::map<std::string, ModelRefunds> refunds{};
  std::map<std::string, ModelLease> leases{};
  std::vector<ModelPayment> payments{};

  static ModelVerdict of(Code code) { return {.answer = {.code = code}}; }
  bool commits() const;
  // Makes lease_missing and lease_superseded equivalent, for when the places of leases are unknown.
  void ignore_lease_places();
  // Returns whether a book may give this answer.
  bool allows(const LedgerAnswer& given) const;
};

struct ModelState {
  RewindableMap<std::string, ModelLedger> ledgers;
  RewindableMap<uint32_t, ModelAccount> accounts;
  RewindableMap<std::string, uint32_t> account_indexes;
  RewindableMap<std::string, ModelHold> open_holds;
  RewindableMap<std::string, ModelHold> ended_holds;
  RewindableMap<std::string, ModelPayment> payments;
  RewindableMap<std::string, ModelRefunds> refunds;
  RewindableMap<std::string, ModelLease> leases;

  // These three return null if there is none. A handle names only the account that it was made for.
  const ModelAccount* find_account(const KeptHandle& kept) const;
  const ModelHold* find_hold(const std::string& id) const;
  const std::string* find_lease_name(Position token) const;
  // Returns lease_missing, lease_superseded or Code{}.
  Code judge_token(const Lease& lease) const;
};

class LedgerModel {
 public:
  const ModelState& state() const { return state_; }
  // Returns an LSN after which the model has no commit.
  uint64_t lsn() const { return lsn_; }

  ModelVerdict judge(const LedgerRequestPtr& request, const ModelTime& now) const;
  // Takes the position, the date and the place of a new lease from `given`.
  // Precondition: the verdict commits, and the position is after lsn().
  void commit(const ModelVerdict& verdict, const LedgerAnswer& given);
  // Ends a hold that the book has expired. Returns a violation, or an empty text.
  std::string expire(const std::string& id, Position position, const ModelTime& now);
  void rewind(uint64_t lsn);

  // A recovery extends holds and leases, and a resize moves leases. Precondition: it is open or
  // held.
  void postpone_hold(const std::string& id, std::chrono::milliseconds left, const ModelTime& now);
  void restart_lease(const std::string& name, uint64_t place, int64_t deadline_ns);
  // Frees the lease at that place, if there is one.
  void evict_lease(uint64_t place, Position position);

 private:
  ModelState state_;
  uint64_t lsn_ = 0;
};

}  // namespace casbook::test
