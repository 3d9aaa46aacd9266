#include "gateway/peers/agents.h"

#include <fcntl.h>
#include <sys/file.h>

#include "base/random_word.h"
#include "gateway/peers/etcd.h"
#include "protocol/admission.h"
#include "protocol/courier.h"
#include "protocol/member.h"
#include "protocol/mover.h"
#include "shared/event_log.h"

namespace casbook::gateway {

namespace {

using namespace std::chrono_literals;
using AgentClock = AgentBoard::Clock;
using BoardState = AgentBoard::State;

constexpr auto kAgentPeriod = 20ms, kScoutPeriod = 100ms, kScoutPatience = 500ms;
constexpr auto kMoveBackoffMax = 2000ms;
constexpr auto kNever = AgentClock::time_point::max();

// Tells of a failure that has lasted for a second, and of its end; not of each try.
class Complaint {
 public:
  Complaint(const char* event, uint32_t group) : event_(event), group_(group) {}

  template <class Value>
  void note(const Result<Value>& result) {
    if (result) {
      if (std::exchange(told_, Code{}) != Code{})
        daemon::log_event(daemon::Severity::info, "trouble_over",
                          {{"trouble", event_}, {"group", group_}});
      return void(tell_at_ = kNever);
    }
    const Code code = result.error().code;
    tell_at_ = std::min(tell_at_, AgentClock::now() + 1s);
    if (AgentClock::now() < tell_at_ || std::exchange(told_, code) == code) return;
    // These name a hold or a lease, as no event does.
    const bool is_private = code == Code::payment_conflict || code == Code::lease_held;
    daemon::log_event(
        daemon::Severity::warn, event_,
        {{"group", group_}, {"error", is_private ? code_name(code) : result.error().message()}});
  }

 private:
  const char* const event_;
  const uint32_t group_;
  AgentClock::time_point tell_at_ = kNever;
  Code told_{};
};

// A thread's hold on the file that the gateway has, with a seat and a `Role` while its host leads
// and the book is admitted.
template <class Role>
class Post {
 public:
  Post(AgentBoard& board, const PeerAccess& access)
      : board_(board), link_(access, [this](uint32_t group) {
          return core_ ? book::SlotTable(core_->store).hosts(group).hosts : "";
        }) {}

  // `make` returns the role for a seat, or nothing.
  template <class Make>
  Result<void> follow(Make make) {
    auto core = board_.with([](BoardState& state) { return state.core; });
    const bool leads = core && !core->has_moved() && api::check_leading(*core) &&
                       book::check_admitted(core->store);
    if (core != core_ || !leads) role_.reset(), seat_.reset();
    core_ = std::move(core);
    if (!leads || role_) return {};
    auto seat = cluster::Seat::open(core_);
    if (!seat) return seat.error();
    seat_ = std::move(*seat);
    role_ = make(*seat_, link_);
    if (!role_) seat_.reset();
    return {};
  }

  const api::Core* core() const { return core_.get(); }
  PeerLink& link() { return link_; }
  cluster::Seat* seat() const { return seat_.get(); }
  Role* role() const { return role_.get(); }

