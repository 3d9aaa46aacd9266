// The leader's side of forwarding, in one file of the book and one term: runs the calls of a link
// in their order, and those of different links in parallel. Each run borrows a session. The runner
// opens further ones as they are needed, up to an eighth of the book's.
//
// The calls that wait for their turn at a lease share one thread (turn_server.h). Any other call
// that has to wait gets a thread and a session of its own, up to half of the book's sessions.
#pragma once

#include <functional>
#include <list>
#include <mutex>
#include <set>
#include <thread>

#include "api/core.h"
#include "api/forward/run_call.h"
#include "api/forward/turn_server.h"
#include "base/condition.h"

namespace casbook::api {

// Thread-safe.
class CallRunner {
 public:
  using StartThread = std::function<Result<std::thread>(std::function<void()> body)>;
  // Called in a waiter's thread with its answer.
  using AnswerLate = std::function<void(base::CallBatch&& answers)>;

  CallRunner(std::shared_ptr<Core> core, uint64_t term, StartThread start_thread,
             AnswerLate answer_late, ExecuteBatch execute_batch = {});
  // Cancels the waiters, and waits for their threads.
  ~CallRunner();
  CallRunner(const CallRunner&) = delete;
  CallRunner& operator=(const CallRunner&) = delete;

  uint64_t term() const { return term_; }
  // Returns the answers to those calls that do not wait. It blocks while other runs have all its
  // sessions. Precondition: the calls are of this term, and no others of their host are running.
  base::CallBatch run(base::CallBatch calls);

 private:
  struct Waiter {
    Waiter(uint64_t of_link, const base::CallHead& its_head, AnyCall&& its_call, Session&& own)
        : link(of_link), head(its_head), call(std::move(its_call)), session(std::move(own)) {}

    const uint64_t link;
    const base::CallHead head;
    const AnyCall call;
    Session session;
    std::stop_source stop{};
    base::AtomicU64 has_ended{};
    std::thread thread{};
  };

  Result<Session> borrow_session();
  void return_session(Session&& session);
  void join_ended_waiters();
  void run_one(Result<Session>& session, const base::CallHead& head,
               std::span<const std::byte> body, base::CallBatch& answers);
  CallEnd run_in_order(uint64_t link, CallContext context, const AnyCall& call, Bytes& answer);
  CallEnd run_in_turn(uint64_t link, CallContext context, const AnyCall& call, Bytes& answer);
  std::optional<UseTurnCall> take_turn(uint64_t link, const base::CallHead& head,
                                       const AnyCall& call);
  Result<void> await_turn(uint64_t link, const CallContext& context, const AwaitTurnCall& call);
  Result<void> begin_waiting(uint64_t link, const base::CallHead& head, AnyCall&& call);
  void wait(Waiter& waiter);
  void cancel(uint64_t link, const base::CallHead& head);
  void append_answer(base::CallHead head, std::span<const std::byte> body,
                     base::CallBatch& answers) const;

  const std::shared_ptr<Core> core_;
  const uint64_t term_;
  const StartThread start_thread_;
  const AnswerLate answer_late_;
  const ExecuteBatch execute_batch_;
  Book book_;

  std::mutex mutex_;  // of what is below. No call runs under it.
  base::Condition has_idle_session_;
  std::vector<Session> idle_sessions_;
  uint32_t session_count_ = 0;
  std::list<Waiter> waiters_;
  std::unique_ptr<TurnServer> turns_;  // It begins with the first wait.
  std::map<std::pair<uint64_t, uint32_t>, UseTurnCall> next_turns_;  // by link and caller
  std::set<std::pair<uint64_t, uint32_t>> held_up_callers_;          // likewise
};

}  // namespace casbook::api
