#include "api/lease_turns.h"

namespace casbook::api {

namespace {

// A wait costs up to two units. The rest is for the ends of turns, and for cancelled waits.
constexpr size_t kForwardedWaitsMax = 2000;
static_assert(2 * kForwardedWaitsMax < base::kCallerCostMax);

}  // namespace

LeaseTurns::Route LeaseTurns::find_route(const Core& core) const {
  if (check_leading(core)) return Route::here;
  return base::monotonic_ns() < polls_until_ns_ ? Route::polled : Route::forwarded;
}

uint64_t LeaseTurns::join(const std::shared_ptr<Core>& core, uint32_t session,
                          const lease::WaitOptions& terms) {
  CASBOOK_ASSERT(core && core->attachment);
  const Route route = find_route(*core);
  if (core != core_ || route != route_) {
    reset();
    core_ = core;
    route_ = route;
    check_ns_ = base::monotonic_ns() + lease::kSweepNs;
    queues_ = std::make_unique<lease::WaitQueues>(core->store, core->attachment->ref(), core->lives,
                                                  session, route == Route::here);
  }
  const uint64_t id = ++last_id_;
  if (route == Route::forwarded && deferred_.empty() && count_forwarded() < kForwardedWaitsMax) {
    waits_.emplace(id, OpenWait{terms.name, terms.arrival, caller_.submit_wait(terms, INT64_MAX)});
    return id;
  }
  const lease::Arrival arrival = queues_->join(id, terms);
  waits_.emplace(id, OpenWait{terms.name, arrival, nullptr});
  if (route == Route::forwarded) deferred_.emplace(std::pair(arrival, id), terms);
  return id;
}

lease::Arrival LeaseTurns::leave(uint64_t id) {
  const auto wait = waits_.extract(id);
  if (!wait) return 0;
  if (queues_) queues_->leave(id);
  const auto& [name, arrival, call] = wait.mapped();
  deferred_.erase({arrival, id});
  if (call && !call->is_done())
    caller_.cancel(*call);
  else if (const auto turn = call ? call->answer<lease::Arrival>() : Code::wait_cancelled)
    caller_.submit_end_of_turn(name, *turn);
  return arrival;
}

void LeaseTurns::end_turn(std::string_view name, lease::Arrival arrival) {
  if (!core_ || arrival == 0) return;
  if (route_ == Route::forwarded)
    caller_.submit_end_of_turn(name, arrival);
  else
    queues_->end_turn(name, arrival);
}

bool LeaseTurns::has_earlier(std::string_view name, lease::Arrival arrival) const {
  return queues() && queues_->has_earlier(name, arrival);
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
    const auto& [name, arrival, call] = one.second;
    if (!call || !call->is_done()) return false;
    turns_end_ns_ = base::monotonic_ns() + 2 * lease::kTurnNs;
    const auto turn = call->template answer<lease::Arrival>();
    if (!turn) polls_until_ns_ = base::monotonic_ns() + kPollingNs;
    ended_.push_back({one.first, turn ? *turn : arrival});
    return true;
  });
}

void LeaseTurns::forward_deferred() {
  while (!deferred_.empty() && count_forwarded() < kForwardedWaitsMax) {
    auto first = deferred_.extract(deferred_.begin());
    const auto [arrival, id] = first.key();
    first.mapped().arrival = arrival;
    queues_->leave(id);
    waits_.at(id).call = caller_.submit_wait(first.mapped(), INT64_MAX);
  }
}

std::vector<lease::EndedWait> LeaseTurns::advance() {
  if (core_ && base::monotonic_ns() >= check_ns_) {
    check_ns_ = base::monotonic_ns() + lease::kSweepNs;
    const bool is_idle =
        waits_.empty() && queues_->is_empty() && base::monotonic_ns() >= turns_end_ns_;
    if (is_idle || core_->has_moved() || find_route(*core_) != route_) reset();
  }
  // A host that has come to lead would get turns from its daemon, but end them in its own queues.
  if (core_ && route_ == Route::forwarded && check_leading(*core_)) reset();
  if (!core_) return std::exchange(ended_, {});
  for (const lease::EndedWait& turn : queues_->advance()) {
    route_ == Route::forwarded ? void(leave(turn.id)) : void(waits_.erase(turn.id));
    ended_.push_back(turn);
  }
  if (route_ == Route::forwarded) {
    take_answers();
    forward_deferred();
  }
  return std::exchange(ended_, {});
}

std::shared_ptr<arena::EventLine> LeaseTurns::share_event() const {
  if (!queues()) return nullptr;
  if (queues_->private_event()) return queues_->private_event();
  return {core_, &queues_->event()};
}

int64_t LeaseTurns::due_ns() const {
  if (!ended_.empty()) return 0;
  if (!core_) return INT64_MAX;
  // The check shares the sweep's wake-up, unless a test has stretched that.
  return queues() ? std::min(queues_->due_ns(), check_ns_ + lease::kSweepNs) : check_ns_;
}

}  // namespace casbook::api
