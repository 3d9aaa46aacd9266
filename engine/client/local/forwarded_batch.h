// The transfers that a follower sends to the leader, and the answers that come back.
#pragma once

#include "api/forward/caller.h"
#include "api/forward/calls.h"
#include "client/local/local_transfer.h"

namespace casbook::client {

// Refuses a request that breaks the limits, because it cannot be encoded. Errors: bad_argument.
Result<void> check_forwardable(LocalTransfer& transfer);
// Returns whether a RequestsCall can carry the transfer.
bool can_share_call(const LocalTransfer& transfer);
Result<AnyAnswer> read_receipt(const LocalTransfer& transfer, Result<Receipt>& receipt);

// These two are for a transfer that has a call of its own.
api::Bytes encode_single_call(LocalTransfer& transfer);
Result<AnyAnswer> read_single_answer(LocalTransfer& transfer, const api::ForwardedCall& done);

// The transfers that a follower sends to the leader in one call. Not thread-safe.
//
// A member is either a request or kept. A kept member has only its tag and a flat copy. It becomes
// a request if anything but a receipt comes back, or if it may have to end before its answer.
class ForwardedBatch {
 public:
  // The stamp is the batch's only one. It must have been read before any member can end. A stamp
  // that is lower than necessary only makes a member take another attempt.
  // If `is_confirmed`, all members were resolved in a confirmed round, and so is their refusal.
  ForwardedBatch(FilePtr file, Position stamp, bool is_confirmed);

  const FilePtr& file() const { return file_; }
  Position stamp() const { return stamp_; }
  size_t size() const { return members_.size(); }
  size_t count_resolved() const { return resolved_count_; }
  bool is_full() const { return !single_call_.empty() || writer_.is_full(); }

  // If one of these three throws, the batch is unchanged. Precondition: it is not full.
  void add_kept(const Backend::Submission& sent, const PaymentRequest& resolved);
  void add(const RequestPtr& request, std::unique_ptr<LocalTransfer> transfer);
  // Makes a request the only member, if it cannot share a call.
  void add_alone(const RequestPtr& request, std::unique_ptr<LocalTransfer> transfer);

  // Returns whether it has waited for its turn for so long that it will fail without being sent.
  bool has_expired(int64_t now_ns) const;
  void submit(api::Caller& caller, int64_t now_ns);
  // Precondition: it has been submitted.
  const api::ForwardedCall& call() const { return *call_; }

  // Returns the earliest deadline of a kept member.
  int64_t kept_deadline_ns() const { return kept_deadline_ns_; }
  // Turns the kept members into requests in Step::forwarded.
  void return_kept(AttemptListener& listener);

  // These three follow each other when the call is done. Only the second touches kept members.
  void read_answers();
  void complete_kept(AttemptListener& listener);
  // Returns the requests, each with the result of its attempt.
  std::vector<RequestPtr> finish_requests();

 private:
  struct Member {
    RequestPtr request{};
    std::unique_ptr<LocalTransfer> transfer{};  // It is null if the member was kept.
    std::optional<uint64_t> kept_tag{};
    int64_t began_ns = 0;
    std::chrono::milliseconds timeout{};
    size_t copy_offset = 0;
  };

  void write(const Payment& payment, const PaymentTerms& terms);
  void return_kept(Member& member, AttemptListener& listener) const;
  Result<AnyAnswer> read_answer(size_t index);

  const FilePtr file_;
  const Position stamp_;
  const bool is_confirmed_;
  const int64_t opened_ns_ = base::monotonic_ns();
  std::vector<Member> members_;
  size_t resolved_count_ = 0;  // of the members that have a LocalTransfer
  int64_t kept_deadline_ns_ = kNever;
  std::string copies_;
  api::RequestsWriter writer_;
  api::Bytes single_call_;
  api::CallPtr call_;
  Result<api::RequestsCall::Answer> answers_ = Code::outcome_unknown;
};

}  // namespace casbook::client
