#include "gateway/parallel_turn.h"

namespace casbook::gateway {

namespace {

// The memory of clients is checked between phases, so a phase must not read from too many.
constexpr size_t kPhaseConnectionsMax = 64;

void move_counters(Counters& from, Counters& to) {
  to.requests += from.requests;
  to.parallel_requests += from.requests;
  to.errors += from.errors;
  to.requests_shed += from.requests_shed;
  from = {};
}

}  // namespace

Result<void> ParallelTurn::start() {
  const size_t count = service_.config.threads;
  if (count == 1) return {};
  while (threads_.size() < count) threads_.push_back({RequestBuffers(service_.config.request)});
  return pool_.start(count, "payments");
}

size_t ParallelTurn::group_size() const { return threads_.empty() ? 1 : kPhaseConnectionsMax; }

// It goes by index, because an eviction or a wake-up adds a pending connection.
void ParallelTurn::run_requests() {
  auto& [earlier, later] = buffers_.poll_positions;
  const Position now = service_.file() ? service_.file()->last_position() : Position{};
  earlier = std::exchange(later, now);
  const std::vector<Connection*>& pending = buffers_.pending;
  for (size_t next = 0; next < pending.size();) {
    const size_t end = std::min(pending.size(), next + group_size());
    group_.clear();
    for (size_t i = next; i < end; ++i)
      if (pending[i]->try_begin_parallel_slice()) group_.push_back(pending[i]);
    if (!group_.empty()) run_group();
    for (; next < end; ++next) pending[next]->resume();
  }
}

void ParallelTurn::run_group() {
  CASBOOK_ASSERT(!threads_.empty());
  for (size_t i = 0; i < threads_.size(); ++i)
    threads_[i].worker.file = service_.file() ? service_.file()->find_for_thread(i) : nullptr;
  service_.is_in_parallel_phase = true;
  pool_.for_each(group_.size(), [this](size_t item, size_t thread) {
    group_[item]->run_parallel_slice(threads_[thread].buffers, threads_[thread].worker);
  });
  service_.is_in_parallel_phase = false;
  for (ThreadState& thread : threads_) move_counters(thread.worker.counters, service_.counters);
}

void ParallelTurn::send_answers(const Watermarks& watermarks) {
  const std::vector<Connection*>& pending = buffers_.pending;
  for (size_t end = pending.size(); end > 0;) {
    const size_t first = end - std::min(end, group_size());
    group_.clear();
    for (size_t i = end; i-- > first;)
      if (pending[i]->settle(watermarks)) group_.push_back(pending[i]);
    pool_.for_each(group_.size(), [this](size_t item, size_t) { group_[item]->write_answers(); });
    while (end > first) pending[--end]->finish_sending();
  }
}

}  // namespace casbook::gateway
