#include "node/call_relay.h"

#include "base/probe.h"

namespace casbook::replicate {

using base::CallHead;
using base::CallKind;

namespace {

// In place of a caller's cost: its connection is being closed, and what it still sends is dropped.
// A later call would otherwise overtake those that the caller has to send again.
constexpr uint32_t kCostOfDismissedCaller = UINT32_MAX;

}  // namespace

void CallRelay::aim_at(uint64_t leader, uint64_t term) {
  if (leader == leader_ && term == term_) return;
  end_link();
  leader_ = leader;
  term_ = term;
}

// A caller that has all its answers is dismissed too, because the next leader may undo them.
void CallRelay::end_link() {
  for (auto& [caller, cost] : costs_) {
    cost = kCostOfDismissedCaller;
    output_[caller].must_close = true;
  }
  stream_.reset();
  cost_ = 0;
}

void CallRelay::submit(uint32_t caller, base::Bytes& frames) {
  CASBOOK_ASSERT(caller != base::kAllCallers);
  const bool is_sound = base::take_call_frames(
      frames, [&](const CallHead& head, auto body) { relay(caller, head, body); });
  if (!is_sound) output_[caller].must_close = true;
}

void CallRelay::relay(uint32_t caller, CallHead head, std::span<const std::byte> body) {
  head.caller = caller;
  head.cost = base::cost_of_call(body.size());
  const auto known = costs_.find(caller);
  if (known != costs_.end() && known->second == kCostOfDismissedCaller) return;
  if (head.kind == CallKind::cancel) {
    // Cancellations cost nothing, so a flood of them is bounded here.
    if (known != costs_.end() &&
        stream_->outgoing().size() < size_t{4} * kCostMax * base::kCallCostUnitBytes)
      base::append_call_frame(stream_->outgoing(), head);
    return;
  }
  if (head.kind != CallKind::call || leader_ == 0) {
    if (leader_ == 0) costs_[caller] = kCostOfDismissedCaller;
    output_[caller].must_close = true;
    return;
  }
  if (cost_ >= kCostMax || (known != costs_.end() && known->second >= base::kCallerCostMax)) {
    head.kind = CallKind::queue_full;
    return base::append_call_frame(output_[caller].frames, head);
  }
  base::fault_point(base::FaultPoint::forward_before_relay);
  if (!stream_)
    stream_.emplace(node_, leader_,
                    CallData{.term = term_, .boot = node_.options.transport.boot, .link = ++link_});
  if (cost_ == 0) probe_ns_ = node_.now_ns + node_.heartbeat_ns();
  costs_[caller] += head.cost;
  cost_ += head.cost;
  base::append_call_frame(stream_->outgoing(), head, body);
}

void CallRelay::forget(uint32_t caller) {
  output_.erase(caller);
  const auto known = costs_.extract(caller);
  if (!known || known.mapped() == 0 || known.mapped() == kCostOfDismissedCaller) return;
  base::append_call_frame(stream_->outgoing(),
                          {.number = base::kAllCalls, .caller = caller, .kind = CallKind::cancel});
}

void CallRelay::receive(uint64_t from, const CallData& frame) {
  if (!stream_ || from != leader_ || frame.term != term_ || frame.link != link_ ||
      frame.boot != node_.options.transport.boot)
    return;
  if (frame.is_closed) return end_link();
  stream_->receive(frame);
  const bool is_sound = base::take_call_frames(
      stream_->incoming(), [this](const CallHead& head, auto body) { take_answer(head, body); });
  if (!is_sound) end_link();
}

void CallRelay::take_answer(const CallHead& head, std::span<const std::byte> body) {
  base::fault_point(base::FaultPoint::forward_before_reply);
  cost_ -= std::min<uint32_t>(cost_, head.cost);
  answered_lsn_ = Position{head.position}.lsn();
  const auto known = costs_.find(head.caller);
  if (known == costs_.end() || known->second == kCostOfDismissedCaller) return;
  known->second -= std::min<uint32_t>(known->second, head.cost);
  base::append_call_frame(output_[head.caller].frames, head, body);
}

// While calls wait, a frame in each heartbeat finds out whether the leader has closed the link.
void CallRelay::collect(std::vector<Outgoing>& frames) {
  if (!stream_) return;
  const bool is_probe_due = cost_ != 0 && node_.now_ns >= probe_ns_;
  if (is_probe_due) probe_ns_ = node_.now_ns + node_.heartbeat_ns();
  stream_->collect(frames, is_probe_due);
}

int64_t CallRelay::deadline_ns() const {
  if (!stream_) return INT64_MAX;
  return std::min(stream_->deadline_ns(), cost_ != 0 ? probe_ns_ : INT64_MAX);
}

}  // namespace casbook::replicate
