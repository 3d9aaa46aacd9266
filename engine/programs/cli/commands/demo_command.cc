// demo: runs the separate program in engine/programs/demo.
#include <filesystem>

#include "cli/arguments.h"
#include "cli/menu.h"
#include "cli/own_program.h"
#include "shared/demo_options.h"

namespace casbook::cli {

namespace {

constexpr CommandText kDemoText{
    "demo", "Kill the daemon and paying processes, then check the money",
    "The demo serves a temporary book with the daemon. An order service submits generated\n"
    "payments in durable batches. Two workers make payouts under leases, guarded by fencing\n"
    "tokens. A risk process reads consistent snapshots. Meanwhile, the demo kills and pauses the\n"
    "workers, and kills and restarts the daemon. At the end it deletes the book from shared\n"
    "memory, lets a new daemon rebuild it from the journal, and compares it with every\n"
    "acknowledged answer. The exit code is 1 if one of the final checks fails.\n"
    "\n"
    "The journal is in the first of TMPDIR, /var/tmp and /tmp that is on a disk. The demo\n"
    "removes the book and the journal when it ends.\n"
    "\n"
    "Examples:\n"
    "  casbook demo\n"
    "  casbook demo --seconds 40 --payments 7000000 --json"};

}  // namespace

void add_demo_command(Menu& menu) {
  auto options = std::make_shared<DemoOptions>();
  CLI::App& command = menu.command(menu.root(), kDemoText, [options](const Common& common) {
    options->directory = common.directory;
    options->json = common.json;
    std::error_code ignored;  // Without /proc, become_program() fails too.
    options->command = std::filesystem::read_symlink("/proc/self/exe", ignored);
    return become_program("demo", options->words());
  });
  add_whole_number(command, "--seconds", options->seconds,
                   "Maximum duration of the payments in seconds")
      ->capture_default_str();
  add_whole_number(command, "--payments", options->payments,
                   "Maximum number of payments, reduced if disk space is short")
      ->capture_default_str();
  add_whole_number(command, "--seed", options->seed, "Random seed for the generated payments")
      ->capture_default_str();
}

}  // namespace casbook::cli
