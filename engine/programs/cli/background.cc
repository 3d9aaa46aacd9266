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
#include "shared/progress_ticker.h"

namespace casbook::cli {

namespace {

constexpr int kReadyTimeoutMs = 60'000;

[[noreturn]] void become_background(const arena::OsFile& log, const BackgroundProgram& program,
                                    int ready_pipe) {
  setsid();
  dup2(arena::OsFile(open("/dev/null", O_RDONLY | O_CLOEXEC)).fd(), STDIN_FILENO);
  dup2(log.fd(), STDOUT_FILENO);
  dup2(log.fd(), STDERR_FILENO);
  std::exit(program.run(ready_pipe));
}

Result<pid_t> await_readiness(const BackgroundProgram& program, pid_t child,
                              const arena::OsFile& pipe) {
  const ProgressTicker ticker("starting the " + program.name);
  pollfd report{.fd = pipe.fd(), .events = POLLIN};
  if (poll(&report, 1, kReadyTimeoutMs) != 1)
    return base::error_of(Code::wait_timeout, "the " + program.name + ", process " +
                                                  std::to_string(child) +
                                                  ", is still starting. See " + program.log);
  if (report.revents & POLLIN) return child;
  int status = 0;
  waitpid(child, &status, 0);
  std::ifstream log(program.log);
  Error error = read_child_error(status, log);
  error.detail += ". The new " + program.name + " has exited, and its log is " + program.log;
  return error;
}

}  // namespace

std::string name_log_file(std::string journal_directory, const std::string& ending) {
  while (journal_directory.ends_with('/')) journal_directory.pop_back();
  return journal_directory + ending;
}

Result<pid_t> start_in_background(const BackgroundProgram& program) {
  const std::string& log = program.log;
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
    become_background(file, program, ends[1]);
  }
  close(ends[1]);
  if (child < 0) return arena::os_error(errno, "fork", "the " + program.name);
  return await_readiness(program, child, reader);
}

Error read_child_error(int status, std::istream& output) {
  std::string last;
  for (std::string line; std::getline(output, line);) last = line;
  const bool is_usage =
      WIFEXITED(status) && WEXITSTATUS(status) == static_cast<int>(ExitCode::usage);
  const Code code = is_usage ? Code::bad_argument : Code::io_error;
  constexpr std::string_view kErrorPrefix = "casbook: ";
  if (!last.starts_with(kErrorPrefix))
    return base::error_of(code, "the last line of its output is: " + last);
  return {
      .code = code, .detail = last.substr(kErrorPrefix.size()), .reason = base::Reason::verbatim};
}

}  // namespace casbook::cli
