// A simulated host that finds damage on its disk. The daemon's JournalRepair makes every decision,
// and this file replaces its connections. A round takes no virtual time, but the power and
// the disks can fail inside it.
#include "base/assert.h"
#include "base/error.h"
#include "journal/checkpoint.h"
#include "journal/tail_cut.h"
#include "sim/support/sim_node.h"

namespace casbook::test {

namespace {

constexpr int64_t kRepairRoundNs = 20 * kSimMs;
constexpr int64_t kRepairPauseNs = 250 * kSimMs;

Error failed_disk() { return base::error_of(Code::io_error, "the disk has failed"); }

}  // namespace

bool SimNode::is_expected_damage(const Error& error) const {
  return may_be_damaged && journal::is_damage(error.code);
}

void SimNode::begin_repair(const Error& cause) {
  CASBOOK_ASSERT(!node_);
  if (options_.bug == SimBug::damage_cut_off && cut_off_damage()) return start_later();
  const auto state = journal::read_state(storage_);
  if (!state) return abandon_repair(state.error());
  const auto book = book_.plan();
  if (!book) return abandon_repair(book.error());
  auto begun = daemon::JournalRepair::begin(storage_, *state, *book);
  if (!begun) return abandon_repair(begun.error());
  if (!*begun) return abandon_repair(storage_.fault_has_struck() ? failed_disk() : cause);
  events_.note(who(), "begins a repair");
  repair_ = std::move(*begun);
  repair_after(some(kRepairRoundNs));
}

// The seeded bug. It cuts only after the checkpoint, where the host cannot notice the loss.
// Returns false if it has not cut.
bool SimNode::cut_off_damage() {
  const auto cut = journal::find_tail_cut(storage_, state_.journal_id);
  const auto checkpoints = journal::list_checkpoints(storage_);
  if (!cut || cut->damage.empty() || cut->is_all || !checkpoints) return false;
  for (const std::string& name : *checkpoints)
    if (cut->last_good < *journal::checkpoint_position(name)) return false;
  return static_cast<bool>(journal::cut_tail(storage_, *cut));
}

void SimNode::repair_after(int64_t ns) {
  events_.after(ns, [this, life = life_] {
    if (life == life_ && repair_) on_repair();
  });
}

void SimNode::on_repair() {
  enter();
  daemon::RepairPeers peers{.hosts = {}, .must_stop = [] { return false; }};
  for (uint64_t id = 1; peers_(id) != nullptr; ++id)
    if (id != options_.id) peers.hosts.push_back(address_repair_peer(*peers_(id)));
  const uint64_t replaced_before = repairs_.replaced;
  const auto refusals = repair_->run_round(peers);
  if (!storage_.has_power()) return abandon_repair(failed_disk());
  if (!refusals) return abandon_repair(refusals.error());
  if (*refusals) {
    ++repairs_.waits;
    events_.note(who(), "waits for a repair");
    events_.say(who(), [&] { return repair_->damage().detail + "; " + (*refusals)->detail; });
    return repair_after(kRepairPauseNs);
  }
  if (repair_->has_cut_tail())
    ++repairs_.cut;
  else if (repairs_.replaced == replaced_before)
    ++repairs_.mended;
  events_.note(who(), "has repaired", repairs_.mended, repairs_.replaced);
  if (!repair_->is_done()) return repair_after(some(kRepairRoundNs));
  repair_.reset();
  start();
}

// The daemon exits, which only a failing disk excuses.
void SimNode::abandon_repair(const Error& error) {
  events_.note(who(), "gives up a repair", static_cast<uint64_t>(error.code));
  if (error.code != Code::io_error && error.code != Code::no_space)
    truth_.fail("node " + std::to_string(options_.id) + " is not repaired: " + error.message());
  repair_.reset();
  if (!storage_.has_power()) lose_power();
  start_later();
}

daemon::RepairPeer SimNode::address_repair_peer(SimNode& other) {
  daemon::RepairPeer peer;
  peer.id = other.id();
  peer.fetch = [this, &other](const daemon::RepairRequest& request,
                              const history::MessageSink& sink) {
    const auto connected = connect_to(other);
    const daemon::RepairSource source{other.storage_, other.log_ ? other.log_->last_index() : 0};
    return connected ? daemon::answer_repair(source, request, sink) : connected;
  };
  peer.peek_at_copy = [this, &other]() -> Result<journal::CopyBegin> {
    const auto source = ask_for_copy(other);
    if (!source) return source.error();
    return (*source)->begin();
  };
  peer.fetch_and_install_copy = [this, &other](const journal::OwnLog& own) {
    return replace_journal_from(other, own);
  };
  return peer;
}

Result<void> SimNode::connect_to(const SimNode& other) const {
  const bool is_running = other.is_up() && events_.now() >= other.stopped_until_;
  if ((is_running || other.is_repairing()) && can_reach(other)) return {};
  return base::error_of(Code::io_error, "it cannot be reached");
}

Result<std::unique_ptr<journal::CopySource>> SimNode::ask_for_copy(const SimNode& other) const {
  if (auto connected = connect_to(other); !connected) return connected.error();
  if (other.is_repairing()) return base::error_of(Code::damaged, "it gives no copies");
  return other.open_copy_source();
}

// The other host does nothing meanwhile, so the copy is the one that the repair has peeked at.
Result<bool> SimNode::replace_journal_from(const SimNode& other, const journal::OwnLog& own) {
  if (!options_.is_compacting) return base::error_of(Code::damaged, "the segments have no shape");
  const auto source = ask_for_copy(other);
  if (!source) return source.error();
  const auto target = open_copy_target(repair_->shape());
  if (!target) return target.error();
  std::vector<std::byte> message;
  // Bounded by the copy.
  for (;;) {
    const auto next = (*source)->next(message);
    if (!next) return next.error();
    if (!*next) break;
    if (auto taken = (*target)->take(message); !taken) return taken.error();
  }
  events_.note(who(), "replaces its log", own.last_index, (*target)->begin().end_index);
  if (auto installed = daemon::install_fetched_journal(storage_, **target); !installed)
    return installed.error();
  ++repairs_.replaced;
  return true;
}

}  // namespace casbook::test
