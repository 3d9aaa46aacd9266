// The part of a Node that forwards calls: call_relay.h on every host, call_server.h on the leader.
#include "node/node.h"

namespace casbook::replicate {

Result<void> Node::submit_calls(uint32_t caller, base::Bytes& frames, int64_t now_ns) {
  context_.now_ns = now_ns;
  relay_.submit(caller, frames);
  return settle();
}

Result<void> Node::forget_caller(uint32_t caller, int64_t now_ns) {
  context_.now_ns = now_ns;
  relay_.forget(caller);
  return settle();
}

bool Node::has_calls() const { return leadership_ && leadership_->calls().has_calls(); }

std::optional<base::CallBatch> Node::take_calls() {
  return leadership_ ? leadership_->calls().take_calls() : std::nullopt;
}

Result<void> Node::finish_calls(base::CallBatch answers, int64_t now_ns) {
  context_.now_ns = now_ns;
  if (leadership_) leadership_->calls().finish(std::move(answers));
  return send_answers(now_ns);
}

Result<void> Node::answer_calls_late(base::CallBatch answers, int64_t now_ns) {
  context_.now_ns = now_ns;
  if (leadership_) leadership_->calls().answer_late(std::move(answers));
  return send_answers(now_ns);
}

Result<void> Node::send_answers(int64_t now_ns) {
  // The entry goes first, because the caller waits for it longest.
  if (auto collected = collect(now_ns); !collected) return collected.error();
  return settle();
}

void Node::deliver_call_data(uint64_t from, const CallData& frame) {
  if (!frame.is_of_leader) {
    if (leadership_) leadership_->calls().receive(from, frame);
    return;
  }
  if (following_ && following_->is_of(from, frame.term)) following_->note_commit(frame.commit);
  relay_.receive(from, frame);
}

// The leader's own callers use a link too, whose frames do not leave this function.
void Node::exchange_calls(std::vector<Outgoing>& messages) {
  const uint64_t self = context_.options.self.id;
  relay_.aim_at(leadership_ ? self : following_ ? following_->leader() : 0, rules().term());
  std::vector<Outgoing> frames;
  // Progress: each further round has delivered a frame, and an acknowledgement causes no other.
  for (bool has_delivered = true; std::exchange(has_delivered, false); frames.clear()) {
    relay_.collect(frames);
    if (leadership_) leadership_->calls().collect(frames);
    for (Outgoing& frame : frames) {
      has_delivered |= frame.to == self;
      if (frame.to == self)
        deliver_call_data(self, std::get<CallData>(frame.message));
      else
        messages.push_back(std::move(frame));
    }
  }
}

}  // namespace casbook::replicate
