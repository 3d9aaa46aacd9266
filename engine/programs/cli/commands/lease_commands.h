// Code that the subcommands of `casbook lease` share.
#pragma once

#include "cli/answers.h"
#include "cli/book_options.h"

namespace casbook::cli {

struct LeaseArguments {
  std::string book, name;
  std::string lease;  // the name under which the book has it
  std::vector<std::string> more_names;
  Position token;
  bool has_token = false, may_shorten = false, until_asked = false;
  std::chrono::milliseconds grace{10'000};
  AcquireOptions options{.detached = true};
  service::LevelOptions level;  // A grant always waits for the best level.

  std::optional<Position> chosen_token() const {
    return has_token ? std::optional(token) : std::nullopt;
  }
};

// Adds a subcommand with the arguments BOOK and NAME, and options to it.
struct LeaseCommand {
  using Run = ExitCode (*)(const LeaseArguments&, const Common&);
  LeaseCommand(Menu& menu, CLI::App& group, const CommandText& text, Run run);

  CLI::Option* add_token(const std::string& purpose) const;
  CLI::Option* add_ttl(const std::string& purpose) const;
  CLI::Option* add_permits() const;
  // Adds --wait, --value, --permits and --shared.
  void add_request() const;

  const std::shared_ptr<LeaseArguments> arguments = std::make_shared<LeaseArguments>();
  CLI::App& app;
};

// Returns the options with a value that also lets listings show a long name.
Result<AcquireOptions> describe_options(std::string_view name, AcquireOptions options);
// Waits until all that the book shows has reached the command's level.
Result<void> await_lease_change(const Book& book, const LeaseArguments& arguments,
                                const Common& common);
// Returns the refusal once no crash can undo the state that has caused it, or else why one can.
Error confirm_refusal(const Book& book, const Error& refusal, const LeaseArguments& arguments,
                      const Common& common);
// Reports that error for the lease of the arguments.
ExitCode refuse_lease(const Book& book, const Error& refusal, const LeaseArguments& arguments,
                      const Common& common);

// Returns text such as "2 minutes 5 seconds", "125000ms" for scripts, or "forever".
std::string remaining_text(std::chrono::nanoseconds remaining, bool is_for_scripts);
// Returns null for a lease that never expires.
Json remaining_seconds(std::chrono::nanoseconds remaining);

void add_lease_run_command(Menu& menu, CLI::App& group);
void add_lease_listing_commands(Menu& menu, CLI::App& group);

}  // namespace casbook::cli
