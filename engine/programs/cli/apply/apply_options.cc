#include "cli/apply/apply_options.h"

#include <filesystem>

#include <unistd.h>
#include "base/error.h"
#include "cli/apply/confirmation.h"
#include "cli/job_guards.h"
#include "shared/output.h"

namespace casbook::cli {

namespace {

constexpr const char* kApplyForms =
    "FILE is a table such as CSV, or an ISO 20022 pain.001 message. Use - for standard input.\n"
    "Rows are paid in order, and applying a file again pays no row twice. Unpaid rows go to\n"
    "the rejects file. To ask what became of a file's orders, use casbook file.\n"
    "\n"
    "A table needs the first five of these columns. reference/file-formats.md has the others.\n"
    "Any further column must be ignored by name.\n";

constexpr const char* kApplyRules =
    "\n"
    "The exit status is 0 if every row is paid, 1 if some are declined, and 2 if the whole file "
    "was\n"
    "refused. With status 3 or 4, any row may be paid: apply the same file again.\n"
    "\n"
    "Examples:\n"
    "  casbook apply demo payments.csv --check\n"
    "  casbook apply demo payments.csv --expect-rows 5 --expect-total 7166.40\n"
    "  casbook apply demo payouts.csv --debit bank --ledger EUR --batch 2026-03";

// Moves these options of the help under a heading of their own.
void group_options(CLI::App& command, const char* heading,
                   std::initializer_list<const char*> names) {
  for (const char* name : names) command.get_option(name)->group(heading);
}

void add_form_options(CLI::App& command, files::FileOptions& file) {
  command
      .add_option("--header", file.header,
                  "For a file without a header, its headings in order, such as payee,,amount")
      ->type_name("LIST");
  command
      .add_option("--bank-codes", file.bank_codes,
                  "Identify accounts as BANK/NUMBER (use), or by NUMBER alone (ignore)")
      ->check(CLI::IsMember({"use", "ignore"}));
  command
      .add_option("--pay-status", file.payable_statuses,
                  "Pay only rows with this status. Repeat the option for each status")
      ->type_name("STATUS")
      ->allow_extra_args(false);
}

CLI::Validator expect_name() {
  return {[](const std::string& name) {
            return files::trim_blanks(name).empty() ? "expected a name" : "";
          },
          ""};
}

void add_payout_options(CLI::App& command, files::FileOptions& file) {
  add_id(command, "--debit", file.debit_account,
         "Payer of all rows, for a file without that column");
  command
      .add_option("--batch", file.batch,
                  "For a file without payment IDs, make them from this name and each row's content")
      ->type_name("NAME")
      ->check(expect_name());
}

void add_overruling_options(CLI::App& command, ApplyArguments& arguments) {
  command.add_flag("--new-message", arguments.is_new_message,
                   "Confirm that this pain.001 is not a version of a similar one that was applied");
  command
      .add_option("--repeats", arguments.repeated,
                  "Confirm that the orders of this earlier file are due once more")
      ->type_name("NAME")
      ->allow_extra_args(false);
  add_accept_option(command, arguments.accepted);
}

bool is_stream(const std::string& path) {
  return path == "-" || path == "/dev/stdin" || path.starts_with("/dev/fd/");
}

// Neither file needs to exist.
bool is_same_path(const std::string& one, const std::string& other) {
  std::error_code unknown;
  const auto resolve = [&](const std::string& path) {
    return std::filesystem::weakly_canonical(std::filesystem::absolute(path, unknown), unknown);
  };
  return std::filesystem::equivalent(one, other, unknown) || resolve(one) == resolve(other);
}

}  // namespace

std::string describe_apply() { return kApplyForms + files::describe_columns() + kApplyRules; }

void add_table_options(CLI::App& command, files::PlanOptions& options) {
  files::FileOptions& file = options.file;
  command
      .add_option("--column", file.columns,
                  "Read the file's column HEADING as COLUMN. With an empty HEADING, ignore COLUMN")
      ->type_name("COLUMN=HEADING")
      ->allow_extra_args(false);
  command.add_option("--ignore-column", file.ignored_columns, "Do not read the column HEADING")
      ->type_name("HEADING")
      ->allow_extra_args(false);
  command
      .add_option("--units", file.units, "Whether the amount 100 is 100.00 (major) or 1.00 (minor)")
      ->check(CLI::IsMember({"major", "minor"}));
  command
      .add_option("--decimal", file.decimal,
                  "Decimal separator, for amounts such as 1.234 or 1,234")
      ->check(CLI::IsMember({"point", "comma"}));
  command.add_option("--dates", file.dates, "Order of day and month, for dates such as 03/04/2026")
      ->check(CLI::IsMember({"dmy", "mdy", "ymd"}));
  command
      .add_option("--encoding", file.encoding,
                  "Encoding of FILE, such as windows-1250 (default: Unicode)")
      ->type_name("NAME");
  command.add_option("--ledger", file.ledger, "Ledger of the rows that name none")
      ->type_name("NAME")
      ->check(expect_name());
  command.add_flag("--ids-as-written", options.ids_as_written,
                   "Accept IDs that look damaged, or like the label of a totals row");
}

void add_apply_options(CLI::App& command, ApplyArguments& arguments) {
  command.add_option("FILE", arguments.file, "Table with a header row, or pain.001 message")
      ->required()
      ->type_name("");
  command.add_flag("--check", arguments.plan.only_checks,
                   "Report what would happen, and pay nothing");
  command
      .add_flag("--check-first", arguments.checks_first,
                "Pay nothing if --check would find a row that is not paid")
      ->excludes("--check");
  command.add_flag("--retry-refused", arguments.retries_refused,
                   "Try again the rows that the book has refused, or has reported as rejected");
  add_table_options(command, arguments.plan);
  add_form_options(command, arguments.plan.file);
  add_payout_options(command, arguments.plan.file);
  command
      .add_option("--template", arguments.template_path,
                  "Read FILE with the options that are saved here")
      ->type_name("PATH");
  command
      .add_option("--save-template", arguments.saved_template,
                  "Save the options that say how FILE is read")
      ->type_name("PATH");
  CLI::Option* open = command.add_flag("--open-accounts", arguments.plan.opens_accounts,
                                       "Open each missing payee, in the ledger of its row");
  add_limit(command, "--min-available", arguments.limits.min_available,
            "Lowest available balance of the accounts that are opened (default: 0)")
      ->needs(open);
  command
      .add_option("--rejects", arguments.rejects,
                  "File that receives the unpaid and unanswered rows")
      ->type_name("PATH")
      ->default_str("FILE.rejects.csv");
  command
      .add_option("--status-report", arguments.status_report,
                  "For a pain.001, write the status of each transfer to this file, as a pain.002")
      ->type_name("PATH")
      ->excludes("--check");
  add_whole_number(command, "--expect-rows", arguments.expected.rows,
                   "Pay nothing unless the file has this many rows after its header");
  command
      .add_option(
          "--expect-total", arguments.expected.totals,
          "Pay nothing unless the amounts add up to this. Repeat the option for each ledger")
      ->type_name("[LEDGER=]AMOUNT")
      ->allow_extra_args(false);
  command.add_flag("--last-row-complete", arguments.expected.is_last_row_complete,
                   "Confirm that a last row without a newline is not truncated");
  add_duration(command, "--wait,--timeout", arguments.level.timeout,
               "Longest time to wait for a level, or for a cluster's leader")
      ->default_str("5s");
  add_level_flags(command, arguments.level);
  add_unguarded_flag(command, arguments.is_unguarded);
  add_overruling_options(command, arguments);
  group_options(command, "Options for files in other forms",
                {"--column", "--ignore-column", "--header", "--decimal", "--units", "--dates",
                 "--encoding", "--bank-codes", "--pay-status", "--debit", "--ledger", "--batch",
                 "--template", "--save-template"});
  group_options(
      command, "Options that overrule a refusal",
      {"--last-row-complete", "--new-message", "--repeats", "--accept", "--ids-as-written"});
}

std::string name_table(const std::string& path) {
  return is_stream(path) ? "stdin" : std::filesystem::path(path).filename().string();
}

std::string find_rejects_path(const ApplyArguments& arguments) {
  namespace fs = std::filesystem;
  std::error_code unknown;
  if (!arguments.rejects.empty() || arguments.plan.only_checks) return arguments.rejects;
  if (fs::is_directory(arguments.file, unknown)) return "";
  const std::string name = name_table(arguments.file) + ".rejects.csv";
  const fs::path beside = is_stream(arguments.file) ? "" : fs::path(arguments.file).parent_path();
  for (const fs::path& folder : {beside, fs::path()})
    if (access((folder / ".").c_str(), W_OK) == 0) return folder / name;
  return "";
}

Result<void> check_apply_arguments(const ApplyArguments& arguments) {
  const std::chrono::milliseconds wait = arguments.level.timeout;
  if (wait < std::chrono::milliseconds(100) || wait > std::chrono::hours(24))
    return base::bad_argument("--wait: expected 100ms to 24h");
  std::error_code is_missing;
  if (std::filesystem::equivalent(arguments.file, arguments.rejects, is_missing))
    return base::bad_argument("--rejects: expected a path other than FILE");
  if (!arguments.saved_template.empty() && is_same_path(arguments.saved_template, arguments.file))
    return base::bad_argument("--save-template: expected a path other than FILE");
  for (const std::string& other : {arguments.file, find_rejects_path(arguments)})
    if (!arguments.status_report.empty() && is_same_path(arguments.status_report, other))
      return base::bad_argument(
          "--status-report: expected a path other than FILE and the rejects file");
  return {};
}

}  // namespace casbook::cli
