#include "gateway/peers/peer_threads.h"

#include <fcntl.h>
#include <sys/file.h>

#include "base/random_word.h"
#include "gateway/peers/etcd.h"
#include "gateway/peers/history_answers.h"
#include "protocol/admission.h"
#include "protocol/credit_sender.h"
#include "protocol/group_server.h"
#include "protocol/mover.h"
#include "slots/slot_contents.h"
#include "support/event_log.h"

namespace casbook::gateway {

namespace {

using namespace std::chrono_literals;
using PeerThreadClock = SharedPeerState::Clock;
using PeerState = SharedPeerState::State;

constexpr auto kWorkPeriod = 20ms, kPollPeriod = 100ms, kPollTimeout = 500ms;
constexpr auto kMoveBackoffMax = 2000ms;
constexpr auto kNever = PeerThreadClock::time_point::max();

// Tells of a failure that has lasted for a second, and of its end; not of each try.
class FailureLogger {
 public:
  FailureLogger(const char* event, uint32_t group) : event_(event), group_(group) {}

  bool is_failing() const { return tell_at_ != kNever; }
  bool has_lasted() const { return told_ != Code{}; }

  template <class Value>
  void note(const Result<Value>& result) {
    if (result) {
      if (std::exchange(told_, Code{}) != Code{})
        daemon::log_event(daemon::Severity::info, "trouble_over",
                          {{"trouble", event_}, {"group", group_}});
      return void(tell_at_ = kNever);
    }
    const Code code = result.error().code;
    tell_at_ = std::min(tell_at_, PeerThreadClock::now() + 1s);
    if (PeerThreadClock::now() < tell_at_ || std::exchange(told_, code) == code) return;
    // These name a hold or a lease, as no event does.
    const bool is_private = code == Code::payment_conflict || code == Code::lease_held;
    daemon::log_event(
        daemon::Severity::warn, event_,
        {{"group", group_}, {"error", is_private ? code_name(code) : result.error().message()}});
  }

 private:
  const char* const event_;
  const uint32_t group_;
  PeerThreadClock::time_point tell_at_ = kNever;
  Code told_{};
};

// Binds a thread to the gateway's current file. It has a session and a `Role` while its host leads
// and the book is admitted.
template <class Role>
class LeaderBinding {
 public:
  explicit LeaderBinding(SharedPeerState& peer_state)
      : peer_state_(peer_state), link_({}, [this](uint32_t group) {
          return core_ ? book::SlotTable(core_->store).hosts(group).hosts : "";
        }) {}

  // `make` returns the role for a session, or nothing.
  template <class Make>
  Result<void> follow(Make make) {
    auto core = peer_state_.with([this](PeerState& state) {
      if (std::exchange(access_number_, state.access_number) != state.access_number)
        link_.renew(state.access);
      return state.core;
    });
    const bool leads = core && !core->has_moved() && api::check_leading(*core) &&
                       book::check_admitted(core->store);
    if (core != core_ || !leads) role_.reset(), session_.reset();
    core_ = std::move(core);
    if (!leads || role_) return {};
    auto session = sharding::PinnedSession::open(core_);
    if (!session) return session.error();
    session_ = std::move(*session);
    role_ = make(*session_, link_);
    if (!role_) session_.reset();
    return {};
  }

  const api::Core* core() const { return core_.get(); }
  PeerLink& link() { return link_; }
  sharding::PinnedSession* session() const { return session_.get(); }
  Role* role() const { return role_.get(); }

 private:
  SharedPeerState& peer_state_;
  std::shared_ptr<api::Core> core_;
  PeerLink link_;
  uint64_t access_number_ = 0;
  std::unique_ptr<sharding::PinnedSession> session_;
  std::unique_ptr<Role> role_;
};

// Asks a group who it is. A leader keeps what it learns. `known` is what it need not be told again.
Result<void> poll_peer_topology(LeaderBinding<sharding::CreditSender>& binding, uint32_t group,
                                sharding::Describe& known) {
  const book::SlotHead head = book::SlotTable(binding.core()->store).head();
  const auto found = binding.link().ask(*binding.core(), group, known, kPollTimeout);
  if (!found) return found.error();
  if (found->cluster != head.cluster || found->group != group)
    return base::bad_argument("the gateways listed for this group serve a different book");
  if (!found->admission.is_admitted)
    return base::error_of(Code::not_admitted,
                          "the gateways listed for this group serve a restored or replaced book");
  if (sharding::PinnedSession* const session = binding.session()) {
    if (auto learnt = sharding::learn_admissions(*session, found->admission.known); !learnt)
      return learnt;
    if (auto learnt = sharding::learn_hosts(*session, found->groups); !learnt) return learnt;
    if (auto learnt = sharding::learn_owners(*session, found->runs); !learnt) return learnt;
    const Result<bool> has_all = sharding::learn_ledgers(*session, found->terms);
    if (!has_all) return has_all.error();
    if (!*has_all) return {};  // The next poll asks for them again.
  }
  known.known_changes = found->changes;
  if (!found->terms.scales.empty()) known.known_ledgers = found->terms.scales.size();
  return {};
}

// The work of the thread that deals with one group.
class CreditWorker {
 public:
  CreditWorker(SharedPeerState& peer_state, uint32_t group, const std::function<void()>& wake_loop)
      : peer_state_(peer_state), group_(group), wake_loop_(wake_loop) {}

