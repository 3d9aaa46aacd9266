// The command `casbook`: the library's calls for shells and scripts.
#include <cstdio>
#include <cstdlib>
#include <new>

#include <signal.h>
#include <unistd.h>

#include "base/processor.h"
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
  add_init_command(menu);
  add_book_commands(menu);
  add_health_commands(menu);
  add_resize_commands(menu);
  add_status_commands(menu);
  add_top_command(menu);
  add_care_commands(menu);
  add_ledger_commands(menu);
  add_config_commands(menu);
  add_account_commands(menu);
  add_balance_command(menu);
  add_payment_commands(menu);
  add_hold_commands(menu);
  add_apply_command(menu);
  add_file_commands(menu);
  add_statement_command(menu);
  add_log_commands(menu);
  add_feed_command(menu);
  add_lease_commands(menu);
  add_serve_command(menu);
  add_stop_command(menu);
  add_gateway_command(menu);
  add_groups_commands(menu);
  add_backup_commands(menu);
  add_journal_commands(menu);
  add_cluster_commands(menu);
  add_demo_command(menu);
  add_help_commands(menu);
  add_document_commands(menu);
  const ExitCode code = menu.run(argc, argv);
  if (!finish_output() && code == ExitCode::done) return static_cast<int>(ExitCode::environment);
  return static_cast<int>(code);
}
