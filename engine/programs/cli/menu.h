// The subcommands: how one is named, documented and run, and what they have in common.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include <CLI/CLI.hpp>

#include <casbook/result.h>

#include "shared/exit_code.h"

namespace casbook::cli {

// Options of every subcommand.
struct Common {
  std::string directory = "/dev/shm";
  bool json = false;
  std::vector<std::string> after_dashes{};  // as given: CLI11 takes "[a,b]" for two words
  std::vector<std::string> words{};         // of the whole command line
  size_t bracketed_words = 0;               // how many arguments have that form
};

bool is_bracketed(std::string_view word);

struct CommandText {
  const char* name;
  const char* purpose;
  const char* more;  // shown below the options: what to know, and examples
};

class Menu {
 public:
  using Action = std::function<ExitCode(const Common&)>;

  Menu();
  Menu(const Menu&) = delete;
  Menu& operator=(const Menu&) = delete;

  CLI::App& root() { return app_; }
  // A word before others: "account" of "account open".
  CLI::App& group(const char* name, const char* purpose);
  CLI::App& command(CLI::App& parent, const CommandText& text, Action action);
  // Without --dir as the directory of the books: it means another one there, or none.
  CLI::App& plain_command(CLI::App& parent, const CommandText& text, Action action);
  // Parses, then runs the one that was named. Wrong usage: a message that names the argument, on
  // stderr.
  ExitCode run(int argc, const char* const* argv);

 private:
  ExitCode explain(const CLI::ParseError& error);
  Result<void> resolve_book();

  CLI::App app_;
  Common common_;
  Action chosen_;
};

// Each file of subcommands brings one of these.
void add_help_commands(Menu& menu);
void add_init_command(Menu& menu);
void add_book_commands(Menu& menu);
void add_resize_commands(Menu& menu);
void add_status_commands(Menu& menu);
void add_top_command(Menu& menu);
void add_care_commands(Menu& menu);
void add_account_commands(Menu& menu);
void add_balance_command(Menu& menu);
void add_payment_commands(Menu& menu);
void add_pay_commands(Menu& menu, CLI::App& payment_group);
void add_account_list(Menu& menu, CLI::App& account_group);
void add_account_import(Menu& menu, CLI::App& account_group);
void add_ledger_commands(Menu& menu);
void add_config_commands(Menu& menu);
void add_feed_command(Menu& menu);
void add_hold_commands(Menu& menu);
void add_statement_command(Menu& menu);
void add_health_commands(Menu& menu);
void add_log_commands(Menu& menu);
void add_lease_commands(Menu& menu);
void add_apply_command(Menu& menu);
void add_file_commands(Menu& menu);
void add_demo_command(Menu& menu);
void add_document_commands(Menu& menu);
void add_serve_command(Menu& menu);
void add_format_command(Menu& menu);
void add_stop_command(Menu& menu);
void add_gateway_command(Menu& menu);
void add_groups_commands(Menu& menu);
void add_backup_commands(Menu& menu);
void add_journal_commands(Menu& menu);
void add_drop_history_command(Menu& menu, CLI::App& group);
void add_carry_over_command(Menu& menu, CLI::App& group);
void add_restore_command(Menu& menu);
void add_renumber_command(Menu& menu, CLI::App& group);
void add_cluster_commands(Menu& menu);

}  // namespace casbook::cli
