#include "machine/support/host.h"

#include <filesystem>

#include "base/assert.h"
#include "daemon/daemon.h"
#include "journal/directory_storage.h"
#include "machine/support/simulation.h"
#include "maintenance/host/formatting.h"
#include "maintenance/host/stop_signal.h"

namespace casbook::machine {

Host::Host(const std::string& directory, daemon::Config config)
    : disk_(directory + "/disk"), config_(std::move(config)) {
  config_.create.directory = directory + "/shm";
  config_.journal.directory = make_path("journal");
  if (!config_.journal.cold_directory.empty()) config_.journal.cold_directory = disk_.root();
  config_.journal.in_memory = true;
  config_.file = disk_.root() + "/book.toml";  // It only says where the witness is.
  clear_memory();
}

std::string Host::make_path(const std::string& kind) {
  return disk_.root() + "/" + kind + std::to_string(++paths_);
}

void Host::clear_memory() const {
  std::filesystem::remove_all(shared_memory());
  std::filesystem::create_directory(shared_memory());
}

const Command& Host::run(const std::string& name, std::function<Result<void>()> main) {
  boot();
  Command& command = commands_.emplace_back();
  command.process = &scheduler().start_process(
      name, [&command, main = std::move(main)] { command.result = main(); });
  return command;
}

void Host::start_daemon() {
  CASBOOK_ASSERT(!daemon_->is_running());
  daemon_ = &run("daemon", [this] {
    // This forgets a SIGTERM that a killed daemon had taken.
    (void)daemon::StopSignal();
    // An operator repeats a format that has not succeeded.
    if (!is_formatted_ && !config_.cluster.is_joining)
      if (auto formatted = daemon::format_journal(config_); !formatted) return formatted;
    is_formatted_ = true;
    return daemon::serve(config_);
  });
  scheduler().sleep(kMicrosecond);
}

void Host::stop_daemon() {
  if (!daemon_->is_running()) return;
  daemon_->process->has_sigterm = true;
  const auto has_ended = [this] { return !daemon_->is_running(); };
  require(scheduler().wait(has_ended, scheduler().now_ns() + 90 * kSecond),
          "the daemon ignores SIGTERM");
}

void Host::replace_journal(const std::string& directory) {
  CASBOOK_ASSERT(!daemon_->is_running());
  disk_.erase(std::exchange(config_.journal.directory, directory));
  is_formatted_ = true;
  clear_memory();
  ++memory_losses_;
}

void Host::install_journal(const Snapshot& files) {
  CASBOOK_ASSERT(!is_formatted_);
  must(journal::DirectoryStorage::open(journal()), "the journal");
  write_snapshot(journal(), files);
  config_.book = "till";
  is_formatted_ = true;
}

void Host::replace_node(uint64_t former, uint64_t node) {
  std::ranges::find(config_.cluster.nodes, former, &raft::Server::id)->id = node;
  if (config_.cluster.node != former) return;
  config_.cluster.node = node;
  config_.cluster.is_joining = true;
}

void Host::kill_processes() {
  for (const Command& command : commands_)
    if (command.is_running()) scheduler().kill(*command.process);
}

void Host::cut_power() {
  kill_processes();
  has_power_ = false;
  ++memory_losses_;
}

void Host::boot() {
  if (std::exchange(has_power_, true)) return;
  disk_.lose_power();
  clear_memory();
}

}  // namespace casbook::machine
