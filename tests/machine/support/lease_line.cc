#include "machine/support/lease_line.h"

#include <iostream>

#include <casbook/book.h>

#include "machine/support/simulation.h"

namespace casbook::machine {

namespace {

constexpr size_t kLineWaiters = 8;
constexpr int64_t kHandOverNsMax = 300 * kMillisecond;
constexpr int64_t kPassOverNsMax = 1200 * kMillisecond;

class LeaseLine {
 public:
  LeaseLine(Site& site, Gateways& gateways, LeaseModel& model, LineFault fault)
      : site_(site), gateways_(gateways), model_(model), fault_(fault) {}

  void run() {
    // All simulated processes share one renewal thread. This lease keeps it out of the victim.
    const auto anchor = open(LockerKind::session);
    const HolderPtr anchored = must(anchor->acquire({.lease = "anchor"}), "the anchor");
    Waiter& first = waiters_.back();
    first.locker = open(draw_kind(kLineWaiters));
    const HolderPtr holder = acquire(first);
    for (size_t place = 0; place < kLineWaiters; ++place) join(place);
    strike();
    release(first, *holder);
    take_turn(kLineWaiters);
    require(scheduler().wait([this] { return turns_ == order_.size(); },
                             scheduler().now_ns() + 5 * kSecond),
            "the line of " + lease_ + " has stopped");
    scheduler().wait([this] { return std::ranges::none_of(waiters_, &Waiter::is_running); });
    note("line served in order");
  }

 private:
  struct Waiter {
    std::shared_ptr<Locker> locker;
    Claim claim;
    Process* process = nullptr;

    bool is_running() const { return process && process->is_alive; }
  };

  // A gateway takes the lock for a plain connection even if its program is paused, and may close
  // that connection in a failover.
  LockerKind draw_kind(size_t place) {
    const bool is_plain_unfit = fault_ == LineFault::leader_killed ||
                                (fault_ == LineFault::waiter_paused && is_victim(place));
    const LockerKind end = is_plain_unfit ? LockerKind::plain : LockerKind::count;
    return static_cast<LockerKind>(random_.below(static_cast<uint64_t>(end)));
  }

  std::shared_ptr<Locker> open(LockerKind kind) {
    return must(Locker::open(kind, site_, gateways_), "a waiter cannot open the book");
  }

  bool is_victim(size_t place) const {
    return place == victim_ &&
           (fault_ == LineFault::waiter_paused || fault_ == LineFault::waiter_killed);
  }

  std::shared_ptr<Locker> choose_locker(size_t place) {
    const LockerKind kind = draw_kind(place);
    if (is_victim(place) || place == 0 || !random_.one_in(3)) return open(kind);
    const size_t earlier = random_.below(place);
    return is_victim(earlier) ? open(kind) : waiters_[earlier].locker;
  }

  void join(size_t place) {
    Waiter& waiter = waiters_[place];
    waiter.process = &scheduler().start_process("waiter", [this, &waiter, place] {
      waiter.locker = choose_locker(place);
      take_turn(place);
    });
    await_waiters(place + 1);
    scheduler().sleep(draw_duration_ns(7));
  }

  void await_waiters(size_t count) {
    const int64_t until_ns = scheduler().now_ns() + 15 * kSecond;
    while (must(site_.client().book().lease(lease_), lease_).waiters != count) {
      require(scheduler().now_ns() < until_ns,
              "the leader does not count " + std::to_string(count) + " waiters for " + lease_);
      scheduler().sleep(5 * kMillisecond);
      site_.await_leader();
    }
  }

