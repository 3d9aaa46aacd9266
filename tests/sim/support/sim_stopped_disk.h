// Flips bits on the disk of a simulated host whose daemon does not run.
#pragma once

#include <string>
#include <vector>

#include "sim/support/sim_node.h"

namespace casbook::test {

class StoppedDisk {
 public:
  struct Entry {
    journal::EntryHeader header{};
    uint64_t segment = 0;
    uint64_t offset = 0;
    // A later entry or segment proves it. Damage to any other entry looks like a torn tail.
    bool is_known_synced = false;
  };

  // Cancels the faults that are planned for the disk. Precondition: the disk has power, and its log
  // is intact.
  explicit StoppedDisk(SimNode& node);

  // Returns the log as it was before any flip, oldest entry first.
  const std::vector<Entry>& entries() const { return entries_; }
  // Precondition: the log has it.
  const Entry& entry(uint64_t index) const;
  bool holds(const Entry& wanted) const;
  // Returns the newest first.
  std::vector<std::string> list_checkpoints() const;

  // In all of these, `bit` wraps around at the size of what is damaged.
  void flip_in_header(const Entry& entry, uint64_t bit);
  void flip_in_body(const Entry& entry, uint64_t bit);
  // Spares the format number, because a journal of a later release is never replaced.
  void flip_in_segment_header(uint64_t segment, uint64_t bit);
  void flip_in_file(const std::string& name, uint64_t bit);
  // Damages copy 0 or 1 of a small state file. Returns false if the file is missing or one of its
  // copies is damaged already.
  bool flip_in_copy(const std::string& name, uint64_t copy, uint64_t bit);

 private:
  void flip(const std::string& name, uint64_t offset, uint64_t bytes, uint64_t bit);

  SimNode& node_;
  std::vector<Entry> entries_;
};

constexpr const char* kSmallStateFiles[] = {"state", "configuration", "peers", "runs"};

}  // namespace casbook::test
