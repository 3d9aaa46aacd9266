// The command `casbook`: the library's calls for shells and scripts.
#include <cstdio>
#include <cstdlib>
#include <new>

#include <signal.h>
#include <unistd.h>

#include "arena/os_file.h"
#include "base/processor.h"
#include "cli/command_index.h"
#include "cli/menu.h"
#include "shared/output.h"

// Before all other constructors: the compiler may use the newer instructions in any of them.
[[gnu::constructor(101)]] static void refuse_unfit_processor() {
  const char* const why = casbook::base::why_processor_is_unfit();
  if (!why) return;
  std::fprintf(stderr, "casbook: %s\n", why);
  _exit(static_cast<int>(casbook::cli::ExitCode::environment));
}

int main(int argc, char** argv) {
  casbook::arena::open_missing_streams();
  casbook::notify_user = casbook::cli::print_error;
  using namespace casbook::cli;
  // A write then fails with EPIPE, and a payment that is made is still answered by the exit code.
  signal(SIGPIPE, SIG_IGN);
  signal(SIGXFSZ, SIG_IGN);  // likewise EFBIG, beyond `ulimit -f`
  // As a kill, which every command and the daemon survive; but with the reason.
  std::set_new_handler([] {
    print_error(
        "no_memory: the process is out of memory. Free some memory, or raise ulimit -v (LimitAS= "
        "in systemd)");
    std::abort();
  });
  Menu menu;
  add_commands(menu, argc > 1 ? argv[1] : "");
  const ExitCode code = menu.run(argc, argv);
  if (!finish_output() && code == ExitCode::done) return static_cast<int>(ExitCode::environment);
  return static_cast<int>(code);
}
