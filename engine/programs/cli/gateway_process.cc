#include "cli/gateway_process.h"

#include <array>
#include <cerrno>
#include <sstream>
#include <thread>

#include <fcntl.h>
#include <sys/wait.h>

#include "arena/os_file.h"
#include "base/error.h"
#include "cli/background.h"
#include "cli/own_program.h"
#include "maintenance/host/lock_file.h"

namespace casbook::cli {

namespace {

std::string read_until_closed(const arena::OsFile& pipe) {
  std::string text;
  std::array<char, 4096> piece{};
  for (ssize_t bytes = 0; (bytes = read(pipe.fd(), piece.data(), piece.size())) > 0;)
    text.append(piece.data(), static_cast<size_t>(bytes));
  return text;
}

// The daemon of a cluster is ready before it has built its book. The wait ends with the daemon.
void await_book(const daemon::Config& config) {
  constexpr std::chrono::milliseconds kPollPeriod{20};
  for (;; std::this_thread::sleep_for(kPollPeriod)) {
    const auto book = Book::observe(config.book, config.create.directory);
    if (book || book.error().code != Code::book_missing) return;
    if (!daemon::LockFile::find_holder(config.journal.directory)) return;
  }
}

}  // namespace

Result<std::string> run_gateway_program(std::vector<std::string> words) {
  std::array<int, 2> ends{};
  if (pipe2(ends.data(), O_CLOEXEC) != 0) return arena::os_error(errno, "open", "a pipe");
  const arena::OsFile reader(ends[0]);
  const pid_t child = fork();
  if (child == 0) {
    dup2(ends[1], STDOUT_FILENO);
    dup2(ends[1], STDERR_FILENO);
    _exit(static_cast<int>(become_program("gateway", std::move(words))));
  }
  close(ends[1]);
  if (child < 0) return arena::os_error(errno, "fork", "the gateway");
  std::istringstream output(read_until_closed(reader));
  int status = 0;
  waitpid(child, &status, 0);
  if (status == 0) return output.str();
  return read_child_error(status, output);
}

Result<void> check_gateway_config(const std::string& path) {
  const auto checked = run_gateway_program({"check", path, ""});
  if (checked) return {};
  Error error = checked.error();
  error.detail.insert(0, "the gateway cannot start: ");
  return error;
}

Result<Json> start_background_gateway(const std::string& path, const daemon::Config& config,
                                      const std::vector<std::string>& keys_and_values) {
  const auto run = [&](int ready_pipe) {
    await_book(config);
    fcntl(ready_pipe, F_SETFD, 0);  // The gateway's program inherits the pipe.
    std::vector<std::string> words{"serve", path, "", "ready_pipe", std::to_string(ready_pipe)};
    words.insert(words.end(), keys_and_values.begin(), keys_and_values.end());
    return static_cast<int>(become_program("gateway", std::move(words)));
  };
  const std::string log = name_log_file(config.journal.directory, ".gateway.log");
  const auto pid = start_in_background({.name = "gateway", .log = log, .run = run});
  if (!pid) return pid.error();
  return Json{{"pid", *pid}, {"log", log}};
}

}  // namespace casbook::cli
