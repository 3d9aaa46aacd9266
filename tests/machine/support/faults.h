// Decides how long each disk operation takes, and at which one a fault strikes.
//
// Nearly all operations append to the journal. A fault therefore prefers the kinds of operation
// that have been rare so far, which are the steps of spills, merges, resizes and restores.
#pragma once

#include <deque>

#include "machine/support/host.h"

namespace casbook::machine {

enum class Fault {
  power_loss,
  blackout,         // all hosts lose their power
  kill,             // the disk keeps its unsynced data
  kill_then_power,  // the power fails soon after the next daemon has read that data
  read_error,
  write_error,
  full_disk,
  count
};

class Faults {
 public:
  explicit Faults(std::deque<Host>& hosts);

  // The fault strikes at most once.
  void arm(Fault fault) { armed_ = fault; }
  // The power fails at the nth change to a path that contains `part`, apart from appends to the
  // log. Until then the disks ignore syncs of the kind `dropped_sync` (see Disk::honours_sync). If
  // there is such a kind, all changes count, from the first such sync on.
  void arm_blackout(uint64_t nth, const std::string& part, const std::string& dropped_sync);
  bool is_armed() const { return armed_.has_value(); }
  // A crash that is still armed strikes now. Afterwards the disks are healthy.
  void finish();
  // Returns how many operations have failed.
  uint64_t errors() const { return errors_; }
  // Counts the reads of files, by the test's own thread or for its requests.
  uint64_t reads() const { return reads_; }

 private:
  int before(Host& host, Operation operation, const std::string& path);
  bool is_due(Operation operation, const std::string& path);
  void strike(Host& host);
  int find_error(const Host& host, Operation operation) const;
  bool honours_sync(const std::string& kind);

  std::deque<Host>& hosts_;
  std::string dropped_sync_;
  bool has_dropped_sync_ = false;
  std::optional<Fault> armed_;
  uint64_t countdown_ = 0;  // If not 0, the armed fault strikes at that operation from now.
  std::optional<std::string> counted_part_;
  std::map<std::pair<Operation, std::string>, uint64_t> seen_;
  // An error lasts for a while.
  const Host* failing_host_ = nullptr;
  Fault failure_{};
  int64_t failing_until_ns_ = 0;
  uint64_t errors_ = 0;
  uint64_t reads_ = 0;
};

}  // namespace casbook::machine
