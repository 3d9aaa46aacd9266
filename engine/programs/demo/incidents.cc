#include "demo/incidents.h"

#include <array>

#include "demo/number_text.h"
#include "demo/settlement.h"

namespace casbook::demo {

namespace {

enum class Kind { kill_worker, kill_daemon, stop_worker };

// The incidents are spread over the run. The first three happen even if the time is over.
constexpr std::array kIncidents{Kind::kill_worker, Kind::kill_daemon, Kind::stop_worker,
                                Kind::kill_worker, Kind::stop_worker};
constexpr uint32_t kIncidentsMin = 3;
constexpr double kFirstAt = 0.1, kEvery = 0.15;
constexpr uint64_t kToPayMin = 2;       // what a stopped worker is to find undone when it wakes up
constexpr int64_t kDeadNs = 300 * kMs;  // before the worker is started again
constexpr int64_t kOutageNsMax = 3 * kSecond;
constexpr int64_t kStoppedNsMin = 1'200 * kMs;
static_assert(kStoppedNsMin > kSilenceNsMax, "else a stop that blocks others would not show");
static_assert(kStoppedNsMin > 2 * kLeaseTtlMs * kMs);
static_assert(2 * kAttemptTimeout.count() * kMs < kSilenceNsMax, "a slow disk must not count");

}  // namespace

uint64_t Incidents::stale_count() const {
  return board(worker_).superseded.load() + board(worker_).missing.load();
}

bool Incidents::is_at_desk(uint32_t worker) const { return board(worker).desk_1.load() != 0; }

// Whether the lease that the stopped worker believes to hold is another's now.
bool Incidents::is_desk_taken() const {
  auto lease = book_.lease(desk_name(desk_));
  return lease && lease->lease.token.value != token_;
}

void Incidents::enter(State state) {
  state_ = state;
  since_ns_ = monotonic_ns();
}

void Incidents::step(double progress) {
  switch (state_) {
    case State::quiet:
      return step_quiet(progress);
    case State::seeking_kill:
      return step_seeking_kill();
    case State::dead:
      return step_dead();
    case State::returning:
      return step_returning();
    case State::seeking_stop:
      return step_seeking_stop();
    case State::stopped:
      return step_stopped();
    case State::awake:
      return step_awake();
    case State::daemon_dead:
      return step_daemon_dead();
    case State::daemon_returning:
      return step_daemon_returning();
  }
}

bool Incidents::may_end() const { return state_ == State::quiet && done_ >= kIncidentsMin; }

void Incidents::step_quiet(double progress) {
  if (done_ == kIncidents.size() || progress < kFirstAt + kEvery * done_) return;
  worker_ = done_ < kIncidentsMin ? 0 : 1;
  const Kind kind = kIncidents[done_];
  ++done_;
  if (kind == Kind::kill_daemon) return kill_daemon();
  enter(kind == Kind::kill_worker ? State::seeking_kill : State::seeking_stop);
}

// The worker runs meanwhile, so what counts is where it was when it died.
void Incidents::step_seeking_kill() {
  if (!is_at_desk(worker_)) return;
  if (!crew_.kill(first_member_ + worker_)) return enter(State::quiet);
  ++counts_.kills;
  counts_.kills_at_desk += is_at_desk(worker_);
  tell(std::string(" was killed (SIGKILL) ") +
       (is_at_desk(worker_) ? "while holding a lease" : "between two leases"));
  enter(State::dead);
}

void Incidents::step_dead() {
  if (monotonic_ns() - since_ns_ < kDeadNs) return;
  board(worker_).desk_1.store(0);
  crew_.respawn(first_member_ + worker_);
  enter(State::returning);
}

void Incidents::step_returning() {
  if (is_at_desk(worker_)) {
    ++counts_.comebacks;
    tell(" was restarted and holds a lease again");
    enter(State::quiet);
  } else if (monotonic_ns() - since_ns_ > kPatienceNs) {
    enter(State::quiet);
  }
}

void Incidents::step_seeking_stop() {
  // Without new orders, the worker may never have payouts to make again.
  if (!setting_.records.has_orders_left() || monotonic_ns() - since_ns_ > kPatienceNs)
    return enter(State::quiet);
  if (!is_at_desk(worker_)) return;
  WorkerBoard& stopped = board(worker_);
  stopped.stops.store(stopped.stops.load() + 1);
  if (!crew_.stop(first_member_ + worker_)) return enter(State::quiet);
  if (!is_at_desk(worker_) || stopped.to_pay.load() < kToPayMin)
    return crew_.resume(first_member_ + worker_);  // between rounds or desks: try again
  desk_ = stopped.desk_1.load() - 1;
  token_ = stopped.token.load();
  before_ = stale_count();
  tell(" was paused (SIGSTOP) while holding lease " + std::to_string(desk_ + 1));
  enter(State::stopped);
}

void Incidents::step_stopped() {
  const int64_t stopped_ns = monotonic_ns() - since_ns_;
  const bool taken = stopped_ns > kStoppedNsMin && is_desk_taken();
  if (!taken && stopped_ns < kPatienceNs) return;
  if (taken) ++counts_.stops;
  crew_.resume(first_member_ + worker_);
  tell(" was resumed after " + std::to_string(stopped_ns / kMs) + " ms; " +
       (taken ? "the other worker has taken its lease" : "its lease was not taken over"));
  enter(State::awake);
}

void Incidents::step_awake() {
  // This is read first, because the worker counts a refusal before it leaves the desk.
  const bool has_left = !is_at_desk(worker_) || board(worker_).token.load() != token_;
  if (stale_count() > before_) {
    ++counts_.disproved;
    tell(" tried to pay with its stale lease and was refused");
    enter(State::quiet);
  } else if (has_left || monotonic_ns() - since_ns_ > kPatienceNs) {
    tell(" had nothing left to pay");
    enter(State::quiet);
  }
}

void Incidents::kill_daemon() {
  daemon_killed_ns_ = monotonic_ns();
  served_.kill_daemon();
  ++counts_.daemon_kills;
  before_ = setting_.records.board().order_service.retries.load();
  tell_("the daemon was killed (SIGKILL); callers retry with the same payment IDs");
  enter(State::daemon_dead);
}

// The outage lasts until the order service has noticed it.
void Incidents::step_daemon_dead() {
  const Board& all = setting_.records.board();
  const int64_t dead_ns = monotonic_ns() - since_ns_;
  const bool is_noticed = all.order_service.retries.load() > before_;
  if (dead_ns < kDeadNs || (!is_noticed && dead_ns < kOutageNsMax)) return;
  before_ = all.orders.load();
  served_.start_daemon();
  enter(State::daemon_returning);
}

void Incidents::step_daemon_returning() {
  if (setting_.records.board().orders.load() > before_) {
    ++counts_.daemon_comebacks;
    counts_.outage_ns = monotonic_ns() - daemon_killed_ns_;
    tell_("the daemon was restarted; payments are acknowledged again after " +
          ns_text(static_cast<uint64_t>(counts_.outage_ns)));
    enter(State::quiet);
  } else if (monotonic_ns() - since_ns_ > kPatienceNs) {
    enter(State::quiet);
  }
}

void Incidents::finish() {
  if (state_ == State::stopped) crew_.resume(first_member_ + worker_);
  if (state_ == State::dead) crew_.respawn(first_member_ + worker_);
  enter(State::quiet);
}

}  // namespace casbook::demo
