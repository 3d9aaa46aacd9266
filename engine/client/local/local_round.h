// The attempts of one batch in one file of a book on this host. One thread.
//
// On a leader, a change commits at `memory`, and its answer then waits in Step::level. A follower
// leaves its transfers to the TransferForwarder, unless the leader has sent them back for a search
// of the history. It forwards those and the batch's other changes together.
//
// A host of a cluster may be out of date, so only its commits and recorded refusals are trusted at
// once. Every other answer comes from a round that a majority has confirmed as current.
#pragma once

#include <functional>

#include "api/fetched_payments.h"
#include "api/forward/caller.h"
#include "client/local/attached_book.h"
#include "service/execute/transfer_steps.h"

namespace casbook::client {

// The longest that an attempt waits for another host.
constexpr std::chrono::milliseconds kRoundTimeout{2000};

struct RoundContext {
  Backend& backend;
  AttachedBook& attached;
  const FilePtr& file;
  Level level;
  Step step;
  bool is_current = false;
};

// Waits until the file has all that the cluster acknowledged before this call.
Result<void> catch_up(const AttachedFile& file);
// Returns the level that the request's answer waits for.
Level level_for(const AnyRequest& request, const AttachedFile& file, Level level);
// Returns the position that has to reach the level before an answer may be given. `paid` is null
// for any answer but a single receipt.
Position find_awaited(const api::Core& core, const Paid* paid);

// These four set the result of an attempt, and the step in which it continues.
struct AttemptPlace {
  const FilePtr& file;
  Level level;
  bool is_current;
};
void finish_in_file(const AttemptPlace& place, Request& request, Result<AnyAnswer> result);
void fail_attempt(Request& request, const Error& error);
// These two are for a first attempt that a leader has paid in memory, or has refused.
void await_level(Request& request, AnyAnswer answer, FilePtr file, Position awaited);
void continue_refused(Request& request, const Error& refusal, const FilePtr& file, Level level);

struct ForwardedAttempt {
  const api::ForwardedCall& call;  // It is done.
  bool is_current;                 // as in its round
};
using ReadAnswer = std::function<Result<AnyAnswer>(const api::ForwardedCall&)>;
// Does the same for an attempt that the leader has made. It calls `read` if there is an answer.
void finish_forwarded(Request& request, const ForwardedAttempt& attempt, const ReadAnswer& read);

class TransferForwarder;

class LocalRound {
 public:
  LocalRound(const RoundContext& setting, api::Caller& caller, TransferForwarder& forwarder);

  bool is_forwarded() const { return is_forwarded_; }
  // Passes each request back to the backend as soon as its own step is over.
  void run(Requests requests);

 private:
  struct Forwarded {
    api::CallPtr call;
    ReadAnswer read;
    RequestPtr request{};
  };

  template <class Kind>
  void start(const Kind& asked, Request& request);
  void start(const Transfer&, Request& request) { start_transfer(request); }
  void start(const Linked&, Request& request) { start_transfer(request); }
  void start(const FollowPayments& asked, Request& request);
  void start(const AcquireLease& asked, Request& request);
  void start(const ReleaseLease& asked, Request& request);
  void start(const AcquireLock&, Request&) {
    CASBOOK_ASSERT(!"the queue acquires a lock's leases");
  }
  Result<AnyAnswer> adopt(const AcquireLease& asked, Request& request, const Result<Grant>& grant);
  void start_transfer(Request& request);
  void forward_resolved(Request& request, const std::shared_ptr<service::NamedTransfer>& transfer);
  void start_change(Request& request);
  void end_attempts(Request& request);
  void start_attempt(Request& request, Position shown);
  bool try_forward(const RequestPtr& request, Position shown);

  // Runs `here` with a session, or forwards `call`. `convert` makes the answer of either result.
  template <class Call, class Here, class Convert>
  void change(Request& request, const Call& call, Here here, Convert convert);
  template <class Commit>
  void commit_here(Request& request, Commit commit);
  void finish(Request& request, Result<AnyAnswer> result);
  void await_forwarded();
  api::CallOptions forwarding_of(const Request& request) const;
  std::chrono::milliseconds search_time(const Request& request) const;
  service::FileView make_view(const Request& request) const;

  const RoundContext setting_;
  AttachedFile& file_;
  api::Caller& caller_;
  TransferForwarder& forwarder_;
  const bool is_forwarded_;
  const int64_t begun_ns_ = base::boot_clock_ns();
  std::vector<Forwarded> forwarded_;
  bool is_for_forwarder_ = false;  // the attempt that has just been started
  api::FetchedPayments fetched_;
};

}  // namespace casbook::client
