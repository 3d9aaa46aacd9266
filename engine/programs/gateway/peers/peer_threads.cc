#include "gateway/peers/peer_threads.h"

#include <fcntl.h>
#include <sys/file.h>

#include "base/random_word.h"
#include "gateway/peers/etcd.h"
#include "protocol/admission.h"
#include "protocol/credit_sender.h"
#include "protocol/member.h"
#include "protocol/mover.h"
#include "shared/event_log.h"
#include "slots/slot_contents.h"

namespace casbook::gateway {

namespace {

// The general text of payment_window_full advises a resize, which does not help with unplaced IDs.
std::string describe_trouble(const Error& error) {
  if (!error.detail.starts_with(book::kUnplacedIds)) return error.message();
  return std::string(code_name(error.code)) + ": " + error.detail;
}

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
    daemon::log_event(daemon::Severity::warn, event_,
                      {{"group", group_},
                       {"error", is_private ? code_name(code) : describe_trouble(result.error())}});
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
  LeaderBinding(SharedPeerState& peer_state, const PeerAccess& access)
      : peer_state_(peer_state), link_(access, [this](uint32_t group) {
          return core_ ? book::SlotTable(core_->store).hosts(group).hosts : "";
        }) {}

  // `make` returns the role for a session, or nothing.
  template <class Make>
  Result<void> follow(Make make) {
    auto core = peer_state_.with([](PeerState& state) { return state.core; });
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
    if (auto learnt = sharding::learn_ledgers(*session, found->terms); !learnt) return learnt;
  }
  known.known_changes = found->changes;
  if (!found->terms.scales.empty()) known.known_ledgers = found->terms.scales.size();
  return {};
}

struct SoleMover {
  arena::OsFile lock;
  sharding::Mover mover;
};

std::unique_ptr<SoleMover> try_become_mover(sharding::PinnedSession& session, sharding::Link& link,
                                            std::chrono::milliseconds pause) {
  arena::OsFile lock(open(session.core().mapping->path().c_str(), O_RDONLY | O_CLOEXEC));
  if (flock(lock.fd(), LOCK_EX | LOCK_NB) != 0) return nullptr;
  return std::make_unique<SoleMover>(SoleMover{std::move(lock), {session, link, pause}});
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

void PeerThreads::start_missing(const api::Core& core, const PeerAccess& access) {
  const book::SlotTable table(core.store);
  if (!config_.etcd.empty() && !watcher_.joinable())
    watcher_ = std::thread([this] { run_watcher(); });
  if (!table.head().is_member()) return;
  const auto admitted = book::check_admitted(core.store);
  if (std::exchange(was_admitted_, static_cast<bool>(admitted)) && !admitted)
    daemon::log_event(daemon::Severity::warn, "not_admitted",
                      {{"advice", admitted.error().detail}});
  if (!threads_[SharedPeerState::kMover].joinable()) {
    threads_[SharedPeerState::kMover] = std::thread([this, access] { run_mover(access); });
    if (config_.etcd.empty())
      daemon::log_event(daemon::Severity::warn, "etcd_unknown",
                        {{"advice",
                          "set etcd in [gateway], or pass --etcd. Otherwise no slot can move out "
                          "of this group while this host is the leader"}});
  }
  for (uint32_t group = 1; group <= kGroupsMax; ++group)
    if (!threads_[group].joinable() && table.group_word(group, book::kHostsInfo) != 0)
      threads_[group] = std::thread([this, group, access] { run_peer_thread(group, access); });
}

void PeerThreads::run_peer_thread(uint32_t group, const PeerAccess& access) {
  LeaderBinding<sharding::CreditSender> binding(peer_state_, access);
  FailureLogger unreachable("group_unreachable", group), stuck("crossings_wait", group);
  sharding::Describe known;
  PeerThreadClock::time_point poll_at;
  for (auto delay = 0ms; peer_state_.wait_for_work(group, delay);) {
    delay = kWorkPeriod;
    const auto followed =
        binding.follow([&](sharding::PinnedSession& session, sharding::Link& link) {
          known = {};
          return std::make_unique<sharding::CreditSender>(session, link, group);
        });
    if (!followed) stuck.note(followed);
    if (binding.core() && PeerThreadClock::now() >= poll_at &&
        book::check_admitted(binding.core()->store)) {
      unreachable.note(poll_peer_topology(binding, group, known));
      peer_state_.with(
          [&](PeerState& state) { state.leaders[group] = binding.link().endpoint_of(group); });
      poll_at = PeerThreadClock::now() + kPollPeriod;
    }
    const auto paused_until =
        peer_state_.with([](PeerState& state) { return state.crossings_paused_until; });
    if (!binding.role() || PeerThreadClock::now() < paused_until) continue;
    const auto delivered = binding.role()->deliver(wake_loop_);
    stuck.note(delivered);
    if (delivered && *delivered != 0) delay = 0ms;
    if (!delivered && delivered.error().code == Code::slot_moving) delay = 1ms;
  }
}

void PeerThreads::run_mover(const PeerAccess& access) {
  LeaderBinding<SoleMover> binding(peer_state_, access);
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
    if (advanced && *advanced && !binding.role()->mover.completed_move()) {
      delay = backoff == kWorkPeriod ? 0ms : backoff;
      continue;
    }
    stuck.note(advanced);
    peer_state_.with([&](PeerState& state) {
      state.move_trouble = advanced ? "" : describe_trouble(advanced.error());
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
  Etcd etcd(config_.etcd, config_.etcd_key, is_stopping);
  FailureLogger away("etcd_unreachable", 0);
  for (; !is_stopping(); std::this_thread::sleep_for(kPollPeriod)) {
    auto stored = etcd.read();
    away.note(stored);
    if (!stored) continue;
    peer_state_.with([&](PeerState& state) { keep_layout(state, stored->layout); });
    peer_state_.wake(SharedPeerState::kMover);
    (void)etcd.wait_for_change(*stored);  // the next read says what is wrong
  }
}

}  // namespace casbook::gateway
