// Stops hosts of a simulated cluster at random, flips bits on their disks, and starts them again.
//
// It causes only damage that the cluster must survive (node/PROTOCOL.md, section 24). Either a
// minority is damaged in any way, or each host in another entry that a second host has too. The
// next damage comes when the last one is repaired.
#pragma once

#include <memory>
#include <set>
#include <vector>

#include "sim/support/sim_stopped_disk.h"

namespace casbook::test {

class SimDamage {
 public:
  struct Counts {
    uint64_t entries = 0;
    uint64_t last_entries = 0;  // the damaged entries that look like a torn tail
    uint64_t segment_headers = 0;
    uint64_t checkpoints = 0;
    uint64_t small_files = 0;
    uint64_t of_all_hosts = 0;  // times that every host had a damaged entry
  };

  // Hosts keep their whole logs if the seed is odd.
  SimDamage(SimEvents& events, std::vector<std::unique_ptr<SimNode>>& nodes, uint64_t seed);

  void begin();
  void end() { is_over_ = true; }
  const Counts& counts() const { return counts_; }

 private:
  using Entries = std::vector<StoppedDisk::Entry>;

  void strike();
  bool has_repaired_all();
  void damage_minority();
  void damage_all_hosts();
  void damage_anything(SimNode& node);
  // Flips a bit in one of the candidates, and returns its index or 0.
  uint64_t damage_entry(StoppedDisk& disk, Entries candidates);
  void damage_small_file(StoppedDisk& disk);
  void stop(SimNode& node);
  int64_t some(int64_t ns);

  SimEvents& events_;
  std::vector<std::unique_ptr<SimNode>>& nodes_;
  Random random_;
  std::vector<std::unique_ptr<journal::SegmentHolds::Hold>> holds_;
  std::set<uint64_t> damaged_;  // node IDs
  Counts counts_;
  bool is_over_ = false;
};

}  // namespace casbook::test
