// The state of one connection that commands can access.
#pragma once

#include <set>

#include "api/forward/caller.h"
#include "api/payment_search.h"
#include "gateway/commands/flat_request.h"
#include "gateway/commands/job_queue.h"
#include "gateway/commands/sender_stamps.h"
#include "gateway/keys/key_form.h"
#include "gateway/locks/request_wait_queues.h"
#include "gateway/protocol/config.h"
#include "gateway/protocol/reply.h"
#include "gateway/protocol/request_reader.h"
#include "gateway/protocol/users.h"

namespace casbook::api {
class FetchedPayments;
}  // namespace casbook::api

namespace casbook::gateway {

// A connection that has not authenticated within this time is closed.
constexpr std::chrono::milliseconds kLoginTimeMax = std::chrono::seconds(30);

// The level that an answer must reach, and how long it may wait for that.
struct WaitPolicy {
  std::optional<Level> level;  // if absent, the book's best level
  std::chrono::milliseconds timeout{};
};

// The state from WATCH or MULTI until EXEC.
struct Transaction {
  struct Watch {
    uint64_t file_number;
    Position version;
    bool is_held;  // an expiry changes no version
    bool operator==(const Watch&) const = default;
  };

  std::map<std::string, Watch, std::less<>> watches;
  std::map<std::string, Watch, std::less<>> next_watches;  // while WATCH runs
  std::vector<std::vector<std::string>> queue;
  size_t queue_bytes = 0;
  bool is_open = false;     // MULTI was sent
  bool is_aborted = false;  // a command was refused after MULTI
};

struct ForwardedStep;
struct RateTurn;
class SplitScript;
struct OriginalLookup;

struct ForwardedPayments {
  api::CallPtr call;
  size_t payments = 0;
};

struct Client {
  uint64_t id = 0;
  Endpoint here{}, there{};
  bool is_local = false;               // its listener is unreachable from other hosts
  std::shared_ptr<const User> user{};  // null until authenticated
  std::string name{};
  Protocol protocol = Protocol::resp2;
  WaitPolicy wait_policy{};
  bool accepts_stale_reads = false;  // READONLY
  bool is_asking = false;            // the request before this one was ASKING
  bool is_closing = false;           // no further request is read
  bool is_over_quota = false;        // its implicit user had no connection left
  bool has_read_slot_map = false;    // so it follows MOVED
  bool has_left = false;             // it has closed its side of the connection
  bool is_tagged = false;            // it stands for one detached request
  bool has_sent_batch = false;
  Transaction transaction{};
  uint32_t database = 0;
  uint64_t pinned_incarnation = 0;                // by Identify
  std::set<std::string, std::less<>> channels{};  // set by Channels
  std::set<std::string, std::less<>> patterns{};  // set by Channels
  std::function<void(std::string_view message)> deliver{};
  std::function<void()> wake{};  // runs its postponed request in this or the next loop turn
  std::function<Result<void>(const FlatRequest& request, size_t bytes)> add_tagged{};
  std::function<void(uint64_t tag)> cancel_tagged{};
  std::shared_ptr<SenderStamps> stamps{};  // Its forwarded calls may outlast the connection.
  // When an outage began to hold up the requests that it has sent. They share one timeout.
  std::optional<uint64_t> held_up_since_ms{};

  // Returns the IDs that the current request and those after it refund or look up.
  std::function<std::vector<PaymentId>()> list_sought_ids{};
  std::shared_ptr<const api::FetchedPayments> fetched{};
  uint64_t fetched_file_number = 0;
  bool has_fetched = false;  // for the current request

  // See forwarding.h.
  std::deque<ForwardedPayments> forwarded{};  // some may be done
  size_t forwarded_payments = 0;
  api::CallPtr read_since_input{};
  Position unseen_write{};  // of a payment that was answered before this host's book had it

  // The state of a postponed request, starting with the time of its first attempt.
  std::optional<uint64_t> postponed_ms{};
  bool is_admitted = false;  // see admission.h
  bool is_asleep = false;    // see Call::sleep_until()
  std::shared_ptr<RateTurn> turn{};
  std::vector<Position> batch_commits{};  // of earlier attempts at a batch, in ascending order
  std::shared_ptr<Job> job{};
  api::CallPtr awaited{};
  std::shared_ptr<ForwardedStep> step{};
  uint32_t finished_steps = 0;
  std::shared_ptr<SplitScript> split_script{};
  bool skips_signals = false;  // see run_step()
  // What the request's searches of the journal have found, by their keys. A list may need several.
  std::map<std::string, Result<api::FoundPayment>> found_payments;
  std::shared_ptr<const OriginalLookup>
      original_lookup{};       // of a refund, see cross_group_requests.cc
  uint32_t claimed_quota = 0;  // see claim_quota()
  api::CallPtr share_call{};
  std::shared_ptr<Wait> wait{};
  std::shared_ptr<LockTurn> lock_turn{};
  std::optional<Position> followed_to{};
  std::optional<uint64_t> retry_ms{};  // the time of the next attempt; soon if absent
  // When the first measured wait of the current slice of requests began, or 0. The requests of a
  // slice share it, so that a pipeline reads the clock only once.
  int64_t waits_began_ns = 0;

  bool has_news() const { return (job && job->is_done) || (awaited && awaited->is_done()); }
  bool has_rate() const { return user && user->quotas.requests_per_second != 0; }
  // Returns whether its next payments need nothing that it shares with other clients.
  bool can_run_in_parallel() const {
    const bool has_begun_request = postponed_ms || is_admitted || is_asleep;
    return user && !has_rate() && user->quotas.holds == 0 && !has_begun_request &&
           !transaction.is_open && forwarded.empty();
  }
  // Returns whether forget_request() would lose nothing but time.
  bool can_restart_request() const {
    return !step && !share_call && !split_script && !wait && batch_commits.empty();
  }
  void forget_request() {
    postponed_ms.reset();
    is_admitted = false;
    is_asleep = false;
    turn.reset();
    batch_commits.clear();
    job.reset();
    awaited.reset();
    found_payments.clear();
    has_fetched = false;
    original_lookup.reset();
    step.reset();
    finished_steps = 0;
    split_script.reset();
    skips_signals = false;
    claimed_quota = 0;
    share_call.reset();
    wait.reset();
    lock_turn.reset();
    followed_to.reset();
  }
  uint32_t count_topics() const { return static_cast<uint32_t>(channels.size() + patterns.size()); }
  bool is_only_subscriber() const { return protocol == Protocol::resp2 && count_topics() != 0; }
  std::string lease_of(std::string_view key) const { return lease_name_of({database, key}); }
};

}  // namespace casbook::gateway
