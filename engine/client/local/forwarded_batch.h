// The transfers that a follower sends to the leader in one call, and the outcomes that come back.
// Not thread-safe.
#pragma once

#include "api/forward/caller.h"
#include "client/calls/transfer_run.h"
#include "client/local/attached_book.h"

namespace casbook::client {

class ForwardedBatch : public TransferRun {
 public:
  // The stamp is the batch's only one. It must have been read before any member can end. A stamp
  // that is lower than necessary only makes a member take another attempt.
  ForwardedBatch(FilePtr file, Position stamp);

  const FilePtr& file() const { return file_; }
  Position stamp() const { return stamp_; }

  // Returns whether it has waited for its turn for so long that it will fail without being sent.
  bool has_expired(int64_t now_ns) const;
  void submit(api::Caller& caller, int64_t now_ns);
  // Precondition: it has been submitted.
  const api::ForwardedCall& call() const { return *call_; }

  // These three follow each other when the call is done. Only the second touches kept members.
  void read_outcomes();
  void complete_kept(AttemptListener& listener);
  // Returns the requests, each with the result of its attempt.
  std::vector<RequestPtr> finish_requests();

 private:
  Result<AnyAnswer> answer_at(size_t index) const;

  const FilePtr file_;
  const Position stamp_;
  const int64_t opened_ns_ = base::monotonic_ns();
  api::CallPtr call_;
  Result<std::vector<service::TransferOutcome>> outcomes_ = Code::outcome_unknown;
};

}  // namespace casbook::client
