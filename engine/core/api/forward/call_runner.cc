#include "api/forward/call_runner.h"

#include "api/attempts.h"
#include "api/book_impl.h"
#include "base/probe.h"
#include "lease/arguments.h"
#include "log/log_reader.h"

namespace casbook::api {

using base::CallBatch;
using base::CallHead;

CallRunner::CallRunner(std::shared_ptr<Core> core, uint64_t term, StartThread start_thread,
                       AnswerLate answer_late, ExecuteBatch execute_batch)
    : core_(std::move(core)),
      term_(term),
      start_thread_(std::move(start_thread)),
      answer_late_(std::move(answer_late)),
      execute_batch_(std::move(execute_batch)),
      book_(BookAccess::pin(core_)) {}

CallRunner::~CallRunner() {
  turns_.reset();
  for (Waiter& waiter : waiters_) waiter.stop.request_stop();
  for (Waiter& waiter : waiters_) waiter.thread.join();
}

// Progress: a run that has a session returns it without waiting for another.
Result<Session> CallRunner::borrow_session() {
  std::unique_lock lock(mutex_);
  if (idle_sessions_.empty() && session_count_ < std::max(core_->store.sessions() / 8, 1U)) {
    auto session = book_.open_session();
    if (session) ++session_count_;
    if (session || session_count_ == 0) return session;
  }
  has_idle_session_.wait(lock, [this] { return !idle_sessions_.empty(); });
  Session session = std::move(idle_sessions_.back());
  idle_sessions_.pop_back();
  return session;
}

void CallRunner::return_session(Session&& session) {
  const std::lock_guard lock(mutex_);
  idle_sessions_.push_back(std::move(session));
  has_idle_session_.notify_one();
}

void CallRunner::join_ended_waiters() {
  const std::lock_guard lock(mutex_);
  waiters_.remove_if([](Waiter& waiter) {
    if (waiter.has_ended.load_relaxed() == 0) return false;  // The join orders the rest.
    waiter.thread.join();
    return true;
  });
}

CallBatch CallRunner::run(CallBatch calls) {
  CASBOOK_ASSERT(calls.term == term_);
  join_ended_waiters();
  Result<Session> session = borrow_session();
  CallBatch answers{.term = term_, .link = calls.link};
  // [gate] The daemon ends this runner before it opens the next term, so no call runs in that one.
  answers.has_lost_lead = core_->store.control().gate.load_acquire() >> 1 != term_;
  const bool is_sound = base::take_call_frames(calls.frames, [&](const CallHead& head, auto body) {
    if (head.kind == base::CallKind::cancel)
      cancel(calls.link, head);
    else if (!answers.has_lost_lead)
      run_one(session, head, body, answers);
  });
  CASBOOK_ASSERT(is_sound && calls.frames.empty());
  if (session) return_session(std::move(*session));
  return answers;
}

void CallRunner::run_one(Result<Session>& session, const CallHead& head,
                         std::span<const std::byte> body, CallBatch& answers) {
  base::fault_point(base::FaultPoint::forward_before_run);
  Bytes answer;
  answer.reserve(base::kCallCostUnitBytes + body.size() / 2);
  auto call = session ? decode_call(body) : Result<AnyCall>(session.error());
  const CallEnd end =
      call ? run_in_order(answers.link,
                          {.session = *session, .head = head, .execute_batch = &execute_batch_},
                          *call, answer)
           : CallEnd::answered;
  base::fault_point(base::FaultPoint::forward_after_run);
  Result<void> refusal = call ? Result<void>() : call.error();
  if (end == CallEnd::must_wait) {
    const auto* const wait = std::get_if<AwaitTurnCall>(&*call);
    const std::lock_guard lock(mutex_);
    refusal = wait ? await_turn(answers.link, {*session, head}, *wait)
                   : begin_waiting(answers.link, head, std::move(*call));
  }
  if (!refusal) CallWriter{answer}(Result<void>(in_view_of_attempts(refusal.error(), head)));
  answers.has_lost_lead = end == CallEnd::lost_lead || (!refusal && is_shut(refusal.error()));
  if (answers.has_lost_lead || answer.empty()) return;
  CallHead answer_head = head;
  answer_head.elapsed_ms = 0;
  if (end == CallEnd::committed) answer_head.flags = 0;
  append_answer(answer_head, answer, answers);
}

CallEnd CallRunner::run_in_order(uint64_t link, CallContext context, const AnyCall& call,
                                 Bytes& answer) {
  const CallHead& head = context.head;
  if ((head.flags & base::kCallKeepsOrder) == 0) return run_in_turn(link, context, call, answer);
  std::unique_lock lock(mutex_);
  const bool was_held_up = held_up_callers_.erase({link, head.caller}) != 0;
  lock.unlock();
  context.follows_held_up_call = was_held_up && (head.flags & base::kCallFollows) != 0;
  const CallEnd end = run_call(context, call, answer);
  if (end != CallEnd::held_up) return end;
  lock.lock();
  held_up_callers_.emplace(link, head.caller);
  return end;
}

// Returns the turn for which the call acts, and notes what the call says about other turns.
std::optional<UseTurnCall> CallRunner::take_turn(uint64_t link, const CallHead& head,
                                                 const AnyCall& call) {
  const std::lock_guard lock(mutex_);
  const auto turn = next_turns_.extract({link, head.caller});
  if (const auto* const next = std::get_if<UseTurnCall>(&call))
    next_turns_.emplace(std::pair(link, head.caller), *next);
  if (const auto* const ended = std::get_if<EndTurnCall>(&call); ended && turns_)
    turns_->note_attempt(ended->name, ended->arrival, true);
  return turn ? std::optional(std::move(turn.mapped())) : std::nullopt;
}

// A turn lasts until its caller has got the lease, which can take a step several calls.
CallEnd CallRunner::run_in_turn(uint64_t link, CallContext context, const AnyCall& call,
                                Bytes& answer) {
  const auto turn = take_turn(link, context.head, call);
  if (!turn) return run_call(context, call, answer);
  const TurnScope scope(context.session, turn->name, turn->arrival);
  bool has_granted = false;
  context.has_granted = &has_granted;
  const CallEnd end = run_call(context, call, answer);
  const std::lock_guard lock(mutex_);
  if (turns_) turns_->note_attempt(turn->name, turn->arrival, has_granted);
  return end;
}

// The caller holds the mutex, as for the next function.
Result<void> CallRunner::await_turn(uint64_t link, const CallContext& context,
                                    const AwaitTurnCall& call) {
  if (auto named = lease::check_name(call.terms.name); !named) return named;
  if (!turns_) {
    const auto answer = [this](uint64_t to, const CallHead& asked,
                               const Result<lease::Arrival>& turn) {
      CallBatch answers{.term = term_, .link = to};
      Bytes body;
      CallWriter{body}(turn);
      append_answer(asked, body, answers);
      answer_late_(std::move(answers));
    };
    auto turns = std::make_unique<TurnServer>(
        *core_, SessionAccess::impl_of(context.session).place->writer.session(), answer);
    if (auto started = turns->start(start_thread_); !started)
      return base::error_of(Code::backpressure, base::cause_of(started.error()));
    turns_ = std::move(turns);
  }
  turns_->join(link, context.head, call.terms);
  return {};
}

Result<void> CallRunner::begin_waiting(uint64_t link, const CallHead& head, AnyCall&& call) {
  const auto no_room = [] {
    return base::error_of(Code::backpressure,
                          "too many callers of other hosts are waiting for leases. Give the book "
                          "more sessions with casbook resize");
  };
  if (waiters_.size() >= core_->store.sessions() / 2) return no_room();
  auto session = book_.open_session();
  if (!session) return session.error().code == Code::sessions_full ? no_room() : session.error();
  Waiter& waiter = waiters_.emplace_back(link, head, std::move(call), std::move(*session));
  auto thread = start_thread_([this, &waiter] { wait(waiter); });
  if (thread) {
    waiter.thread = std::move(*thread);
    return {};
  }
  waiters_.pop_back();
  return base::error_of(Code::backpressure, base::cause_of(thread.error()));
}

void CallRunner::wait(Waiter& waiter) {
  const int64_t begun_ns = base::monotonic_ns();
  CallBatch answers{.term = term_, .link = waiter.link};
  Bytes answer;
  {
    Session session = std::move(waiter.session);
    const CallEnd end =
        run_call({session, waiter.head, waiter.stop.get_token()}, waiter.call, answer);
    answers.has_lost_lead = end == CallEnd::lost_lead;
  }
  CallHead head = waiter.head;
  // The caller subtracts the rest of its own wait from the time that the lease has left.
  const int64_t waited_ms = (base::monotonic_ns() - begun_ns) / base::kNsPerMs;
  head.elapsed_ms = static_cast<uint32_t>(std::min<int64_t>(waited_ms, UINT32_MAX));
  if (!answers.has_lost_lead) append_answer(head, answer, answers);
  answer_late_(std::move(answers));
  waiter.has_ended.store_relaxed(1);
}

void CallRunner::cancel(uint64_t link, const CallHead& head) {
  const std::lock_guard lock(mutex_);
  for (Waiter& waiter : waiters_)
    if (waiter.link == link &&
        (head.caller == base::kAllCallers || head.caller == waiter.head.caller) &&
        (head.number == base::kAllCalls || head.number == waiter.head.number))
      waiter.stop.request_stop();
  if (turns_) turns_->cancel(link, head);
  if (head.number != base::kAllCalls) return;
  const auto has_left = [&](std::pair<uint64_t, uint32_t> caller) {
    return caller.first == link &&
           (head.caller == base::kAllCallers || head.caller == caller.second);
  };
  std::erase_if(next_turns_, [&](const auto& turn) { return has_left(turn.first); });
  std::erase_if(held_up_callers_, has_left);
}

// Whatever the call has seen or done stands at or before the end of the log as read here.
void CallRunner::append_answer(CallHead head, std::span<const std::byte> body,
                               CallBatch& answers) const {
  Bytes substitute;
  if (body.size() > base::kCallBodyBytesMax) {
    CallWriter{substitute}(
        Result<void>(base::error_of(Code::outcome_unknown, "the answer is too long")));
    body = substitute;
  }
  head.kind = base::CallKind::answer;
  head.position = log::last_position(core_->store).value;
  base::append_call_frame(answers.frames, head, body);
}

}  // namespace casbook::api
