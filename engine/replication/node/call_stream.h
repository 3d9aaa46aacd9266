// One end of a link between a host and its leader: bytes in order and each once, in both
// directions, over datagrams that may be lost, repeated or reordered. After a gap or a silence the
// sender goes back to the first byte that is not acknowledged.
#pragma once

#include "base/call_frame.h"
#include "node/node_context.h"

namespace casbook::replicate {

class CallStream {
 public:
  // `label` has the fields that name the link, which all frames of this end carry.
  CallStream(NodeContext& node, uint64_t peer, const CallData& label)
      : node_(node), peer_(peer), label_(label) {}

  // The owner appends to the first, and takes from the front of the second.
  base::Bytes& outgoing() { return out_; }
  base::Bytes& incoming() { return in_; }

  void receive(const CallData& frame);
  // Appends the frames that are due, and at least one if `must_send`.
  void collect(std::vector<Outgoing>& frames, bool must_send = false);
  int64_t deadline_ns() const { return std::min(resend_ns_, acknowledge_ns_); }
  void set_commit(uint64_t index) { label_.commit = index; }

 private:
  void take_acknowledgement(const CallData& frame);
  void take_bytes(const CallData& frame);

  NodeContext& node_;
  const uint64_t peer_;
  CallData label_;
  // Offsets count from the link's first byte. out_ has the bytes from out_begin_ on.
  base::Bytes out_, in_;
  uint64_t out_begin_ = 0, acknowledged_ = 0, sent_ = 0;
  uint64_t received_ = 0, reported_ = 0;
  uint64_t gap_reported_at_ = UINT64_MAX;
  bool has_gap_ = false;
  uint32_t silences_ = 0;
  int64_t resend_ns_ = INT64_MAX, acknowledge_ns_ = INT64_MAX;
};

}  // namespace casbook::replicate