  // Returns how long the thread may sleep.
  std::chrono::milliseconds work() {
    const auto followed =
        binding_.follow([this](sharding::PinnedSession& session, sharding::Link& link) {
          known_ = {};
          return std::make_unique<sharding::CreditSender>(session, link, group_);
        });
    if (!followed) stuck_.note(followed);
    if (binding_.core() && PeerThreadClock::now() >= poll_at_) poll();
    const bool is_paused = publish_backlog();
    if (!binding_.role() || is_paused || is_removed_) return kWorkPeriod;
    // A delivery to a silent group would delay the polls that declare it down, and waiting payments
    // would meanwhile fail with book_full. The own group is never down.
    const bool is_silent =
        unreachable_.is_failing() && group_ != binding_.session()->slots().head().group;
    const auto delivered =
        is_silent ? group_unavailable(group_) : binding_.role()->deliver(wake_loop_);
    if (has_backlog_ || delivered) stuck_.note(delivered);
    if (delivered) return *delivered != 0 ? 0ms : kWorkPeriod;
    return delivered.error().code == Code::slot_moving ? 1ms : kWorkPeriod;
  }

 private:
  void poll() {
    const commit::Store& store = binding_.core()->store;
    const book::SlotTable table(store);
    is_removed_ = table.hosts(group_).hosts.empty();
    const bool may_ask = !is_removed_ && book::check_admitted(store);
    unreachable_.note(may_ask ? poll_peer_topology(binding_, group_, known_) : Result<void>());
    peer_state_.set_down(group_, unreachable_.has_lasted() && group_ != table.head().group);
    peer_state_.with([this](PeerState& state) {
      state.leaders[group_] = is_removed_ ? std::nullopt : binding_.link().endpoint_of(group_);
    });
    poll_at_ = PeerThreadClock::now() + kPollPeriod;
  }

  // Returns whether crossings are paused.
  bool publish_backlog() {
    const uint64_t begun = peer_state_.with(
        [this](PeerState& state) { return state.destinations[group_].begun_cells; });
    const auto backlog =
        binding_.role() ? binding_.role()->collect() : sharding::CreditSender::Backlog{};
    has_backlog_ = backlog.crossings != 0;
    return peer_state_.with([&](PeerState& state) {
      SharedPeerState::Destination& destination = state.destinations[group_];
      destination = {backlog, destination.begun_cells - begun};
      return PeerThreadClock::now() < state.crossings_paused_until;
    });
  }

