// Decides whether multicast reaches one peer. Many networks drop it, and a switch that snoops on
// IGMP without a querier begins to drop it after some minutes, without any error.
//
// The peer reports by unicast the highest number that it has received by multicast.
//
//   untried  nothing is known yet                                  it is sent unicast
//   heard    it has reported a number that went out by multicast   it is sent multicast
//   silent   it keeps reporting, but lacks a number that is due    it is sent unicast
//
// Probes keep the state current while nothing else is multicast. A follower therefore knows its
// peers' states before it becomes the leader.
#pragma once

#include <algorithm>
#include <cstdint>

namespace casbook::transport {

class MulticastWatch {
 public:
  // This is below the election timeout, so that the peer does not miss its leader meanwhile.
  static constexpr int64_t kSilenceNs = 60'000'000;
  // The shorter pause leaves time for the peer's next pulse.
  static constexpr int64_t kProbeMinNs = 25'000'000, kProbeMaxNs = 1'000'000'000;

  void sent(uint64_t seq, int64_t now_ns) {
    sent_ns_ = now_ns;
    if (mark_seq_ != 0) return;
    mark_seq_ = seq, mark_ns_ = now_ns;
  }
  void seen(uint64_t seq, int64_t round_trip_ns, int64_t now_ns) {
    if (mark_seq_ == 0) return;
    if (seq >= mark_seq_) {
      mark_seq_ = 0, state_ = State::heard;
    } else if (now_ns - mark_ns_ > std::max(kSilenceNs, 4 * round_trip_ns)) {
      state_ = State::silent;
    }
  }
  // Another run of the peer.
  void begin_anew() { *this = {}; }
  bool is_heard() const { return state_ == State::heard; }
  bool is_silent() const { return state_ == State::silent; }
  // Returns when the next probe is due. The pauses grow with the time that a report is missing.
  int64_t probe_ns() const {
    if (mark_seq_ == 0) return is_heard() ? sent_ns_ + kProbeMaxNs : 0;
    return sent_ns_ + std::clamp((sent_ns_ - mark_ns_) / 8, kProbeMinNs, kProbeMaxNs);
  }

 private:
  enum class State { untried, heard, silent };

  State state_ = State::untried;
  uint64_t mark_seq_ = 0;  // sent, and not seen yet; 0: none
  int64_t mark_ns_ = 0, sent_ns_ = 0;
};

}  // namespace casbook::transport