 private:
  AgentBoard& board_;
  std::shared_ptr<api::Core> core_;
  PeerLink link_;
  std::unique_ptr<cluster::Seat> seat_;
  std::unique_ptr<Role> role_;
};

// Asks a group who it is. A leader keeps what it learns. `known` is what it need not be told again.
Result<void> scout(Post<cluster::Courier>& post, uint32_t group, cluster::Describe& known) {
  const book::SlotHead head = book::SlotTable(post.core()->store).head();
  const auto found = post.link().ask(*post.core(), group, known, kScoutPatience);
  if (!found) return found.error();
  if (found->cluster != head.cluster || found->group != group)
    return base::bad_argument("its gateways serve another book");
  if (!found->admission.is_admitted)
    return base::error_of(Code::not_admitted, "its gateways serve a restored or replaced book");
  if (cluster::Seat* const seat = post.seat()) {
    if (auto learnt = cluster::learn_admissions(*seat, found->admission.known); !learnt)
      return learnt;
    if (auto learnt = cluster::learn_hosts(*seat, found->groups); !learnt) return learnt;
    if (auto learnt = cluster::learn_owners(*seat, found->runs); !learnt) return learnt;
    if (auto learnt = cluster::learn_ledgers(*seat, found->terms); !learnt) return learnt;
  }
  known.known_changes = found->changes;
  if (!found->terms.scales.empty()) known.known_ledgers = found->terms.scales.size();
  return {};
}

struct SoleMover {
  arena::OsFile lock;
  cluster::Mover mover;
};

std::unique_ptr<SoleMover> try_become_mover(cluster::Seat& seat, cluster::Link& link,
                                            std::chrono::milliseconds pause) {
  arena::OsFile lock(open(seat.core().mapping->path().c_str(), O_RDONLY | O_CLOEXEC));
  if (flock(lock.fd(), LOCK_EX | LOCK_NB) != 0) return nullptr;
  return std::make_unique<SoleMover>(SoleMover{std::move(lock), {seat, link, pause}});
}

Result<bool> advance_moves(cluster::Seat& seat, cluster::Mover& mover, AgentBoard& board) {
  auto [wanted, is_paused] = board.with([](BoardState& state) {
    return std::pair(state.wanted, AgentClock::now() < state.moves_paused_until);
  });
  if (wanted && wanted->cluster != seat.slots().head().cluster) wanted.reset();
  if (wanted)
    if (auto learnt = cluster::learn_hosts(seat, wanted->groups); !learnt) return learnt.error();
  auto advanced = mover.advance(is_paused ? nullptr : wanted.get());
  if (const auto& given = mover.given())
    daemon::log_event(
        daemon::Severity::info, "slots_moved",
        {{"group", given->group}, {"slots", given->slots}, {"pause_us", given->pause.count()}});
  return advanced;
}

// A layout that etcd loses stays known: its groups go on without etcd.
void keep_layout(BoardState& state, const std::optional<cluster::Layout>& layout) {
  if (layout && state.has_read_etcd && !state.wanted) state.founded_at = AgentClock::now();
  if (layout) state.wanted = std::make_shared<const cluster::Layout>(*layout);
  state.has_read_etcd = true;
}

}  // namespace

Agents::~Agents() {
  board_.with([](BoardState& state) { state.is_stopping = true; });
  board_.wake_all();
  for (std::thread& thread : threads_)
    if (thread.joinable()) thread.join();
  if (watcher_.joinable()) watcher_.join();
}

void Agents::staff(const api::Core& core, const PeerAccess& access) {
  const book::SlotTable table(core.store);
  if (!config_.etcd.empty() && !watcher_.joinable())
    watcher_ = std::thread([this] { run_watcher(); });
  if (!table.head().is_member()) return;
  const auto admitted = book::check_admitted(core.store);
  if (std::exchange(was_admitted_, static_cast<bool>(admitted)) && !admitted)
    daemon::log_event(daemon::Severity::warn, "not_admitted",
                      {{"advice", admitted.error().detail}});
  if (!threads_[AgentBoard::kMover].joinable()) {
    threads_[AgentBoard::kMover] = std::thread([this, access] { run_mover(access); });
    if (config_.etcd.empty())
      daemon::log_event(
          daemon::Severity::warn, "etcd_unknown",
          {{"advice", "give --etcd, or no slot leaves this group while this host leads"}});
  }
  for (uint32_t group = 1; group <= kGroupsMax; ++group)
    if (!threads_[group].joinable() && table.group_word(group, book::kHostsInfo) != 0)
      threads_[group] = std::thread([this, group, access] { run_envoy(group, access); });
}

void Agents::run_envoy(uint32_t group, const PeerAccess& access) {
  Post<cluster::Courier> post(board_, access);
  Complaint unreachable("group_unreachable", group), stuck("crossings_wait", group);
  cluster::Describe known;
  AgentClock::time_point scout_at;
  for (auto rest = 0ms; board_.rest(group, rest);) {
    rest = kAgentPeriod;
    const auto followed = post.follow([&](cluster::Seat& seat, cluster::Link& link) {
      known = {};
      return std::make_unique<cluster::Courier>(seat, link, group);
    });
    if (!followed) stuck.note(followed);
    if (post.core() && AgentClock::now() >= scout_at && book::check_admitted(post.core()->store)) {
      unreachable.note(scout(post, group, known));
      board_.with(
          [&](BoardState& state) { state.leaders[group] = post.link().endpoint_of(group); });
      scout_at = AgentClock::now() + kScoutPeriod;
    }
    const auto paused_until =
        board_.with([](BoardState& state) { return state.crossings_paused_until; });
    if (!post.role() || AgentClock::now() < paused_until) continue;
    const auto delivered = post.role()->deliver(wake_loop_);
    stuck.note(delivered);
    if (delivered && *delivered != 0) rest = 0ms;
    if (!delivered && delivered.error().code == Code::slot_moving) rest = 1ms;
  }
}

void Agents::run_mover(const PeerAccess& access) {
  Post<SoleMover> post(board_, access);
  Complaint stuck("move_failed", 0);
  auto backoff = kAgentPeriod;
  for (auto rest = 0ms; board_.rest(AgentBoard::kMover, rest);) {
    const auto followed = post.follow([&](cluster::Seat& seat, cluster::Link& link) {
      return try_become_mover(seat, link, config_.move_pause);
    });
    const Result<bool> advanced = !followed ? followed.error()
                                  : post.role()
                                      ? advance_moves(*post.seat(), post.role()->mover, board_)
                                      : false;
    // Going back after a failure is no success.
    if (advanced && *advanced && !post.role()->mover.given()) {
      rest = backoff == kAgentPeriod ? 0ms : backoff;
      continue;
    }
    stuck.note(advanced);
    board_.with([&](BoardState& state) {
      state.move_trouble = advanced ? "" : advanced.error().message();
    });
    // At random: two groups may be giving slots to each other.
    const std::chrono::milliseconds jitter(base::random_word() % kAgentPeriod.count());
    backoff = advanced ? kAgentPeriod : std::min(2 * backoff + jitter, kMoveBackoffMax);
    rest = advanced && !*advanced ? kScoutPeriod : advanced ? 0ms : kAgentPeriod;
  }
}

void Agents::run_watcher() {
  const auto is_stopping = [this] {
    return board_.with([](BoardState& state) { return state.is_stopping; });
  };
  Etcd etcd(config_.etcd, config_.etcd_key, is_stopping);
  Complaint away("etcd_unreachable", 0);
  for (; !is_stopping(); std::this_thread::sleep_for(kScoutPeriod)) {
    auto stored = etcd.read();
    away.note(stored);
    if (!stored) continue;
    board_.with([&](BoardState& state) { keep_layout(state, stored->layout); });
    board_.wake(AgentBoard::kMover);
    (void)etcd.wait_for_change(*stored);  // the next read says what is wrong
  }
}

}  // namespace casbook::gateway
