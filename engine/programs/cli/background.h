// Starts the daemon or the gateway in the background, for a host without a service manager.
#pragma once

#include <functional>
#include <istream>
#include <string>

#include <sys/types.h>

#include <casbook/result.h>

namespace casbook::cli {

struct BackgroundProgram {
  std::string name;  // for messages, such as "daemon"
  std::string log;
  // Runs in the child, and writes a byte to the pipe when it is ready. Returns the exit status.
  std::function<int(int ready_pipe)> run;
};

// Returns the path of a log file beside the journal's directory.
std::string name_log_file(std::string journal_directory, const std::string& ending);

// Runs the program in a child process with a session of its own, and appends its output to its log.
// Returns its process ID when it reports that it is ready. Precondition: this process has one
// thread. Errors: the last line of the log, if the child ends first; wait_timeout, after a minute,
// and the child keeps running.
Result<pid_t> start_in_background(const BackgroundProgram& program);

// Returns the error of a child that has ended with this status of waitpid(), and with this output.
Error read_child_error(int status, std::istream& output);

}  // namespace casbook::cli
