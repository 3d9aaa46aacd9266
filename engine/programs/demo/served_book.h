// The demo's book, and the daemon (`casbook serve`) that keeps it durable.
#pragma once

#include <optional>
#include <string>

#include <casbook/book.h>

#include "demo/disk_folder.h"
#include "demo/signal_delay.h"
#include "shared/demo_options.h"
#include "workload/process.h"

namespace casbook::demo {

// The destructor kills the daemon and deletes the book. The kernel kills the daemon if this process
// dies first. The folder, which holds the configuration, the log and the journal, must outlive it.
class ServedBook {
 public:
  ServedBook(const cli::DemoOptions& options, const DiskFolder& folder);
  ~ServedBook() { lose_memory(); }
  ServedBook(const ServedBook&) = delete;
  ServedBook& operator=(const ServedBook&) = delete;

  // Starts the daemon, waits until it has created or rebuilt the book, and attaches the book.
  // Errors: io_error if the daemon exits, wait_cancelled at a signal.
  Result<Book> serve(const SignalDelay& signals);
  // Starts the daemon, and does not wait for it. Precondition: no daemon is running.
  void start_daemon();
  // Kills the daemon with SIGKILL, if there is one, and waits until it is dead.
  void kill_daemon() { daemon_.reset(); }
  // Kills the daemon and deletes all files of the book from shared memory, as a reboot would.
  void lose_memory();
  // Returns a description if the daemon has ended although this object did not kill it.
  std::optional<std::string> find_daemon_failure();

  const std::string& name() const { return name_; }

 private:
  Result<void> write_config() const;
  Result<void> format_journal() const;
  // Replaces this child process by the command, which writes to the log.
  [[noreturn]] void execute(const char* verb) const;
  bool is_ready() const;

  const std::string command_, directory_;
  const std::string name_;
  const std::string config_path_, log_path_, journal_path_;
  std::optional<workload::Child> daemon_;
};

}  // namespace casbook::demo
