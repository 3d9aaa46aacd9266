// The calls that a follower forwards. A call's bytes are its number in AnyCall and its fields, and
// those of its answer are a Result<Answer>. README.md says why each may be sent twice.
#pragma once

#include <variant>

#include "api/forward/call_codec.h"
#include "base/error.h"
#include "book/file_block.h"
#include "book/pay/attempt_floors.h"
#include "book/pay/compound.h"
#include "lease/wait_queues.h"

namespace casbook::api {

// The call's fields, in the order of the wire.
#define CASBOOK_CALL_FIELDS(...) \
  static void fields(auto& io, [[maybe_unused]] auto& of) { io(__VA_ARGS__); }

// Separate payments, of which the answers fit into one frame whatever they say.
constexpr size_t kPayCallPaymentsMax = 256;
struct PayCall {
  using Answer = std::vector<Result<Receipt>>;
  PaymentList payments;
  // After one `backpressure` the later payments get it too, so that a retry keeps their order.
  bool keeps_order = false;
  CASBOOK_CALL_FIELDS(of.payments, of.keeps_order)
};

// A linked list, or one request that is no plain payment, as in book::Compound.
struct CompoundCall {
  using Answer = std::vector<Receipt>;
  PaymentList payments;
  std::vector<PaymentTerms> terms;
  bool is_list = false;
  CASBOOK_CALL_FIELDS(of.payments, of.terms, of.is_list)
};

// The call refers to the request's payments.
inline CompoundCall call_of(const book::Compound& request) {
  return {{request.payments}, {request.terms.begin(), request.terms.end()}, request.is_list};
}

struct VoidCall {
  using Answer = HoldInfo;
  PaymentId hold;
  std::string user{};
  CASBOOK_CALL_FIELDS(of.hold, of.user)
};

struct EndAttemptsCall {
  using Answer = book::EndedAttempts;
  PaymentId id;
  book::PayerSlot slot;
  CASBOOK_CALL_FIELDS(of.id, of.slot)
};

struct ExpireHoldsCall {
  using Answer = uint64_t;
  CASBOOK_CALL_FIELDS()
};

struct ForgetRefundsCall {
  using Answer = void;
  Position before;
  CASBOOK_CALL_FIELDS(of.before)
};

struct FileBlocksCall {
  using Answer = void;
  book::FileBlockKey first;
  std::string bytes;
  CASBOOK_CALL_FIELDS(of.first.series, of.first.index, of.bytes)
};

struct OpenLedgerCall {
  using Answer = LedgerInfo;
  std::string name;
  uint32_t scale = 0;
  CASBOOK_CALL_FIELDS(of.name, of.scale)
};

struct OpenAccountCall {
  using Answer = Account;
  AccountId id;
  AccountOptions options;
  CASBOOK_CALL_FIELDS(of.id, of.options)
};

struct ChangeAccountCall {
  using Answer = void;
  Account account;
  AccountChange change;
  CASBOOK_CALL_FIELDS(of.account, of.change)
};

struct CloseAccountCall {
  using Answer = void;
  Account account;
  CASBOOK_CALL_FIELDS(of.account)
};

struct ReopenAccountCall {
  using Answer = void;
  Account account;
  CASBOOK_CALL_FIELDS(of.account)
};

struct ConfigureCall {
  using Answer = Position;
  std::vector<SettingChange> changes;
  std::optional<Position> expected;
  uint32_t uid = 0;
  CASBOOK_CALL_FIELDS(of.changes, of.expected, of.uid)
};

struct AcquireCall {
  using Answer = std::vector<Grant>;
  std::vector<std::string> names;
  bool is_all_or_none = false;  // as wait_acquire_all(); otherwise there is one name
  AcquireOptions options;
  arena::HolderName holder;
  CASBOOK_CALL_FIELDS(of.names, of.is_all_or_none, of.options, of.holder)
};

struct RenewCall {
  using Answer = Grant;
  Lease lease;
  std::chrono::milliseconds ttl{};
  bool may_shorten = false;
  CASBOOK_CALL_FIELDS(of.lease, of.ttl, of.may_shorten)
};

struct ReleaseCall {
  using Answer = Released;
  Lease lease;
  uint64_t operation_id = 0;
  CASBOOK_CALL_FIELDS(of.lease, of.operation_id)
};

// Frees the lease of a dead holder, however often it has re-entered.
struct FreeCall {
  using Answer = void;
  Lease lease;
  CASBOOK_CALL_FIELDS(of.lease)
};

struct DowngradeCall {
  using Answer = Grant;
  Lease lease;
  uint32_t permits = 0;
  arena::HolderName holder;
  CASBOOK_CALL_FIELDS(of.lease, of.permits, of.holder)
};

struct PermitsCall {
  using Answer = Position;
  std::string name;
  uint32_t permits = 0;
  CASBOOK_CALL_FIELDS(of.name, of.permits)
};

struct RevokeCall {
  using Answer = Revoked;
  std::string name;
  RevokeOptions options;
  bool evicts = false;  // as revoke(); otherwise as request_release()
  CASBOOK_CALL_FIELDS(of.name, of.options, of.evicts)
};

struct LeaseStatusCall {
  using Answer = LeaseStatus;
  std::string name;
  Position token;
  CASBOOK_CALL_FIELDS(of.name, of.token)
};

struct StepRead {
  std::string name;
  LeaseView view{};
  std::chrono::nanoseconds remaining_max = kNoEndRemaining;  // less during a revocation
  CASBOOK_CALL_FIELDS(of.name, of.view, of.remaining_max)
};

struct StepWrite {
  enum class Kind : uint8_t { grant, set_deadline, release };
  Kind kind = Kind::release;
  std::string name;
  std::string value{};
  std::chrono::milliseconds ttl{};
  uint32_t user_tag = 0;
  CASBOOK_CALL_FIELDS(of.kind, of.name, of.value, of.ttl, of.user_tag)
};

// Commits the writes if the leases are still as they were read (remote_step.h).
struct LeaseStepCall {
  struct Answer {
    std::optional<Position> position;  // none: a lease has changed
    std::vector<StepRead> reads;       // then these are the present ones
    CASBOOK_CALL_FIELDS(of.position, of.reads)
  };
  uint64_t operation_id = 0;
  std::vector<StepRead> reads;
  std::vector<StepWrite> writes;
  CASBOOK_CALL_FIELDS(of.operation_id, of.reads, of.writes)
};

// Waits in the line of a lease until it is the caller's turn to try, or until it is cancelled.
struct AwaitTurnCall {
  using Answer = lease::Arrival;
  lease::WaitOptions terms;
  CASBOOK_CALL_FIELDS(of.terms)
};

// Lets the caller's next call act for a waiter.
struct UseTurnCall {
  using Answer = void;
  std::string name;
  lease::Arrival arrival = 0;
  CASBOOK_CALL_FIELDS(of.name, of.arrival)
};

// Lets the next waiter try, because this one has given up or has got the lease.
struct EndTurnCall {
  using Answer = void;
  std::string name;
  lease::Arrival arrival = 0;
  CASBOOK_CALL_FIELDS(of.name, of.arrival)
};

// See abandon_acquisition() in api/attempts.h.
struct AbandonCall {
  using Answer = void;
  std::string name;
  uint64_t owner_id = 0;
  CASBOOK_CALL_FIELDS(of.name, of.owner_id)
};

// A client's transfers with their names, in bytes that only the executor above this layer reads.
struct BatchCall {
  struct Answer {
    std::string bytes{};
    // Each outcome is in the log, so it holds once it is durable, even from a deposed leader.
    bool is_all_recorded = false;
    CASBOOK_CALL_FIELDS(of.bytes, of.is_all_recorded)
  };
  std::string bytes;
  CASBOOK_CALL_FIELDS(of.bytes)
};

// The order is part of the wire, so add at the end only.
using AnyCall = std::variant<PayCall, CompoundCall, VoidCall, ExpireHoldsCall, ForgetRefundsCall,
                             OpenLedgerCall, OpenAccountCall, ChangeAccountCall, CloseAccountCall,
                             ConfigureCall, AcquireCall, RenewCall, ReleaseCall, FreeCall,
                             DowngradeCall, PermitsCall, RevokeCall, LeaseStatusCall, LeaseStepCall,
                             ReopenAccountCall, FileBlocksCall, EndAttemptsCall, AwaitTurnCall,
                             UseTurnCall, AbandonCall, EndTurnCall, BatchCall>;

Bytes encode_call(const AnyCall& call);
// Errors: format_newer if it is a call of a later release; damaged.
Result<AnyCall> decode_call(std::span<const std::byte> bytes);

template <class Answer>
Result<Answer> decode_answer(std::span<const std::byte> bytes) {
  Result<Answer> answer = Code::outcome_unknown;
  CallReader read(bytes);
  read(answer);
  if (read.is_complete()) return answer;
  return base::error_of(Code::outcome_unknown, "the leader's answer is malformed");
}

// For a call that answers with a list.
template <class T>
Result<T> first_answer(Result<std::vector<T>> answers) {
  if (!answers) return answers.error();
  if (answers->empty())
    return base::error_of(Code::outcome_unknown, "the leader's answer is empty");
  return std::move(answers->front());
}

}  // namespace casbook::api
