// A simulated host: its disk, its shared memory, the real daemon, and the commands of an operator.
#pragma once

#include <optional>

#include "machine/support/disk.h"
#include "machine/support/scheduler.h"
#include "machine/support/snapshot.h"
#include "maintenance/host/config.h"

namespace casbook::machine {

// `result` stays empty if the process is killed.
struct Command {
  Process* process = nullptr;
  std::optional<Result<void>> result;

  bool is_running() const { return process && process->is_alive; }
};

class Host {
 public:
  // The host adds its own directories to the configuration. It replaces a cold directory.
  Host(const std::string& directory, daemon::Config config);

  Disk& disk() { return disk_; }
  const daemon::Config& config() const { return config_; }
  const std::string& journal() const { return config_.journal.directory; }
  const std::string& shared_memory() const { return config_.create.directory; }
  // Returns a path on the disk that was never used.
  std::string make_path(const std::string& kind);

  // Boots the host first if it has no power. The result lives as long as the host.
  const Command& run(const std::string& name, std::function<Result<void>()> main);
  // Precondition: the daemon is not running.
  void start_daemon();
  // Sends SIGTERM, and waits for the end.
  void stop_daemon();
  const Command& daemon() const { return *daemon_; }
  // Erases the book and its journal. The next daemon uses the other one.
  void replace_journal(const std::string& directory);
  // The first daemon finds this journal of a sample. Precondition: none has been started.
  void install_journal(const Snapshot& files);
  // Changes a node ID in the configuration. If it is this host's own, its next daemon joins.
  void replace_node(uint64_t former, uint64_t node);

  // Any thread may call these two, also one that they kill.
  void kill_processes();
  void cut_power();
  // Does nothing if the host has power.
  void boot();
  // Counts how often the book in memory was lost.
  uint64_t memory_losses() const { return memory_losses_; }

 private:
  void clear_memory() const;

  Disk disk_;
  daemon::Config config_;
  std::list<Command> commands_{1};
  const Command* daemon_ = &commands_.front();
  uint64_t paths_ = 0;
  uint64_t memory_losses_ = 0;
  bool has_power_ = true;
  bool is_formatted_ = false;
};

}  // namespace casbook::machine
