#include "cli/background.h"

#include <array>
#include <cerrno>
#include <cstdlib>
#include <fstream>

#include <fcntl.h>
#include <poll.h>
#include <sys/wait.h>

#include "base/error.h"
#include "journal/ownership.h"
#include "shared/exit_code.h"
#include "support/service_manager.h"

namespace casbook::cli {

namespace {

constexpr int kReadyTimeoutMs = 60'000;

Error read_failure(const std::string& log, int status) {
  std::string last;
  std::ifstream lines(log);
  for (std::string line; std::getline(lines, line);) last = line;
  const bool is_usage =
      WIFEXITED(status) && WEXITSTATUS(status) == static_cast<int>(ExitCode::usage);
  const Code code = is_usage ? Code::bad_argument : Code::io_error;
  constexpr std::string_view kErrorPrefix = "casbook: ";
  if (last.starts_with(kErrorPrefix))
    return {.code = code,
            .detail = last.substr(kErrorPrefix.size()) +
                      ". The daemon exited during startup, and its log is " + log,
            .reason = base::Reason::verbatim};
  return base::error_of(
      code, "the daemon exited during startup. The last line of " + log + " is: " + last);
}

[[noreturn]] void become_daemon(const arena::OsFile& log, const std::function<int()>& serve) {
  setsid();
  dup2(arena::OsFile(open("/dev/null", O_RDONLY | O_CLOEXEC)).fd(), STDIN_FILENO);
  dup2(log.fd(), STDOUT_FILENO);
  dup2(log.fd(), STDERR_FILENO);
  std::exit(serve());
}

}  // namespace

Result<pid_t> start_in_background(const std::string& log, const std::function<int()>& serve) {
  if (const std::string missing = journal::find_missing_parent(log); !missing.empty())
    return base::bad_argument(missing + " does not exist. Create or mount it");
  const arena::OsFile file(
      open(log.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC | O_NOFOLLOW, 0640));
  if (!file.is_open()) return journal::creation_error(errno, log);
  if (const auto owner = journal::find_inherited_owner(log))
    if (auto given = journal::give_file(file, log, *owner); !given) return given.error();
  std::array<int, 2> ends{};
  if (pipe2(ends.data(), O_CLOEXEC) != 0) return arena::os_error(errno, "open", "a pipe");
  arena::OsFile reader(ends[0]);
  const pid_t child = fork();
  if (child == 0) {
    reader.close();
    daemon::report_ready_to(ends[1]);
    become_daemon(file, serve);
  }
  close(ends[1]);
  if (child < 0) return arena::os_error(errno, "fork", "the daemon");
  pollfd report{.fd = reader.fd(), .events = POLLIN};
  if (poll(&report, 1, kReadyTimeoutMs) != 1)
    return base::error_of(Code::wait_timeout, "the daemon, process " + std::to_string(child) +
                                                  ", is still starting. See " + log);
  if (report.revents & POLLIN) return child;
  int status = 0;
  waitpid(child, &status, 0);
  return read_failure(log, status);
}

}  // namespace casbook::cli