  // A paused waiter keeps its ticket, so it is the next one after it has been resumed.
  void strike() {
    for (size_t place = 0; place <= kLineWaiters; ++place) {
      if (!is_victim(place)) order_.push_back(place);
      if (fault_ == LineFault::waiter_paused && place == resumer_) order_.push_back(victim_);
    }
    Waiter& victim = waiters_[victim_];
    if (fault_ == LineFault::waiter_paused) {
      note("waiter paused");
      victim.process->paused_until_ns = kNever;
    } else if (fault_ == LineFault::waiter_killed) {
      note("waiter killed");
      scheduler().kill(*victim.process);
      // A dead process runs no destructor.
      static std::vector<std::shared_ptr<Locker>> dead_lockers;
      dead_lockers.push_back(victim.locker);
      // The gateway must see that the connection is closed.
      if (victim.locker->kind() == LockerKind::plain) scheduler().sleep(50 * kMillisecond);
    } else if (fault_ == LineFault::leader_killed) {
      note("leader of a line killed");
      scheduler().kill(*site_.await_leader().daemon().process);
      scheduler().sleep(draw_duration_ns(11));
      site_.await_followers();
      await_waiters(kLineWaiters);
    }
    scheduler().sleep(draw_duration_ns(8));
  }

  HolderPtr acquire(Waiter& waiter) {
    waiter.claim = {.lease = lease_, .wait = std::chrono::minutes(2)};
    model_.add_claim(waiter.claim, *waiter.locker);
    trace(waiter, "asks");
    HolderPtr holder = must(waiter.locker->acquire(waiter.claim), model_.describe(waiter.claim));
    model_.add_holder(waiter.claim, holder);
    trace(waiter, "is granted");
    return holder;
  }

  void trace(const Waiter& waiter, const char* event) const {
    if (is_traced())
      std::cerr << scheduler().now_ns() / kMillisecond << " ms, " << model_.describe(waiter.claim)
                << ' ' << event << '\n';
  }

  void release(const Waiter& waiter, Holder& holder) {
    model_.remove_holder(waiter.claim);
    released_ns_ = scheduler().now_ns();
    trace(waiter, "releases");
    require(holder.release(waiter.claim.timeout),
            model_.describe(waiter.claim) + " is not released");
  }

  void take_turn(size_t place) {
    Waiter& waiter = waiters_[place];
    const HolderPtr holder = acquire(waiter);
    const std::string name = model_.describe(waiter.claim);
    require(turns_ < order_.size(), name + " is served out of turn");
    if (place != order_[turns_] && fault_ != LineFault::leader_killed)
      fail(name + " has overtaken " + model_.describe(waiters_[order_[turns_]].claim));
    const int64_t delay_ns = scheduler().now_ns() - released_ns_;
    const bool follows_victim = place > 0 && is_victim(place - 1);
    require(delay_ns <= (follows_victim ? kPassOverNsMax : kHandOverNsMax),
            name + " is served " + std::to_string(delay_ns / kMillisecond) + " ms after a release");
    ++turns_;
    if (fault_ == LineFault::waiter_paused && place == resumer_) {
      waiters_[victim_].process->paused_until_ns = 0;
      scheduler().sleep(300 * kMillisecond);
    }
    scheduler().sleep(draw_duration_ns(5));
    release(waiter, *holder);
  }

  Site& site_;
  Gateways& gateways_;
  LeaseModel& model_;
  const LineFault fault_;
  test::Random& random_ = scheduler().random();
  const std::string lease_ = "line-" + std::to_string(scheduler().now_ns() / kMillisecond);
  const size_t victim_ = random_.below(kLineWaiters - 3);
  const size_t resumer_ = victim_ + 1 + random_.below(2);  // resumes the victim during its own turn
  std::array<Waiter, kLineWaiters + 1> waiters_;           // The last one is the first holder.
  std::vector<size_t> order_;                              // of the places, as they must be served
  size_t turns_ = 0;
  int64_t released_ns_ = 0;
};

}  // namespace

void check_lease_line(Site& site, Gateways& gateways, LeaseModel& model, LineFault fault) {
  site.await_leader();
  LeaseLine(site, gateways, model, fault).run();
}

}  // namespace casbook::machine
