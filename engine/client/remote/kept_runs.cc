#include "client/remote/kept_runs.h"

namespace casbook::client {

bool KeptRuns::keep(Backend::Submission& sent) {
  if (!is_one_group_.load_relaxed() || !TransferRun::can_keep(sent)) return false;
  const std::lock_guard lock(mutex_);
  if (keeps_none_) return false;
  if (waiting_.empty() || waiting_.back().is_full()) waiting_.emplace_back();
  Run& run = waiting_.back();
  const int64_t due_ns = run.due_ns();
  sent.is_kept = run.try_keep(sent);
  return run.due_ns() < due_ns || run.is_full();  // The first member always makes it due.
}

void KeptRuns::return_kept(bool is_last) {
  const std::lock_guard lock(mutex_);
  keeps_none_ |= is_last;
  for (Run& run : sent_) run.return_kept(*listener_);
  for (; !waiting_.empty(); waiting_.pop_front()) waiting_.front().return_kept(*listener_, {});
}

// Once a member is a request, it may end at any time, and must not get a later stamp afterwards.
bool KeptRuns::has_ended(const Run& run, bool is_sent) {
  const std::lock_guard lock(mutex_);
  if (!is_sent) return run.request_at(0) != nullptr;
  for (size_t i = run.answered_count(); i < run.size(); ++i)
    if (!run.request_at(i) || !run.request_at(i)->is_abandoned()) return false;
  return true;
}

// Removes the run with its last reply.
void KeptRuns::pass_on_replies(Runs::iterator run, RemoteAttempts& attempts) {
  const size_t first = run->answered_count();
  const size_t end = run->replies.size();
  if (first == end) return;
  Runs done;
  std::unique_lock lock(mutex_);
  run->complete(*listener_, end, [&](size_t index) {
    const auto paid = read_answer<Paid>(run->replies[index].value);
    return paid ? std::optional(*paid) : std::nullopt;
  });
  if (end == run->size()) done.splice(done.end(), sent_, run);
  lock.unlock();
  for (size_t i = first; i < end; ++i) {
    const RequestPtr& request = run->request_at(i);
    if (!request) continue;
    request->step.reset();
    attempts.take_reply(request, run->replies[i]);
  }
}

int64_t KeptRuns::send_due(RemoteAttempts& attempts) {
  constexpr ptrdiff_t kPartialRunsMax = 4;
  // A member must not wait for the later ones of its run, which a user's rate may hold up.
  for (auto run = sent_.begin(); run != sent_.end();) pass_on_replies(run++, attempts);
  const auto& facts = attempts.router().facts();
  is_one_group_.store_relaxed(facts && !facts->is_sharded);
  const std::lock_guard lock(mutex_);
  const int64_t now_ns = base::monotonic_ns();
  // A run whose members are requests does not count, because a failed allocation may have lost it.
  auto partial_count = std::ranges::count_if(
      sent_, [](const Run& run) { return !run.is_full() && run.due_ns() != kNever; });
  while (!waiting_.empty()) {
    const auto run = waiting_.begin();
    if (run->size() == 0 || run->due_ns() <= now_ns) {
      run->return_kept(*listener_, {});
      waiting_.pop_front();
      continue;
    }
    if (!run->is_full() && partial_count >= kPartialRunsMax) break;
    run->replies.reserve(run->size());
    const auto take = [run](GatewayReply& reply) { run->replies.push_back(std::move(reply)); };
    attempts.router().send(
        {{.bytes = run->bytes(), .is_change = true, .is_stamped = true, .ends = run->ends()},
         take,
         [this, run](bool is_sent) { return has_ended(*run, is_sent); }});
    partial_count += !run->is_full();
    sent_.splice(sent_.end(), waiting_, run);
  }
  int64_t due_ns = waiting_.empty() ? kNever : waiting_.front().due_ns();
  for (Run& run : sent_) {
    if (run.due_ns() <= now_ns) run.return_kept(*listener_);
    due_ns = std::min(due_ns, run.due_ns());
  }
  return due_ns;
}

}  // namespace casbook::client
