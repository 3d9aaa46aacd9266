// The options and the help of `apply`.
#pragma once

#include "cli/book_options.h"
#include "files/plan/whole_file.h"
#include "service/limits_text.h"

namespace casbook::cli {

struct ApplyArguments {
  std::string book, file, rejects, status_report;
  std::string template_path, saved_template;
  files::PlanOptions plan;
  service::LimitsText limits;  // of the accounts that it opens
  files::ExpectedFile expected;
  service::LevelOptions level;  // its timeout also limits each wait for a leader
  bool is_unguarded = false;
  bool checks_first = false;
  bool retries_refused = false;
  bool is_new_message = false;
  std::vector<std::string> repeated;
  std::vector<std::string> accepted;
};

// Returns the text that the help has after the options.
std::string describe_apply();
// Adds the options that say how any table is read.
void add_table_options(CLI::App& command, files::PlanOptions& options);
// `arguments` must outlive `command`.
void add_apply_options(CLI::App& command, ApplyArguments& arguments);
// Returns the name under which the book records the table at this path.
std::string name_table(const std::string& path);

// Returns "" if no rejects file is to be written.
std::string find_rejects_path(const ApplyArguments& arguments);
// Returns bad_argument for a value or a combination that the parser cannot refuse by itself.
Result<void> check_apply_arguments(const ApplyArguments& arguments);

}  // namespace casbook::cli
