// A follower that catches up by the log while the cluster writes at full speed.
#include <thread>

#include "speed/deployment.h"
#include "speed/parts.h"
#include "speed/sample.h"

namespace casbook::bench {
namespace {

constexpr auto kLookEvery = std::chrono::milliseconds(100);
constexpr double kWholeSecondsMax = 120;
// The caller has two batches in flight, so a healthy follower can lag by that much too.
constexpr uint64_t kCaughtUpBatches = 2;

// The caller and the benchmark share these. Nothing is ordered by them, so all access is relaxed.
struct CallerLines {
  base::AtomicU64 payments;
  base::AtomicU64 must_stop;
};

// The positions of the leader and the follower at one time.
struct Look {
  int64_t at_ns;
  uint64_t leader_lsn;
  uint64_t follower_lsn;

  uint64_t lag() const { return leader_lsn - std::min(leader_lsn, follower_lsn); }
};

// Reads the leader first, so that the time between the two reads is not taken for lag.
Look look_at(const ServedCluster& cluster, uint32_t leader, uint32_t follower) {
  const uint64_t leader_lsn = cluster.lsn_of(leader);
  return {now_ns(), leader_lsn, cluster.lsn_of(follower)};
}

double seconds_between(const Look& first, const Look& last) {
  return static_cast<double>(last.at_ns - first.at_ns) / 1e9;
}

double rate_between(const Look& first, const Look& last, uint64_t Look::*lsn) {
  const double records = static_cast<double>(last.*lsn) - static_cast<double>(first.*lsn);
  return records / seconds_between(first, last);
}

void sleep_seconds(double seconds) {
  std::this_thread::sleep_for(std::chrono::duration<double>(seconds));
}

pid_t start_caller(const Scale& scale, const Deployment& deployment, CallerLines& lines) {
  const BatchLoad load{.batch = scale.batch};
  const pid_t caller = deployment.start([&] {
    AttachedBook attached = deployment.attach();
    pay_in_batches(attached.book, attached.accounts, load, [&](uint64_t payments, double) {
      lines.payments.store_relaxed(payments);
      return lines.must_stop.load_relaxed() != 0;
    });
  });
  for (int waits = 0; lines.payments.load_relaxed() == 0; ++waits) {
    if (waits * kLookEvery > std::chrono::minutes(1)) throw std::runtime_error("a caller failed");
    std::this_thread::sleep_for(kLookEvery);
  }
  return caller;
}

void take_turn(const Scale& scale, Deployment& deployment) {
  ServedCluster& cluster = deployment.cluster();
  if (!cluster.is_whole_within(kWholeSecondsMax)) throw std::runtime_error("a follower is stuck");
  const uint32_t follower = deployment.leader() % cluster.hosts() + 1;
  const auto look = [&] { return look_at(cluster, deployment.leader(), follower); };
  const double copied_before = cluster.told(follower, "copy_fetched", "last_index");
  const Lines<CallerLines> lines(1);
  const pid_t caller = start_caller(scale, deployment, lines[0]);

  const Look begun = look();
  sleep_seconds(scale.burst_seconds);
  const Look healthy = look();
  cluster.kill_daemon(follower);
  sleep_seconds(scale.absence_seconds);
  const Look restarted = look();
  cluster.start_daemon(follower);
  Look last = restarted;
  bool has_caught_up = false;
  while (!has_caught_up && seconds_between(restarted, last) < scale.catch_up_seconds_max) {
    std::this_thread::sleep_for(kLookEvery);
    last = look();
    has_caught_up = last.lag() <= kCaughtUpBatches * scale.batch;
  }
  lines[0].must_stop.store_relaxed(1);
  Deployment::await(caller);

  if (cluster.told(follower, "copy_fetched", "last_index") != copied_before)
    throw std::runtime_error("the follower fetched a copy instead of the log");
  print_sample("restarted follower",
               {{"healthy_rate", rate_between(begun, healthy, &Look::leader_lsn)},
                {"write_rate", rate_between(restarted, last, &Look::leader_lsn)},
                {"apply_rate", rate_between(restarted, last, &Look::follower_lsn)},
                {"first_lag", static_cast<double>(restarted.lag())},
                {"last_lag", static_cast<double>(last.lag())},
                {"seconds", seconds_between(restarted, last)},
                {"caught_up", has_caught_up ? 1.0 : 0.0}});
}

}  // namespace

void measure_catch_up(const Scale& scale) {
  // With the default limit, a follower that is far behind gets a copy of the book instead.
  Deployment deployment(3, {.accounts = scale.few_accounts,
                            .payments = scale.ids,
                            .mode = "unicast",
                            .lag_hard_bytes = "64GiB"});
  for (uint32_t turn = 0; turn < scale.long_turns; ++turn) take_turn(scale, deployment);
}

}  // namespace casbook::bench
