#include "cli/command_index.h"

#include <algorithm>
#include <array>

namespace casbook::cli {

namespace {

struct CommandSet {
  void (*add)(Menu&);
  std::array<std::string_view, 4> names;
};

// help, completion and manual are not named, because they describe all the other subcommands.
constexpr CommandSet kCommandSets[] = {
    {add_init_command, {"init"}},
    {add_book_commands, {"create", "destroy"}},
    {add_list_command, {"list"}},
    {add_health_commands, {"health"}},
    {add_resize_commands, {"resize", "upgrade"}},
    {add_status_commands, {"status", "sessions"}},
    {add_top_command, {"top"}},
    {add_care_commands, {"audit", "fsck", "quarantine", "unfollow"}},
    {add_ledger_commands, {"ledger"}},
    {add_config_commands, {"config"}},
    {add_account_commands, {"account"}},
    {add_balance_command, {"balance"}},
    {add_payment_commands, {"pay", "refund", "payment"}},
    {add_hold_commands, {"hold"}},
    {add_apply_command, {"apply"}},
    {add_file_commands, {"file"}},
    {add_statement_command, {"statement"}},
    {add_log_commands, {"log", "history"}},
    {add_feed_command, {"feed"}},
    {add_lease_commands, {"lease"}},
    {add_format_command, {"format"}},
    {add_serve_command, {"serve"}},
    {add_stop_command, {"stop"}},
    {add_gateway_command, {"gateway"}},
    {add_groups_commands, {"groups"}},
    {add_backup_commands, {"backup", "restore", "checkpoint"}},
    {add_journal_commands, {"journal"}},
    {add_cluster_commands, {"cluster"}},
    {add_demo_command, {"demo"}},
    {add_help_commands, {"version"}},
    {add_document_commands, {}}};

}  // namespace

void add_commands(Menu& menu, std::string_view first_argument) {
  for (const CommandSet& set : kCommandSets) {
    if (!first_argument.empty() && std::ranges::count(set.names, first_argument) != 0) {
      set.add(menu);
      return;
    }
  }
  for (const CommandSet& set : kCommandSets) set.add(menu);
}

}  // namespace casbook::cli
