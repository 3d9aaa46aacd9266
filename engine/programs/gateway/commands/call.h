// One attempt at one request.
//
// A command accesses the book only through enter_*(). Its answer, even a refusal, is then held
// until everything that the book had at the command's end has reached the level (dispatch.cc). In a
// cluster, an answer that only the leader may give also waits for a confirmation round, unless the
// command clears `needs_confirmation`.
#pragma once

#include "gateway/commands/service.h"
#include "gateway/keys/key_step.h"

namespace casbook::gateway {

struct Call {
  Service& service;
  Client& client;
  Words words;
  Reply& reply;
  Worker* worker = nullptr;                     // in a parallel phase
  const FlatRequest* flat = nullptr;            // Its frame is the only word.
  std::optional<service::Redirect> redirect{};  // what its error MOVED or ASK says
  std::string_view routing_key{};               // whose slot MOVED names
  WaitPolicy wait_policy = client.wait_policy;
  // In a sharded deployment, set the request's slot, or else its group, before entering the book.
  std::optional<uint32_t> slot{}, group{};
  bool is_between_groups = false;          // CASBOOK.GROUP, which even a book without slots answers
  Position stamp{};                        // of the option STAMP
  std::optional<api::UseTurnCall> turn{};  // of the waiter for which an attempt on a lock acts

  BookFile* file = nullptr;        // once entered
  KeyStep* step = nullptr;         // within a step
  StepChanges* changes = nullptr;  // within a step
  // Within a script or transaction, the enclosing call, which records the keys that were seen free.
  Call* request = nullptr;
  std::vector<std::string> free_leases{};
  Condition condition{};  // a command that shows only older state may set its LSN
  bool is_postponed = false;
  bool is_left_to_loop = false;
  // Set on entering a cluster's leader. A command clears it if its answer reports its own commit. A
  // deposed leader's commit reaches no majority, so the level already gives the proof.
  bool needs_confirmation = false;
  // Set on entering a follower that serves the request in the leader's place (forwarding.h).
  bool is_forwarded = false;
  bool may_precede_book = false;  // Set by a command whose answer reads nothing from this host.
  size_t forwarded_before = 0;    // the calls in Client::forwarded that are of earlier requests
  // Set by a command that cannot tell whether it commits: the end of the log before it tries.
  std::optional<uint64_t> lsn_before{};

  const User& user() const { return *client.user; }
  Counters& counters() const { return worker ? worker->counters : service.counters; }
  uint64_t turn_ms() const { return worker ? worker->turn_ms : service.turn_ms; }
  uint64_t deadline_ms() const;
  uint64_t half_time_ms() const { return deadline_ms() - wait_policy.timeout.count() / 2; }
  // Returns the error `line`, or dismisses a client that lacks a user only because of a quota.
  Error refuse_without_login(std::string_view line);

  // Errors: not_leader, slot_moved, book_moved; level_unavailable, before anything is done.
  Result<void> enter_to_change(Effect effect);
  // Requires the leader, except after READONLY, or with `after`, for which any host can wait.
  Result<void> enter_to_read(std::optional<Position> after);
  // Schedules another attempt, and holds up the connection's later requests. This attempt must have
  // changed nothing. Returns `if_overdue`, which becomes the answer once the timeout has passed.
  Error postpone(Error if_overdue);
  // Postpones the request until that time or Client::wake(). It costs the loop nothing meanwhile,
  // and has its whole timeout afterwards.
  Error sleep_until(uint64_t time_ms);
  // Has the loop's thread run the request again in this turn. As with postpone(), this attempt must
  // have changed nothing. Precondition: a worker runs it.
  Error leave_to_loop();

  // Returns the Result of `work`, which runs in another thread while the request is postponed. It
  // runs anew if a later try has another `key`.
  template <class Work>
  auto offload(JobQueue& queue, std::string key, Work work) -> decltype(work()) {
    if (worker) return leave_to_loop();
    if (!client.job || client.job->key != key) {
      client.job = std::make_shared<Job>(Job{std::move(key), std::move(work)});
      client.job->stale_ms = half_time_ms();
      queue.add(client.job);
    }
    if (client.job->is_done) return std::any_cast<decltype(work())>(client.job->result);
    return postpone({.code = Code::wait_timeout});
  }

 private:
  Result<void> enter(Effect effect, bool needs_leader);
  Result<void> await_position(Position position);
};

}  // namespace casbook::gateway
