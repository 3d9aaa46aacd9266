#include "locks/scene.h"

#include <atomic>
#include <span>
#include <thread>

#include "base/assert.h"
#include "spread.h"
#include "workload/process.h"

namespace casbook::locks {
namespace {

using workload::Child;
using workload::monotonic_ns;
using workload::sleep_us;

constexpr uint32_t kTurnsMax = 1024;
constexpr uint32_t kContendersMax = 64;

struct Turn {
  std::atomic<int64_t> granted_ns, releasing_ns, released_ns;
};

struct Board {
  std::atomic<uint32_t> connected, called, asking, inside, grants, may_release, has_failed;
  std::atomic<bool> is_measuring;
  std::atomic<double> pair_us;
  std::atomic<uint64_t> handovers, longest_wait;
  std::atomic<uint32_t> last_holder;
  std::atomic<uint64_t> asked_at[kContendersMax];  // in hand-overs
  Turn turns[kTurnsMax];
};

class Scene {
 public:
  explicit Scene(const Service& service)
      : service_(service), name_("l" + std::to_string(monotonic_ns() / 1000 % 10'000'000'000)) {}

  Board& board() const { return *board_; }
  std::unique_ptr<Lock> connect(int64_t ttl_ms) const {
    return service_.connect({service_.address, name_, ttl_ms});
  }
  // Sleeps long between its looks: the callers need the processors.
  bool await(const std::function<bool()>& condition) const {
    for (int64_t ms = 0; ms < kPatienceMs && !board_->has_failed && !condition(); ms += 5)
      sleep_us(5000);
    if (!condition()) board_->has_failed = 1;
    return !board_->has_failed;
  }
  // Connects callers, which ask once call() has got to their numbers.
  Child start(uint32_t first, uint32_t count, int64_t ttl_ms) const {
    const uint32_t connected = board_->connected + count;
    Child callers([&] {
      for (uint32_t i = first; i < first + count; ++i)
        std::thread([this, i, ttl_ms] { take_turns(*connect(ttl_ms), i); }).detach();
      workload::sleep_forever();
    });
    await([&] { return board_->connected == connected; });
    return callers;
  }
  void call(uint32_t count) const {
    board_->called = count;
    await([&] { return board_->asking >= count && board_->grants > 0; });
    sleep_us(20'000 + 200 * count);  // until the service has them in line
  }

 private:
  void take_turns(Lock& lock, uint32_t number) const {
    Board& board = *board_;
    for (++board.connected; board.called <= number;) sleep_us(50'000);
    for (++board.asking;;) {
      if (!lock.lock()) break;
      const int64_t granted = monotonic_ns();
      if (++board.inside != 1) break;
      const uint32_t index = board.grants;
      if (index == kTurnsMax) workload::sleep_forever();
      Turn& turn = board.turns[index];
      turn.granted_ns = granted;
      ++board.grants;
      do sleep_us(1000);
      while (!board.may_release);
      --board.inside;
      turn.releasing_ns = monotonic_ns();
      if (!lock.unlock()) break;
      turn.released_ns = monotonic_ns();
      while (board.grants == index + 1) sleep_us(200);
    }
    board.has_failed = 1;
    workload::sleep_forever();
  }

  const Service& service_;
  const std::string name_;
  workload::Shared<Board> board_;
};

// Returns only after a failure.
void contend(Lock& lock, Board& board, uint32_t number) {
  for (++board.connected; board.called == 0;) sleep_us(5000);
  for (;;) {
    const uint64_t asked = board.handovers;
    board.asked_at[number] = asked;
    if (!lock.lock() || ++board.inside != 1) return;
    if (board.is_measuring)
      board.longest_wait = std::max<uint64_t>(board.longest_wait, board.handovers - asked);
    if (board.last_holder.exchange(number) != number) ++board.handovers;
    --board.inside;
    if (!lock.unlock()) return;
  }
}

}  // namespace

std::optional<double> time_pair(const Service& service, double seconds) {
  const Scene scene(service);
  Child caller([&] {
    const auto lock = scene.connect(kPatienceMs);
    // The shorter rounds warm up.
    double took = 0;
    for (uint32_t pairs = 1; took < seconds; pairs *= 2) {
      const int64_t began = monotonic_ns();
      for (uint32_t i = 0; i < pairs; ++i)
        if (!lock->lock() || !lock->unlock()) _exit(1);
      took = static_cast<double>(monotonic_ns() - began) / 1e9;
      scene.board().pair_us = took * 1e6 / pairs;
    }
  });
  if (!scene.await([&] { return caller.has_ended(); }) || !caller.succeeded()) return {};
  return scene.board().pair_us;
}

std::optional<Handover> time_line(const Service& service, uint32_t waiters, uint32_t turns) {
  const Scene scene(service);
  Board& board = scene.board();
  const Child callers = scene.start(0, waiters + 1, kPatienceMs);
  scene.call(waiters + 1);
  board.may_release = 1;
  if (!scene.await([&] { return board.grants > turns + 1; })) return {};
  std::vector<double> releases, grants;
  for (uint32_t i = 0; i < turns; ++i) {
    const Turn& turn = board.turns[i];
    if (turn.released_ns != 0)
      releases.push_back(static_cast<double>(turn.released_ns - turn.releasing_ns) / 1e3);
    grants.push_back(static_cast<double>(board.turns[i + 1].granted_ns - turn.releasing_ns) / 1e3);
  }
  return Handover{bench::median(releases), bench::median(grants)};
}

std::optional<Contention> time_contention(const Service& service, uint32_t processes,
                                          double seconds) {
  CASBOOK_ASSERT(processes <= kContendersMax);
  const Scene scene(service);
  Board& board = scene.board();
  std::vector<Child> callers;
  callers.reserve(processes);
  for (uint32_t i = 0; i < processes; ++i)
    callers.emplace_back([&] {
      contend(*scene.connect(kPatienceMs), board, i);
      board.has_failed = 1;
    });
  if (!scene.await([&] { return board.connected == processes; })) return {};
  board.called = processes;
  const auto span_us = static_cast<int64_t>(seconds * 1e6);
  sleep_us(span_us / 2);
  if (!scene.await([&] { return board.handovers > processes; })) return {};
  board.is_measuring = true;
  const uint64_t before = board.handovers;
  const int64_t began = monotonic_ns();
  sleep_us(span_us);
  const uint64_t after = board.handovers;
  const int64_t took_ns = monotonic_ns() - began;
  if (board.has_failed) return {};
  uint64_t longest_wait = board.longest_wait;
  for (const auto& asked : std::span(board.asked_at, processes))  // A starving caller still waits.
    longest_wait = std::max(longest_wait, after - std::min<uint64_t>(asked, after));
  return Contention{static_cast<double>(after - before) * 1e9 / static_cast<double>(took_ns),
                    longest_wait};
}

std::optional<double> time_death(const Service& service, uint32_t waiters, uint32_t dead) {
  const Scene scene(service);
  Board& board = scene.board();
  const Child living = scene.start(dead + 1, waiters - dead, kPatienceMs);
  const Child victims = scene.start(0, dead + 1, service.victim_ttl_ms);
  scene.call(dead + 1);
  scene.call(waiters + 1);
  board.inside = 0;
  const int64_t killed = monotonic_ns();
  victims.signal(SIGKILL);
  if (!scene.await([&] { return board.grants > 1; })) return {};
  sleep_us(50'000);  // for a second grant, which would be one too many
  if (board.has_failed) return {};
  return static_cast<double>(board.turns[1].granted_ns - killed) / 1e6;
}

}  // namespace casbook::locks
