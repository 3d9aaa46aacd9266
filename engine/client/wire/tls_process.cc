// Runs a TLS tunnel in the program casbook-tls, which gets only its descriptors and its settings.
#include <algorithm>
#include <csignal>

#include <spawn.h>
#include <sys/wait.h>

#include "base/error.h"
#include "client/wire/tls_tunnel.h"
#include "support/find_program.h"

namespace casbook::client {

namespace {

struct TunnelProcess final : TunnelRunner {
  ~TunnelProcess() override {
    // The program may have reaped the child, whose PID is then another process's.
    if (child < 0 || waitpid(child, nullptr, WNOHANG) != 0) return;
    kill(child, SIGKILL);
    waitpid(child, nullptr, 0);
  }

  pid_t child = -1;
};

}  // namespace

Result<std::unique_ptr<TunnelRunner>> TunnelRunner::start(Ends ends, std::string host,
                                                          std::vector<std::string> environment) {
  auto program = find_program("tls", "rediss://");
  if (!program) return base::bad_argument(program.error().detail);
  char* const words[] = {program->data(), host.data(), nullptr};
  std::vector<char*> variables(environment.size() + 1);
  std::ranges::transform(environment, variables.begin(), [](auto& one) { return one.data(); });
  auto process = std::make_unique<TunnelProcess>();
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  posix_spawn_file_actions_adddup2(&actions, ends.server.fd(), STDOUT_FILENO);
  posix_spawn_file_actions_adddup2(&actions, ends.client.fd(), STDIN_FILENO);
  posix_spawn_file_actions_adddup2(&actions, ends.errors.fd(), STDERR_FILENO);
  posix_spawn_file_actions_addclosefrom_np(&actions, STDERR_FILENO + 1);
  const int failure =
      posix_spawn(&process->child, words[0], &actions, nullptr, words, variables.data());
  posix_spawn_file_actions_destroy(&actions);
  if (failure != 0) return arena::os_error(failure, "start", *program);
  return std::unique_ptr<TunnelRunner>(std::move(process));
}

}  // namespace casbook::client
