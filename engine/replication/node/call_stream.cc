#include "node/call_stream.h"

namespace casbook::replicate {

namespace {

// It fits into the receive buffer that Linux gives a socket by default.
constexpr uint64_t kCallWindowBytes = 96 << 10;
// An answer or the next call usually carries the acknowledgement before this.
constexpr int64_t kCallAcknowledgeNs = 4 * base::kNsPerMs;
constexpr int64_t kCallResendNs = 20 * base::kNsPerMs;
constexpr uint32_t kCallSilencesMax = 4;

}  // namespace

void CallStream::receive(const CallData& frame) {
  take_acknowledgement(frame);
  if (!frame.bytes.empty()) take_bytes(frame);
}

void CallStream::take_acknowledgement(const CallData& frame) {
  if (frame.received < acknowledged_ || frame.received > out_begin_ + out_.size()) return;
  if (frame.received > acknowledged_) {
    acknowledged_ = frame.received;
    sent_ = std::max(sent_, acknowledged_);
    silences_ = 0;
    resend_ns_ = sent_ > acknowledged_ ? node_.now_ns + kCallResendNs : INT64_MAX;
  }
  if (frame.has_gap) sent_ = acknowledged_;
  // Each byte is moved once on average.
  if (const uint64_t done = acknowledged_ - out_begin_; 2 * done >= out_.size()) {
    out_.erase(out_.begin(), out_.begin() + static_cast<ptrdiff_t>(done));
    out_begin_ = acknowledged_;
  }
}

void CallStream::take_bytes(const CallData& frame) {
  if (frame.offset > received_) {
    has_gap_ |= std::exchange(gap_reported_at_, received_) != received_;
  } else if (const uint64_t known = received_ - frame.offset; known < frame.bytes.size()) {
    in_.insert(in_.end(), frame.bytes.begin() + static_cast<ptrdiff_t>(known), frame.bytes.end());
    received_ = frame.offset + frame.bytes.size();
  }
  const bool is_urgent = has_gap_ || received_ - reported_ >= kCallWindowBytes / 4;
  acknowledge_ns_ = std::min(acknowledge_ns_, node_.now_ns + (is_urgent ? 0 : kCallAcknowledgeNs));
}

void CallStream::collect(std::vector<Outgoing>& frames, bool must_send) {
  if (node_.now_ns >= resend_ns_) {
    sent_ = acknowledged_;
    silences_ = std::min(silences_ + 1, kCallSilencesMax);
    resend_ns_ = INT64_MAX;
  }
  const uint64_t end = std::min(out_begin_ + out_.size(), acknowledged_ + kCallWindowBytes);
  const uint64_t piece_max = node_.transport->frame_bytes_max() - transport::kCallDataHeadBytes;
  for (must_send |= node_.now_ns >= acknowledge_ns_; must_send || sent_ < end; must_send = false) {
    CallData frame = label_;
    frame.offset = sent_;
    frame.received = reported_ = received_;
    frame.has_gap = std::exchange(has_gap_, false);
    const auto piece =
        std::span(out_).subspan(sent_ - out_begin_, std::min(end - sent_, piece_max));
    frame.bytes.assign(piece.begin(), piece.end());
    sent_ += piece.size();
    acknowledge_ns_ = INT64_MAX;
    frames.push_back({peer_, std::move(frame)});
  }
  if (sent_ > acknowledged_ && resend_ns_ == INT64_MAX)
    resend_ns_ = node_.now_ns + (kCallResendNs << silences_);
}

}  // namespace casbook::replicate
