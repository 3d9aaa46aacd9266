// The guard of `lease run`: a process between the runner and its command.
//
//   runner --fork--> guard --fork--> command, in a process group of its own
//
// The guard is a subreaper, so every process that the command starts stays below it, also after
// setsid() or a double fork. It kills them all when the command has ended, when the runner is gone,
// or when a timer runs out that the runner keeps setting. Then it exits with the command's exit
// code.
#pragma once

#include <string>
#include <vector>

#include <signal.h>

namespace casbook::cli {

constexpr int kJobSignalled = 128;  // plus the signal, as a shell reports it

struct GuardOptions {
  std::vector<std::string> command;
  int orders = -1;  // a socket: a byte asks for SIGTERM to all, and its end for SIGKILL
  int timer = -1;   // a timerfd
  sigset_t forwarded{}, command_mask{};
};

// Runs in a child of the runner, which has one thread.
[[noreturn]] void run_lease_guard(GuardOptions setting);

}  // namespace casbook::cli
