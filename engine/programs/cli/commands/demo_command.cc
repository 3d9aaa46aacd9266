// demo: runs the separate program in engine/programs/demo.
#include "cli/arguments.h"
#include "cli/menu.h"
#include "cli/own_program.h"
#include "shared/demo_options.h"

namespace casbook::cli {

namespace {

constexpr CommandText kDemoText{
    "demo", "Kill and pause paying processes, then check the money",
    "The demo creates a temporary book and destroys it at the end. A gateway process submits\n"
    "generated payments and retries some of them. Two workers make payouts under leases, guarded\n"
    "by fencing tokens. A risk process reads consistent snapshots. Meanwhile, the demo kills and\n"
    "pauses the workers. The exit code is 1 if one of the final checks fails.\n"
    "\n"
    "Examples:\n"
    "  casbook demo\n"
    "  casbook demo --seconds 40 --json"};

}  // namespace

void add_demo_command(Menu& menu) {
  auto options = std::make_shared<DemoOptions>();
  CLI::App& command = menu.command(menu.root(), kDemoText, [options](const Common& common) {
    options->directory = common.directory;
    options->json = common.json;
    return become_program("demo", options->words());
  });
  add_whole_number(command, "--seconds", options->seconds, "Duration of the run in seconds")
      ->capture_default_str();
  add_whole_number(command, "--payments", options->payments,
                   "Maximum number of payments, reduced if memory is short")
      ->capture_default_str();
  add_whole_number(command, "--seed", options->seed, "Random seed for the generated payments")
      ->capture_default_str();
}

}  // namespace casbook::cli
