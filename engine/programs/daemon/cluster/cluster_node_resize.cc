// The leader's part in a growth (log/GROWTH.md) or a resize (group_resize.h). It runs in a thread
// of the control socket, or in one of its own.
#include <algorithm>

#include "base/clock.h"
#include "base/error.h"
#include "daemon/cluster/cluster_node.h"
#include "daemon/serving/resize_request.h"
#include "maintenance/host/arena_room.h"
#include "maintenance/host/own_session.h"
#include "maintenance/host/troubles.h"
#include "maintenance/rebuild/group_resize.h"
#include "migration/book/id_recall.h"
#include "migration/book/twin_accounts.h"
#include "support/event_log.h"

namespace casbook::daemon {

namespace {

// The leader collects the history before its order, while a host that is lost can still be removed.
Result<void> prepare_conversion(ClusterHistory& history, const std::shared_ptr<api::Core>& core,
                                const ClusterHistory::MustStop& must_stop) {
  const auto needs_history = migration::needs_history(core);
  if (!needs_history) return needs_history.error();
  if (const auto whole = *needs_history ? history.gather(core->store, must_stop) : Result<void>();
      !whole)
    return base::reword(whole.error(),
                        "the conversion needs the history, which has evicted payment IDs, and " +
                            whole.error().detail);
  return migration::expect_convertible_runs(core);
}

}  // namespace

Result<Json> ClusterNode::handle_resize_request(const Json& request) {
  const auto limits = read_cluster_resize(request);
  if (!limits) return limits.error();
  const auto position = order_resize(*limits, Reservation::of_all);
  if (!position) return position.error();
  return Json{{"position", position->value}};
}

void ClusterNode::grow_tables_if_due(TableGrowth& table_growth) {
  if (growing_.is_running()) return;
  const auto served = arena_->served();
  {
    const std::lock_guard lock(mutex_);
    if (node_->standing() != replicate::Standing::leading) return table_growth.stand_down();
    if (!served || !expect_able_to_resize()) return;
  }
  if (!served->mapping().geometry().is_converted()) return convert_if_due(served->core());
  const auto plan = table_growth.look(*served->core());
  if (!plan) return;
  const bool has_begun = growing_.begin([this, &table_growth, core = served->core(), plan] {
    table_growth.note_outcome(*plan, grow_table(*core, *plan));
  });
  if (!has_begun) table_growth.note_outcome(*plan, base::error_of(Code::no_memory, "no thread"));
}

// No program can attach to a book that is not converted, so it has no payments to pause.
void ClusterNode::convert_if_due(const std::shared_ptr<api::Core>& core) {
  constexpr int64_t kConversionRestNs = 1'000'000'000;
  if (base::monotonic_ns() < next_conversion_ns_) return;
  next_conversion_ns_ = base::monotonic_ns() + kConversionRestNs;
  growing_.begin([this, core] {
    const auto ready = prepare_conversion(history_, core, [this] { return growing_.must_stop(); });
    const auto ordered =
        ready ? order_resize(find_present_limits(*core), Reservation::of_majority) : ready.error();
    if (ordered || ordered.error().code == Code::not_leader)
      return clear_troubles("book_not_upgraded");
    raise_trouble(
        {.name = "book_not_upgraded",
         .text = "the book is not served until it is converted: " + ordered.error().message()});
  });
}

// Commits the renames, and says whether the conversion will then succeed.
Result<Json> ClusterNode::handle_upgrade_request(const Json& request) {
  const Json renames = request.value("renames", Json());
  if (!renames.is_array() || !std::ranges::all_of(renames, &Json::is_string))
    return base::bad_argument("renames: expected a list of texts");
  const std::lock_guard resizing(resizing_);
  std::unique_lock lock(mutex_);
  const auto served = arena_->served();
  const auto able = expect_able_to_resize();
  lock.unlock();
  if (!served) return replicate::not_leader({});
  const auto core = served->core();
  if (core->mapping->geometry().is_converted()) return Json::object();
  if (!able) {
    const auto distinct = migration::expect_no_twins(core->store);
    return distinct ? able.error()
                    : base::reword(distinct.error(), distinct.error().detail + " on the leader");
  }
  Result<void> renamed = Code::sessions_full;
  commit_in_own_session(*core, [&](log::LogWriter& writer) {
    renamed = migration::rename_accounts(writer, renames.get<std::vector<std::string>>());
  });
  if (renamed) renamed = prepare_conversion(history_, core, [] { return false; });
  const auto tried =
      renamed ? try_resize(config_, core->store, find_present_limits(*core)) : renamed.error();
  return tried ? Result<Json>(Json::object()) : tried.error();
}

Result<void> ClusterNode::grow_table(const api::Core& core, const GrowthPlan& plan) {
  if (plan.resize) {
    const auto ordered = order_resize(*plan.resize, Reservation::of_majority);
    return ordered ? Result<void>() : ordered.error();
  }
  return grow_in_place(core, plan.doublings, [&] {
    return reserve_on_peers({.layout_digest = journal::digest_cell_layout(core.mapping->header()),
                             .doublings = plan.doublings},
                            Reservation::of_majority);
  });
}

// A host that is down must not stop the growth. It waits for the memory when it returns.
Result<void> ClusterNode::reserve_on_peers(const MemoryRequest& request, Reservation needed) {
  const auto is_running = [this](uint64_t id) {
    const std::lock_guard lock(mutex_);
    const std::chrono::nanoseconds silence(base::monotonic_ns() - node_->transport().heard_ns(id));
    return !growing_.must_stop() && silence < 2 * config_.cluster.election_timeout;
  };
  std::unique_lock lock(mutex_);
  const std::vector<raft::Server> members = node_->rules().configuration().servers;
  lock.unlock();
  Result<void> outcome;
  Result<void> lack;
  size_t voters = 0;
  size_t ready_voters = 1;
  for (const raft::Server& member : members) {
    voters += member.is_voter();
    if (member.id == config_.cluster.node || !is_running(member.id)) continue;
    const auto question = catch_up_->address_peer(member, [&] { return !is_running(member.id); });
    auto reserved = ask_for_memory(catch_up_->keys(), question, request);
    if (!reserved) (reserved.error().code == Code::no_memory ? lack : outcome) = reserved;
    ready_voters += reserved && member.is_voter();
  }
  if (!lack && (needed == Reservation::of_all || 2 * ready_voters <= voters)) return lack;
  lock.lock();
  return is_leading() && !growing_.must_stop() ? outcome : replicate::not_leader(node_->leader());
}

Result<Position> ClusterNode::order_resize(NewLimits limits, Reservation needed) {
  const std::unique_lock resizing(resizing_, std::try_to_lock);
  if (!resizing) return base::error_of(Code::backpressure, "another resize is in progress");
  std::unique_lock lock(mutex_);
  if (auto able = expect_able_to_resize(); !able) return able.error();
  const auto core = arena_->served()->core();
  lock.unlock();
  const auto next = plan_next_file(*core->mapping, config_.create.directory, config_.book, limits);
  if (!next) return next.error();
  // A host that does not answer is treated as one that is down.
  if (auto room = reserve_on_peers({.copy_bytes = count_book_bytes(*next)}, needed);
      !room && room.error().code == Code::no_memory)
    return room.error();
  // Try it while payments continue, because a failure after the SEAL costs an election.
  if (auto tried = try_resize(config_, core->store, limits); !tried) return tried.error();
  lock.lock();
  if (auto able = expect_able_to_resize(); !able) return able.error();
  const auto sealed = arena_->served()->core();
  const uint64_t term = node_->book().led_term();
  arena_->tell_leading_until(0);
  arena_->seal(term);
  lock.unlock();
  const auto order = try_resize(config_, sealed->store, limits);
  lock.lock();
  if (!is_leading() || node_->book().led_term() != term)
    return replicate::not_leader(node_->leader());
  must_restart_.store_relaxed(1);
  if (!order) return order.error();
  const Position position = arena_->append_resize_order(*order);
  log_event(Severity::info, "resize_ordered",
            {{"book", config_.book}, {"position", position.value}});
  return position;
}

bool ClusterNode::is_leading() const {
  return node_->standing() == replicate::Standing::leading && !is_closing_ &&
         must_restart_.load_relaxed() == 0;
}

Result<void> ClusterNode::expect_able_to_resize() const {
  if (!is_leading()) return replicate::not_leader(node_->leader());
  if (node_->book().quarantine()) return Code::quarantined;
  return {};
}

}  // namespace casbook::daemon
