// The threads of a node that forward calls (core/api/forward/README.md).
#include "api/forward/call_runner.h"
#include "daemon/cluster/cluster_node.h"
#include "maintenance/host/threads.h"

namespace casbook::daemon {

namespace {

constexpr std::chrono::milliseconds kCallsIdle{20};

}  // namespace

// --- callers ---

Result<void> ClusterNode::open_caller_socket() {
  const auto path = arena::book_path(config_.create.directory, config_.book);
  if (!path) return path.error();
  const auto submit = [this](uint32_t caller, base::Bytes& frames) {
    const Turn turn(*this);
    if (is_quiet_) return frames.clear();
    const int64_t now_ns = base::monotonic_ns();
    auto done = node_->submit_calls(caller, frames, now_ns);
    if (done) done = collect_beside(now_ns);
    settle(done);
  };
  const auto forget = [this](uint32_t caller) {
    has_lost_caller_.store_relaxed(1);
    const Turn turn(*this);
    if (!is_quiet_) settle(node_->forget_caller(caller, base::monotonic_ns()));
  };
  auto opened = CallerSocket::open(*path, {submit, forget});
  if (!opened) return opened.error();
  callers_ = std::move(*opened);
  return {};
}

void ClusterNode::serve_callers() {
  while (!must_stop()) callers_->serve(kCallsIdle);
}

void ClusterNode::free_dead_holders(const api::Core& core) {
  if (has_lost_caller_.load_relaxed() != 0) {
    has_lost_caller_.store_relaxed(0);
    dead_holders_.hurry();
  }
  dead_holders_.look(core);
}

// --- runner ---

void ClusterNode::finish_calls(base::CallBatch&& answers) {
  const Turn turn(*this);
  if (is_quiet_) return;
  const int64_t now_ns = base::monotonic_ns();
  auto done = node_->finish_calls(std::move(answers), now_ns);
  if (done) done = collect_beside(now_ns);
  settle(done);
}

// A waiter's thread is about to end, so it must not take a turn: the turn could begin a sync.
void ClusterNode::hand_to_runner(base::CallBatch&& answers) {
  {
    const std::lock_guard lock(mutex_);
    waiters_answers_.push_back(std::move(answers));
  }
  runner_bell_.ring();
}

// Calls run without the node's mutex, because one may have to read an old payment ID from disk.
void ClusterNode::run_calls() {
  const auto start_waiter = [](std::function<void()> body) {
    return try_start_thread({"lease-waiter", Haste::answers, std::move(body)});
  };
  std::optional<api::CallRunner> runner;
  while (!must_stop()) {
    std::optional<base::CallBatch> calls;
    std::vector<base::CallBatch> waiters_answers;
    uint64_t led_term = 0;
    std::shared_ptr<ServedArena> served;
    {
      const std::lock_guard lock(mutex_);
      calls = node_->take_calls();
      waiters_answers.swap(waiters_answers_);
      if (node_->standing() == replicate::Standing::leading) led_term = node_->book().led_term();
      served = arena_->served();
      has_runner_ = runner || led_term != 0;
    }
    for (base::CallBatch& answers : waiters_answers) finish_calls(std::move(answers));
    // It holds the file, whose memory the next one may need.
    if (runner && runner->term() != led_term) {
      runner.reset();
      runner_bell_.ring();  // The next round tells the worker.
    }
    if (calls && calls->term == led_term && !runner)
      runner.emplace(served->core(), led_term, start_waiter,
                     std::bind_front(&ClusterNode::hand_to_runner, this));
    served.reset();
    if (!calls)
      runner_bell_.wait_for(kCallsIdle);
    else if (calls->term == led_term)
      finish_calls(runner->run(std::move(*calls)));
    else
      finish_calls({.term = calls->term, .link = calls->link, .has_lost_lead = true});
  }
}

}  // namespace casbook::daemon
