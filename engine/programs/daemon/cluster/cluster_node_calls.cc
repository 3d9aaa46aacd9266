// The threads of a node that forward calls (core/api/forward/README.md).
#include "daemon/cluster/cluster_node.h"
#include "maintenance/host/threads.h"
#include "service/execute/transfers.h"

namespace casbook::daemon {

namespace {

constexpr std::chrono::milliseconds kCallsIdle{20};
constexpr std::chrono::milliseconds kFurtherRunnersIdle{10'000};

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

// --- runners ---

struct ClusterNode::RunnerRound {
  std::optional<base::CallBatch> batch;  // first the calls, and then their answers
  std::shared_ptr<api::CallRunner> runner;
  std::shared_ptr<api::CallRunner> ended_runner;
  bool is_user = false;  // It counts in runner_users_.
};

// A waiter's thread is about to end, so it must not take a turn: the turn could begin a sync.
void ClusterNode::hand_to_runner(base::CallBatch&& answers) {
  {
    const std::lock_guard lock(mutex_);
    waiters_answers_.push_back(std::move(answers));
  }
  runner_bell_.ring();
}

void ClusterNode::end_runner_round(RunnerRound& round) {
  runner_users_ -= std::exchange(round.is_user, false);
  std::optional<base::CallBatch> answers = std::exchange(round.batch, std::nullopt);
  std::vector<base::CallBatch> late_answers = std::exchange(waiters_answers_, {});
  if (is_quiet_ || (!answers && late_answers.empty())) return;
  const int64_t now_ns = base::monotonic_ns();
  auto done = answers ? node_->finish_calls(std::move(*answers), now_ns) : Result<void>();
  for (base::CallBatch& late : late_answers)
    if (done) done = node_->answer_calls_late(std::move(late), now_ns);
  if (done) done = collect_beside(now_ns);
  settle(done);
}

void ClusterNode::begin_runner_round(RunnerRound& round) {
  const auto start_waiter = [](std::function<void()> body) {
    return try_start_thread({"lease-waiter", Haste::answers, std::move(body)});
  };
  const bool leads = node_->standing() == replicate::Standing::leading;
  const uint64_t led_term = leads ? node_->book().led_term() : 0;
  // It holds the file, whose memory the next one may need.
  if (runner_ && runner_->term() != led_term) round.ended_runner = std::move(runner_);
  round.batch = node_->take_calls();
  if (round.batch && round.batch->term == led_term) {
    if (!runner_)
      runner_ =
          std::make_shared<api::CallRunner>(arena_->served()->core(), led_term, start_waiter,
                                            std::bind_front(&ClusterNode::hand_to_runner, this),
                                            service::make_batch_executor(arena_->served()->core()));
    round.runner = runner_;
  }
  round.is_user = round.runner || round.ended_runner;
  runner_users_ += round.is_user;
}

// Calls run without the node's mutex, because one may have to read an old payment ID from disk. A
// CallRunner is destroyed without it too, because it joins threads that take it. The first thread
// wakes often, so that it notices the end of a term.
void ClusterNode::run_calls(bool is_first) {
  RunnerRound round;
  while (!must_stop()) {
    {
      const Turn turn(*this);
      end_runner_round(round);
      begin_runner_round(round);
    }
    round.ended_runner.reset();
    if (const auto runner = std::move(round.runner))
      round.batch = runner->run(std::move(*round.batch));
    else if (round.batch)
      round.batch = base::CallBatch{
          .term = round.batch->term, .link = round.batch->link, .has_lost_lead = true};
    else if (!round.is_user)
      runner_bell_.wait_for(is_first ? kCallsIdle : kFurtherRunnersIdle);
  }
  runner_bell_.ring();  // for the next thread
  const std::lock_guard lock(mutex_);
  ++runner_users_;
  round.ended_runner = std::move(runner_);  // The lock ends before the round.
}

}  // namespace casbook::daemon