  SharedPeerState& peer_state_;
  const uint32_t group_;
  const std::function<void()>& wake_loop_;
  LeaderBinding<sharding::CreditSender> binding_{peer_state_};
  FailureLogger unreachable_{"group_unreachable", group_}, stuck_{"crossings_wait", group_};
  sharding::Describe known_;
  PeerThreadClock::time_point poll_at_;
  bool is_removed_ = false, has_backlog_ = false;
};

struct SoleMover {
  arena::OsFile lock;
  sharding::Mover mover;
};

std::unique_ptr<SoleMover> try_become_mover(sharding::PinnedSession& session, sharding::Link& link,
                                            std::chrono::milliseconds pause) {
  arena::OsFile lock(open(session.core().mapping->path().c_str(), O_RDONLY | O_CLOEXEC));
  if (flock(lock.fd(), LOCK_EX | LOCK_NB) != 0) return nullptr;
  return std::make_unique<SoleMover>(
      SoleMover{std::move(lock), {session, link, pause, records_in_history(session.share_core())}});
}

Result<bool> advance_moves(sharding::PinnedSession& session, sharding::Mover& mover,
                           SharedPeerState& peer_state) {
  auto [wanted, is_paused] = peer_state.with([](PeerState& state) {
    return std::pair(state.wanted, PeerThreadClock::now() < state.moves_paused_until);
  });
  if (wanted && wanted->cluster != session.slots().head().cluster) wanted.reset();
  if (wanted)
    if (auto learnt = sharding::learn_hosts(session, wanted->groups); !learnt)
      return learnt.error();
  peer_state.with([count = wanted ? mover.count_leaving(*wanted) : 0](PeerState& state) {
    state.slots_to_move = count;
  });
  auto advanced = mover.advance(is_paused ? nullptr : wanted.get());
  if (const auto& given = mover.completed_move())
    daemon::log_event(
        daemon::Severity::info, "slots_moved",
        {{"group", given->group}, {"slots", given->slots}, {"pause_us", given->pause.count()}});
  return advanced;
}

// A layout that etcd loses stays known: its groups go on without etcd.
void keep_layout(PeerState& state, const std::optional<sharding::Layout>& layout) {
  if (layout && state.has_read_etcd && !state.wanted) state.founded_at = PeerThreadClock::now();
  if (layout) state.wanted = std::make_shared<const sharding::Layout>(*layout);
  state.has_read_etcd = true;
}

}  // namespace

PeerThreads::~PeerThreads() {
  peer_state_.with([](PeerState& state) { state.is_stopping = true; });
  peer_state_.wake_all();
  for (std::thread& thread : threads_)
    if (thread.joinable()) thread.join();
  if (watcher_.joinable()) watcher_.join();
}

void PeerThreads::start_missing(const api::Core& core) {
  const book::SlotTable table(core.store);
  if (!config_.etcd.empty() && !watcher_.joinable())
    watcher_ = std::thread([this] { run_watcher(); });
  if (!table.head().is_member()) return;
  const auto admitted = book::check_admitted(core.store);
  if (std::exchange(was_admitted_, static_cast<bool>(admitted)) && !admitted)
    daemon::log_event(daemon::Severity::warn, "not_admitted",
                      {{"advice", admitted.error().detail}});
  if (!threads_[SharedPeerState::kMover].joinable()) {
    threads_[SharedPeerState::kMover] = std::thread([this] { run_mover(); });
    if (config_.etcd.empty())
      daemon::log_event(daemon::Severity::warn, "etcd_unknown",
                        {{"advice",
                          "set etcd in [gateway], or pass --etcd. Otherwise no slot can move out "
                          "of this group while this host is the leader"}});
  }
  uint32_t groups = 0;
  for (uint32_t group = 1; group <= kGroupsMax; ++group) {
    if (table.hosts(group).hosts.empty()) continue;
    ++groups;
    if (!threads_[group].joinable())
      threads_[group] = std::thread([this, group] { run_peer_thread(group); });
  }
  peer_state_.with([&](PeerState& state) { state.other_groups = std::max(groups, 1u) - 1; });
}

void PeerThreads::run_peer_thread(uint32_t group) {
  CreditWorker credit_worker(peer_state_, group, wake_loop_);
  for (auto delay = 0ms; peer_state_.wait_for_work(group, delay);) delay = credit_worker.work();
}

void PeerThreads::run_mover() {
  LeaderBinding<SoleMover> binding(peer_state_);
  FailureLogger stuck("move_failed", 0);
  auto backoff = kWorkPeriod;
  for (auto delay = 0ms; peer_state_.wait_for_work(SharedPeerState::kMover, delay);) {
    const auto followed =
        binding.follow([&](sharding::PinnedSession& session, sharding::Link& link) {
          return try_become_mover(session, link, config_.move_pause);
        });
    const Result<bool> advanced =
        !followed        ? followed.error()
        : binding.role() ? advance_moves(*binding.session(), binding.role()->mover, peer_state_)
                         : false;
    // Going back after a failure is no success.
    if (advanced && *advanced && !binding.role()->mover.has_gained()) {
      delay = backoff == kWorkPeriod ? 0ms : backoff;
      continue;
    }
    stuck.note(advanced);
    peer_state_.with([&](PeerState& state) {
      if (!binding.role()) state.slots_to_move = 0;
      state.move_trouble = advanced ? "" : advanced.error().message();
    });
    // At random: two groups may be giving slots to each other.
    const std::chrono::milliseconds jitter(base::random_word() % kWorkPeriod.count());
    backoff = advanced ? kWorkPeriod : std::min(2 * backoff + jitter, kMoveBackoffMax);
    delay = advanced && !*advanced ? kPollPeriod : advanced ? 0ms : kWorkPeriod;
  }
}

void PeerThreads::run_watcher() {
  const auto is_stopping = [this] {
    return peer_state_.with([](PeerState& state) { return state.is_stopping; });
  };
  Etcd etcd(config_, is_stopping);
  FailureLogger away("etcd_unreachable", 0);
  for (; !is_stopping(); std::this_thread::sleep_for(kPollPeriod)) {
    auto stored = etcd.read();
    away.note(stored);
    // etcd takes a tenth of a second of its processor to check a password.
    if (!stored && stored.error().code == Code::no_permission) std::this_thread::sleep_for(1s);
    if (!stored) continue;
    peer_state_.with([&](PeerState& state) { keep_layout(state, stored->layout); });
    peer_state_.wake(SharedPeerState::kMover);
    (void)etcd.wait_for_change(*stored);  // the next read says what is wrong
  }
}

}  // namespace casbook::gateway
