#include "api/forward/turn_server.h"

#include "base/hash.h"

namespace casbook::api {

TurnServer::TurnServer(const Core& core, uint32_t session, Answer answer)
    : answer_(std::move(answer)),
      queues_(core.store, core.attachment->ref(), core.lives, session, true) {}

TurnServer::~TurnServer() {
  {
    const std::lock_guard lock(mutex_);
    must_stop_ = true;
  }
  arena::notify(queues_.event());
  if (thread_.joinable()) thread_.join();
}

Result<void> TurnServer::start(
    const std::function<Result<std::thread>(std::function<void()>)>& start_thread) {
  CASBOOK_ASSERT(!thread_.joinable());
  auto thread = start_thread([this] { run(); });
  if (!thread) return thread.error();
  thread_ = std::move(*thread);
  return {};
}

void TurnServer::answer_turns(Lock& lock) {
  std::vector<std::pair<OpenCall, lease::Arrival>> ended;
  for (const lease::EndedWait& turn : queues_.advance()) {
    const OpenCall call = calls_.extract(turn.id).mapped();
    answered_.emplace_back(call.link, call.head.caller, call.head.number);
    ended.emplace_back(call, turn.arrival);
  }
  for (; !answered_.empty(); answered_.pop_front()) {
    const auto oldest = ids_.find(answered_.front());
    if (oldest == ids_.end()) continue;
    if (queues_.contains(oldest->second)) break;
    ids_.erase(oldest);
  }
  lock.unlock();
  for (const auto& [call, arrival] : ended) answer_(call.link, call.head, arrival);
}

void TurnServer::join(uint64_t link, const base::CallHead& head, lease::WaitOptions terms) {
  const uint64_t party[] = {link, head.caller, terms.party};
  terms.party = base::hash_bytes(party, sizeof party);
  terms.host = link + 1;
  Lock lock(mutex_);
  if (!ids_.emplace(CallKey{link, head.caller, head.number}, ++last_id_).second) return;
  calls_.emplace(last_id_, OpenCall{link, head});
  queues_.join(last_id_, terms);
  if (std::exchange(is_idle_, false)) arena::notify(queues_.event());
  answer_turns(lock);
}

void TurnServer::cancel(uint64_t link, const base::CallHead& cancellation) {
  const bool is_of_all_callers = cancellation.caller == base::kAllCallers;
  const bool is_of_all_calls = is_of_all_callers || cancellation.number == base::kAllCalls;
  const CallKey last{link, is_of_all_callers ? UINT32_MAX : cancellation.caller,
                     is_of_all_calls ? UINT64_MAX : cancellation.number};
  std::vector<base::CallHead> cancelled;
  Lock lock(mutex_);
  for (auto next = ids_.lower_bound({link, cancellation.caller, cancellation.number});
       next != ids_.end() && next->first <= last; next = ids_.erase(next)) {
    if (const auto call = calls_.extract(next->second)) cancelled.push_back(call.mapped().head);
    queues_.leave(next->second);
  }
  answer_turns(lock);
  for (const base::CallHead& head : cancelled) answer_(link, head, Code::wait_cancelled);
}

void TurnServer::note_attempt(std::string_view name, lease::Arrival arrival, bool is_over) {
  Lock lock(mutex_);
  is_over ? queues_.end_turn(name, arrival) : queues_.extend_turn(name, arrival);
  answer_turns(lock);
}

void TurnServer::run() {
  constexpr int64_t kIdleNs = 3'600'000 * base::kNsPerMs;
  for (Lock lock(mutex_); !must_stop_; lock.lock()) {
    const uint64_t sequence = arena::prepare_wait(queues_.event());
    is_idle_ = queues_.is_empty();
    const int64_t due_ns = is_idle_ ? base::monotonic_ns() + kIdleNs : queues_.due_ns();
    answer_turns(lock);
    arena::wait(queues_.event(), sequence, due_ns);
  }
}

}  // namespace casbook::api
