#include "api/lease_turns.h"

namespace casbook::api {

LeaseTurns::Route LeaseTurns::find_route(const Core& core) const {
  if (check_leading(core)) return Route::here;
  const bool is_refused = base::monotonic_ns() < polls_until_ns_;
  return core.forwards() && !is_refused ? Route::forwarded : Route::polled;
}

uint64_t LeaseTurns::join(const std::shared_ptr<Core>& core, uint32_t session,
                          const lease::WaitTerms& terms) {
  CASBOOK_ASSERT(core && core->attachment);
  const Route route = find_route(*core);
  if (core != core_ || route != route_) {
    reset();
    core_ = core;
    route_ = route;
    check_ns_ = base::monotonic_ns() + lease::kSweepNs;
    if (route != Route::forwarded)
      queues_ = std::make_unique<lease::WaitQueues>(core->store, core->attachment->ref(),
                                                    core->lives, session, route == Route::here);
  }
  const uint64_t id = ++last_id_;
  if (queues_)
    waits_.emplace(id, OpenWait{queues_->join(id, terms), nullptr});
  else
    waits_.emplace(id, OpenWait{terms.arrival, caller_.submit_wait(terms, INT64_MAX)});
  return id;
}

lease::Arrival LeaseTurns::leave(uint64_t id) {
  const auto wait = waits_.extract(id);
  if (!wait) return 0;
  if (queues_) queues_->leave(id);
  if (const CallPtr& call = wait.mapped().call; call && !call->is_done()) caller_.cancel(*call);
  return wait.mapped().arrival;
}

void LeaseTurns::end_turn(std::string_view name, lease::Arrival arrival) {
  if (queues_) queues_->end_turn(name, arrival);
}

bool LeaseTurns::has_earlier(std::string_view name, lease::Arrival arrival) const {
  return queues_ && queues_->has_earlier(name, arrival);
}

void LeaseTurns::reset() {
  queues_.reset();
  while (!waits_.empty()) {
    const uint64_t id = waits_.begin()->first;
    ended_.push_back({id, leave(id)});
  }
  core_.reset();
}

// After a refusal this host polls, or else its waiters would ask again without a pause.
void LeaseTurns::take_answers() {
  constexpr int64_t kPollingNs = 5000 * base::kNsPerMs;
  std::erase_if(waits_, [&](const auto& one) {
    const auto& [arrival, call] = one.second;
    if (!call->is_done()) return false;
    const auto turn = call->template answer<lease::Arrival>();
    if (!turn) polls_until_ns_ = base::monotonic_ns() + kPollingNs;
    ended_.push_back({one.first, turn ? *turn : arrival});
    return true;
  });
}

std::vector<lease::EndedWait> LeaseTurns::advance() {
  if (core_ && base::monotonic_ns() >= check_ns_) {
    check_ns_ = base::monotonic_ns() + lease::kSweepNs;
    const bool is_idle = waits_.empty() && (!queues_ || queues_->is_empty());
    if (is_idle || core_->has_moved() || find_route(*core_) != route_) reset();
  }
  if (queues_) {
    for (const lease::EndedWait& turn : queues_->advance()) {
      waits_.erase(turn.id);
      ended_.push_back(turn);
    }
  } else if (core_) {
    take_answers();
  }
  return std::exchange(ended_, {});
}

std::shared_ptr<arena::EventLine> LeaseTurns::share_event() const {
  if (!queues_) return nullptr;
  if (queues_->private_event()) return queues_->private_event();
  return {core_, &queues_->event()};
}

int64_t LeaseTurns::due_ns() const {
  if (!ended_.empty()) return 0;
  if (!core_) return INT64_MAX;
  // The check shares the sweep's wake-up, unless a test has stretched that.
  return queues_ ? std::min(queues_->due_ns(), check_ns_ + lease::kSweepNs) : check_ns_;
}

}  // namespace casbook::api
