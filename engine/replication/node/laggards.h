// Followers that cannot keep up with the leader (PROTOCOL.md, "Lagging followers").
//
// A follower lags from when its book is `soft_bytes` behind until it has nearly caught up.
// Meanwhile the leader takes only half as many bytes as the follower applies, but never less than a
// fixed rate. A follower that makes no progress slows nobody down.
//
// A follower whose log is more than `hard_bytes` behind is out. It gets heartbeats and offers of a
// copy, and no entries. After the copy, it gets the newer payments through the log. Otherwise
// payments that continue could make one copy after another necessary.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

namespace casbook::replicate {

struct LagLimits {
  uint64_t soft_bytes = 16ull << 20;
  // More than a copy is worth: checkpoint and log behind it.
  uint64_t hard_bytes = 256ull << 20;
};

class Laggards {
 public:
  explicit Laggards(const LagLimits& limits) : limits_(limits) {}

  // The follower has not applied so many bytes of entries yet.
  void note_unapplied(uint64_t node, uint64_t bytes_behind, int64_t now_ns) {
    Follower& follower = find(node);
    if (bytes_behind < follower.bytes_behind) {
      const auto applied = static_cast<int64_t>(follower.bytes_behind - bytes_behind);
      follower.allowance = std::min(follower.allowance + applied / 2, kBurstBytes);
      follower.advanced_ns = now_ns;
    }
    follower.bytes_behind = bytes_behind;
    const uint64_t divisor = follower.is_lagging ? kCaughtUpDivisor : 1;
    follower.is_lagging = bytes_behind >= limits_.soft_bytes / divisor;
  }
  // The follower has not received so many bytes of entries yet.
  void note_unreceived(uint64_t node, uint64_t bytes_behind, int64_t now_ns) {
    Follower& follower = find(node);
    if (now_ns < follower.may_be_out_ns && bytes_behind < follower.least_behind)
      follower.may_be_out_ns = now_ns + kMomentNs;
    follower.least_behind = std::min(follower.least_behind, bytes_behind);
    follower.is_out = bytes_behind > limits_.hard_bytes && now_ns >= follower.may_be_out_ns;
  }
  // It was started anew, perhaps on a copy: what is known of its place is old. It has a moment to
  // say what it has, and another one with each step that it comes nearer.
  void began_anew(uint64_t node, int64_t now_ns) {
    Follower& follower = find(node);
    follower.is_lagging = follower.is_out = false;
    follower.may_be_out_ns = now_ns + kMomentNs;
    follower.least_behind = UINT64_MAX;
  }
  bool is_out(uint64_t node) const {
    for (const Follower& follower : followers_)
      if (follower.node == node) return follower.is_out;
    return false;
  }

  // The leader has appended an entry of this size.
  void note_entry(uint64_t bytes, int64_t now_ns) {
    for (Follower& follower : followers_) {
      follower.bytes_behind += bytes;
      follower.allowance = std::max(follower.allowance - static_cast<int64_t>(bytes), -kBurstBytes);
    }
    pause_until_ns_ = now_ns + static_cast<int64_t>(bytes) * kPauseNsPerByte;
  }
  // Returns until when the leader takes no entry, unless a lagging follower makes progress first.
  std::optional<int64_t> find_end_of_pause(int64_t now_ns) const {
    const auto is_waited_for = [now_ns](const Follower& follower) {
      return follower.is_lagging && !follower.is_out && follower.allowance < 0 &&
             now_ns - follower.advanced_ns < kStalledNs;
    };
    if (now_ns >= pause_until_ns_) return std::nullopt;
    if (std::none_of(followers_.begin(), followers_.end(), is_waited_for)) return std::nullopt;
    return pause_until_ns_;
  }

 private:
  static constexpr int64_t kPauseNsPerByte = 50;  // The leader may always take 20 MB a second.
  static constexpr int64_t kBurstBytes = 1 << 20;
  static constexpr int64_t kStalledNs = 100'000'000;
  static constexpr int64_t kMomentNs = 1'000'000'000;
  static constexpr uint64_t kCaughtUpDivisor = 16;

  struct Follower {
    uint64_t node = 0;
    uint64_t bytes_behind = 0;
    uint64_t least_behind = UINT64_MAX;
    int64_t allowance = 0;  // The bytes that the leader may take without a pause.
    int64_t advanced_ns = 0;
    int64_t may_be_out_ns = 0;
    bool is_lagging = false;
    bool is_out = false;
  };

  Follower& find(uint64_t node) {
    for (Follower& follower : followers_)
      if (follower.node == node) return follower;
    return followers_.emplace_back(Follower{.node = node});
  }

  const LagLimits limits_;
  std::vector<Follower> followers_;
  int64_t pause_until_ns_ = 0;
};

}  // namespace casbook::replicate
