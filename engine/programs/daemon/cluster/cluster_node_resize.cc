// The leader's part in a resize (group_resize.h), in a thread of the control socket or of its own.
#include <algorithm>

#include "base/clock.h"
#include "base/error.h"
#include "daemon/cluster/cluster_node.h"
#include "daemon/cluster/group_resize.h"
#include "daemon/serving/resize_request.h"
#include "shared/event_log.h"

namespace casbook::daemon {

Result<Json> ClusterNode::handle_resize_request(const Json& request) {
  const auto limits = read_group_resize(request);
  if (!limits) return limits.error();
  const auto position = order_resize(*limits);
  if (!position) return position.error();
  return Json{{"position", position->value}};
}

void ClusterNode::grow_tables_if_due(TableGrowth& table_growth) {
  if (config_.memory_bytes_max == 0 || growing_.is_running()) return;
  const auto served = arena_->served();
  {
    const std::lock_guard lock(mutex_);
    if (node_->standing() != replicate::Standing::leading) return table_growth.stand_down();
    if (!served || !expect_able_to_resize()) return;
  }
  const auto limits = table_growth.look(*served->core());
  if (!limits) return;
  const bool has_begun = growing_.begin([this, &table_growth, limits] {
    const auto ordered = order_resize(*limits);
    if (ordered || ordered.error().code != Code::not_leader)
      table_growth.note_outcome(ordered ? Result<void>() : ordered.error());
  });
  if (!has_begun) table_growth.note_outcome(base::error_of(Code::no_memory, "no thread"));
}

Result<Position> ClusterNode::order_resize(const NewLimits& limits) {
  const std::unique_lock resizing(resizing_, std::try_to_lock);
  if (!resizing) return base::error_of(Code::backpressure, "another resize is in progress");
  std::unique_lock lock(mutex_);
  if (auto able = expect_able_to_resize(); !able) return able.error();
  lock.unlock();
  // While payments go on: a refusal behind the SEAL costs an election.
  if (auto tried = try_resize(config_, arena_->served()->core()->store, limits); !tried)
    return tried.error();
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
