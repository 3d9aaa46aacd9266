// The part of a SimNode that forwards calls, as daemon/cluster/cluster_node_calls.cc does.
#include "sim/support/sim_node.h"

namespace casbook::test {

namespace {

constexpr int64_t kCallThreadWakeNs = 100 * kSimUs;
constexpr int64_t kSlowCallRunNs = 20 * kSimMs;

Result<std::thread> refuse_waiter_thread(const std::function<void()>& /*body*/) {
  return base::error_of(Code::backpressure, "the simulator has no threads");
}

}  // namespace

// --- callers ---

std::shared_ptr<SimConnection> SimNode::connect() {
  if (!node_) return nullptr;
  return connections_[++last_caller_] = std::make_shared<SimConnection>();
}

void SimNode::notice_callers() {
  if (node_ && !std::exchange(is_callers_scheduled_, true))
    after(some(kCallThreadWakeNs), &SimNode::on_callers);
}

// The daemon may have read a caller's frames just before another thread cut that caller off.
void SimNode::on_callers() {
  is_callers_scheduled_ = false;
  const uint64_t life = life_;
  for (const auto& [caller, connection] : Connections(connections_)) {
    Result<void> done;
    if (!connection->to_daemon.empty() && (!connection->is_closed || random_.one_in(2)))
      done = node_->submit_calls(caller, connection->to_daemon, events_.now());
    if (done && connection->is_closed) {
      connections_.erase(caller);
      done = node_->forget_caller(caller, events_.now());
    }
    settle(done);
    if (life != life_) return;
  }
}

void SimNode::deliver_mail() {
  for (const auto& [caller, output] : node_->take_mail()) {
    const auto found = connections_.find(caller);
    if (found == connections_.end() || found->second->is_closed) continue;
    SimConnection& connection = *found->second;
    connection.to_caller.insert(connection.to_caller.end(), output.frames.begin(),
                                output.frames.end());
    connection.is_closed = output.must_close;
    connection.wake_caller();
    if (output.must_close) notice_callers();
  }
}

void SimNode::end_calls() {
  for (const auto& [caller, connection] : std::exchange(connections_, {}))
    if (!std::exchange(connection->is_closed, true)) connection->wake_caller();
  runner_.reset();
  is_callers_scheduled_ = false;
  is_runner_woken_ = false;
  taken_calls_.clear();
  answers_.clear();
}

// --- runners ---

void SimNode::wake_runner() {
  if (node_->has_calls() && !std::exchange(is_runner_woken_, true))
    after(some(kCallThreadWakeNs), &SimNode::on_take_calls);
}

// A runner does not hold the mutex. So other events, and the runs of other threads, come between
// these three steps.
void SimNode::on_take_calls() {
  is_runner_woken_ = false;
  auto calls = node_->take_calls();
  if (!calls) return;
  const int64_t ns = std::exchange(next_run_delay_ns, 0) +
                     some(random_.one_in(16) ? kSlowCallRunNs : kCallThreadWakeNs);
  taken_calls_.emplace(events_.now() + ns, std::move(*calls));
  after(ns, &SimNode::on_run_calls);
  wake_runner();
}

void SimNode::on_run_calls() {
  base::CallBatch calls = std::move(taken_calls_.extract(taken_calls_.begin()).mapped());
  const uint64_t led_term = is_leading() ? node_->book().led_term() : 0;
  if (runner_ && runner_->term() != led_term) runner_.reset();
  if (calls.term == led_term && !runner_)
    runner_.emplace(book_.core(), led_term, refuse_waiter_thread, nullptr);
  events_.note(who(), "runs calls", calls.link, calls.frames.size());
  base::CallBatch answers{.term = calls.term, .link = calls.link, .has_lost_lead = true};
  if (calls.term == led_term) answers = runner_->run(std::move(calls));
  const int64_t ns = some(random_.one_in(8) ? kSlowCallRunNs : kCallThreadWakeNs);
  answers_.emplace(events_.now() + ns, std::move(answers));
  after(ns, &SimNode::on_calls_run);
}

void SimNode::on_calls_run() {
  auto done =
      node_->finish_calls(std::move(answers_.extract(answers_.begin()).mapped()), events_.now());
  if (done) done = collect_all();
  settle(done);
}

}  // namespace casbook::test
