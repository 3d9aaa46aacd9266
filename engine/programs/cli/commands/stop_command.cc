// stop: ends the gateways and the daemon of a book, and waits until they have exited.
#include <fcntl.h>
#include <poll.h>
#include <sys/syscall.h>
#include <sys/types.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <filesystem>
#include <string>

#include <casbook/result.h>

#include "arena/life_lock.h"
#include "base/assert.h"
#include "base/error.h"
#include "cli/answers.h"
#include "cli/arguments.h"
#include "cli/config_file.h"
#include "daemon/metrics/gateway_status.h"
#include "maintenance/host/config.h"
#include "maintenance/host/lock_file.h"

namespace casbook::cli {
namespace {

// A process ID that was read from a file may be stale, or may come from another container. So a
// service is identified by that ID together with the file on which it holds a lock.
struct RunningService {
  std::string name;  // for messages, such as "daemon"
  pid_t pid = 0;
  std::string locked_file;
};

std::string describe_service(const RunningService& service) {
  return "the " + service.name + ", process " + std::to_string(service.pid);
}

Error refuse_other_user(const RunningService& service) {
  return base::error_of(Code::no_permission,
                        describe_service(service) + ", belongs to another user. Run this as root");
}

Result<bool> has_locked_file_open(const RunningService& service) {
  namespace fs = std::filesystem;
  std::error_code failure;
  fs::directory_iterator descriptor("/proc/" + std::to_string(service.pid) + "/fd", failure);
  if (failure == std::errc::permission_denied) return refuse_other_user(service);
  for (std::error_code closed; descriptor != fs::directory_iterator();
       descriptor.increment(failure))
    if (fs::equivalent(descriptor->path(), service.locked_file, closed)) return true;
  return false;
}

bool is_still_locked(const RunningService& service) {
  const arena::OsFile file(open(service.locked_file.c_str(), O_RDONLY | O_CLOEXEC));
  return file.is_open() && arena::is_byte_locked(file, 0);
}

// Sends SIGTERM to the service, and waits until it has exited. It signals no process that does not
// have the file open. Errors: no_permission; io_error if this process cannot see the service;
// wait_timeout, and the service still stops later.
Result<void> stop_service(const RunningService& service, std::chrono::milliseconds timeout) {
  CASBOOK_ASSERT(timeout.count() >= 0);
  // The descriptor keeps naming this process, even if another one gets its ID after the check.
  const arena::OsFile process(static_cast<int>(syscall(SYS_pidfd_open, service.pid, 0)));
  if (!process.is_open() && errno != ESRCH && errno != EINVAL)
    return arena::os_error(errno, "cannot reach", describe_service(service));
  const auto is_service = process.is_open() ? has_locked_file_open(service) : Result<bool>(false);
  if (!is_service) return is_service.error();
  if (!*is_service && !is_still_locked(service)) return {};
  if (!*is_service)
    return base::error_of(
        Code::io_error, "cannot see the " + service.name +
                            " among this host's processes. Run this in the container that runs it");
  if (syscall(SYS_pidfd_send_signal, process.fd(), SIGTERM, nullptr, 0) != 0 && errno != ESRCH)
    return refuse_other_user(service);
  pollfd exit{.fd = process.fd(), .events = POLLIN};
  if (poll(&exit, 1, static_cast<int>(std::min<int64_t>(timeout.count(), INT32_MAX))) == 1)
    return {};
  return base::error_of(Code::wait_timeout,
                        describe_service(service) + ", was told to stop but is still running");
}

constexpr CommandText kStopText{
    "stop", "Stop the daemon and the gateways of a book",
    "The gateways send their outstanding replies. The daemon then syncs all payments\n"
    "and closes the book, which stays in memory. The command returns when they have\n"
    "exited, and does nothing if they are not running. Run it as their user or as\n"
    "root. If systemd runs them, systemctl start starts them again.\n"
    "\n"
    "Example:\n"
    "  casbook stop demo"};

struct StopArguments {
  std::string book;
  std::chrono::milliseconds timeout = std::chrono::minutes(10);
};

struct StoppedBook {
  BookLocation place;
  std::string journal;
};

// A daemon that is still rebuilding its book can be found only through its configuration.
Result<StoppedBook> find_stopped_book(const std::string& word, const std::string& directory) {
  const auto book = Book::observe(word, directory);
  if (book) return StoppedBook{{word, directory}, book->status().journal.directory};
  const auto path = find_config_file(word);
  if (!path && path.error().code != Code::bad_argument) return book.error();
  const auto config = path ? daemon::read_config(*path) : path.error();
  if (!config) return config.error();
  return StoppedBook{{config->book, config->create.directory}, config->journal.directory};
}

Result<std::optional<RunningService>> find_daemon(const StoppedBook& book) {
  const auto pid =
      book.journal.empty() ? std::nullopt : daemon::LockFile::find_holder(book.journal);
  // A command such as `restore` also locks a journal, and is stopped like a daemon.
  if (pid) return std::optional(RunningService{"daemon", *pid, book.journal + "/lock"});
  const auto is_served = arena::is_served(book.place.directory, book.place.name);
  if (!is_served && is_served.error().code == Code::no_permission) return is_served.error();
  if (!is_served || !*is_served) return std::optional<RunningService>();
  return base::error_of(Code::no_permission,
                        "the book is served, but this process cannot read the daemon's lock in " +
                            book.journal + ". Run this as root, where the daemon runs");
}

Result<Json> stop_book(const StopArguments& arguments, const Common& common) {
  const auto book = find_stopped_book(arguments.book, common.directory);
  const auto daemon = book ? find_daemon(*book) : book.error();
  if (!daemon) return daemon.error();
  Json said{{"stopped", book->place.name}, {"daemon", nullptr}, {"gateways", Json::array()}};
  for (const auto& gateway :
       daemon::read_gateway_statuses(book->place.directory, book->place.name)) {
    const RunningService service{"gateway", static_cast<pid_t>(gateway.get("process_id")),
                                 gateway.path};
    if (auto stopped = stop_service(service, arguments.timeout); !stopped) return stopped.error();
    said["gateways"].push_back(service.pid);
  }
  if (!*daemon) return said;
  if (auto stopped = stop_service(**daemon, arguments.timeout); !stopped) return stopped.error();
  said["daemon"] = (*daemon)->pid;
  return said;
}

ExitCode run_stop(const StopArguments& arguments, const Common& common) {
  const auto said = stop_book(arguments, common);
  if (!said) return refuse(common, said.error());
  print_object(*said, common.json);
  return ExitCode::done;
}

}  // namespace

void add_stop_command(Menu& menu) {
  auto arguments = std::make_shared<StopArguments>();
  CLI::App& command = add_with_book(menu, menu.root(), kStopText, arguments, run_stop);
  add_duration(command, "--timeout", arguments->timeout, "How long to wait for each process")
      ->default_str("10m");
}

}  // namespace casbook::cli
