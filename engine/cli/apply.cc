// apply: the payments of a file, by several processes, each exactly once.
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <thread>

#include "cli/answers.h"
#include "cli/apply_accounts.h"
#include "cli/apply_leader.h"
#include "cli/apply_summary.h"
#include "cli/arguments.h"
#include "cli/changed_ids.h"
#include "cli/progress_bar.h"
#include "cli/whole_file.h"

namespace casbook::cli {

namespace {

constexpr CommandText kApplyText{
    "apply", "Send the payments of a CSV file, each exactly once",
    "The file has a header and, in any order, the columns payment_id, debit_account,\n"
    "credit_account, amount, ledger, and perhaps code and time. Applying it again is safe: a\n"
    "payment id gets its first answer again (for the book's window, unless it carries its time).\n"
    "Rows are dealt to the processes by debit account: a payer's rows are sent in their order,\n"
    "rows of different payers are not. A process that is killed is replaced. Rows that moved no\n"
    "money are listed in the rejects file, with their line, the reason, and whether it is final.\n"
    "\n"
    "A transfer that breaks off leaves a file that ends within a row. Such a row is not paid, nor\n"
    "is a last row without a line end, unless it ends with an amount that has as many decimals as\n"
    "those above, or with a ledger that stands above. A file that is cut between two rows looks\n"
    "whole: only --expect-rows and --expect-total find it, and then nothing is paid.\n"
    "\n"
    "A spreadsheet takes ids for numbers and changes them: 7.30048E+14, 7300481.0, zeros behind\n"
    "the 15th digit, #NAME?. Nothing of such a file is paid, or it would be paid again under the\n"
    "right ids. Zeros that a spreadsheet took away in front of an id cannot be seen.\n"
    "\n"
    "In a group of hosts a row is answered when a majority has it. An election is waited for. "
    "When\n"
    "another host leads, it ends and names that host: apply the same file there.\n"
    "\n"
    "Exit code 0: every row executed or replayed; 1: some refused or rejected, as in a file that\n"
    "is cut; 2: the file was refused and nothing is paid; 3: a process could not work on, or the\n"
    "rejects could not be written; 4: some rows without an answer (as after SIGINT): apply the\n"
    "same file again.\n"
    "\n"
    "Examples:\n"
    "  casbook apply demo payments.csv --processes 4\n"
    "  casbook apply demo payments.csv --processes 4 --open-accounts --min-available 0\n"
    "  casbook apply demo payments.csv --rejects failed.csv --json\n"
    "  casbook apply demo payments.csv --expect-rows 5 --expect-total 7166.40\n"
    "  casbook apply demo payments.csv --expect-total EUR=7166.40 --expect-total CZK=96.10"};

constexpr uint64_t kProcessesMax = 256;

struct ApplyArguments {
  std::string book, file, rejects;
  uint64_t processes = std::max(1u, std::thread::hardware_concurrency());
  bool open_accounts = false;
  LimitsText limits;  // of the accounts that it opens
  ExpectedFile expected;
  bool ids_as_written = false;
  std::chrono::milliseconds wait = std::chrono::seconds(5);
};

// All of it before anything is paid: also a pipe.
Result<std::string> read_file(const std::string& path) {
  constexpr size_t kPieceBytes = 1 << 20;
  std::string text;
  std::FILE* file = std::fopen(path.c_str(), "re");
  bool is_read = file != nullptr;
  for (size_t bytes = 1; is_read && bytes > 0;) {
    const size_t before = text.size();
    text.resize(before + kPieceBytes);
    bytes = std::fread(text.data() + before, 1, kPieceBytes, file);
    text.resize(before + bytes);
    is_read = std::ferror(file) == 0;
  }
  const int failure = errno;
  if (file) std::fclose(file);
  if (is_read) return text;
  return Error{.code = Code::io_error,
               .detail = "FILE: cannot read " + path + ": " + std::strerror(failure)};
}

// The book is attached only while it is asked.
Result<Plan> make_checked_plan(const ApplyArguments& arguments, const Common& common) {
  auto book = Book::observe(arguments.book, common.directory);
  if (!book) return book.error();
  auto text = read_file(arguments.file);
  if (!text) return text.error();
  // A host that does not lead may have an empty book for now: that is no fault of the file.
  if (!await_leading(*book, std::chrono::steady_clock::now() + arguments.wait) &&
      book->ledgers().empty())
    return Error{.code = Code::not_leader,
                 .detail = explain_leader(arguments.book, common.directory)};
  auto plan = make_plan(*text, book->ledgers(), static_cast<uint32_t>(arguments.processes));
  if (!plan) return plan;
  if (auto whole = check_whole(*plan, arguments.expected); !whole) return whole.error();
  if (arguments.ids_as_written) return plan;
  if (auto unchanged = check_for_changed_ids(*plan, *book); !unchanged) return unchanged.error();
  return plan;
}

Result<Plan> prepare(const ApplyArguments& arguments, const Common& common) {
  auto plan = make_checked_plan(arguments, common);
  if (!plan || !arguments.open_accounts) return plan;
  auto opened = open_missing_accounts(arguments.book, common.directory, *plan, arguments.limits);
  if (!opened) return opened.error();
  return plan;
}

void report_workers(const CrewReport& crew, const ApplySummary& summary,
                    const std::string& leader) {
  for (const Code code : crew.failures)
    print_error(std::string("a process ended: ") + Error{.code = code, .detail = {}}.message());
  for (const uint32_t worker : crew.given_up)
    print_error("process " + std::to_string(worker) + " died again and again; its rows are left");
  if (summary.unanswered > 0)
    print_error(std::to_string(summary.unanswered) +
                " rows have no answer: " + (leader.empty() ? "apply the same file again" : leader));
  else if (!leader.empty())
    print_error("nothing was sent: " + leader);
}

ExitCode apply(const ApplyArguments& arguments, const Common& common) {
  if (arguments.processes < 1 || arguments.processes > kProcessesMax)
    return refuse_usage(common, "--processes: expected 1 to " + std::to_string(kProcessesMax));
  if (arguments.wait < std::chrono::milliseconds(100) || arguments.wait > std::chrono::hours(24))
    return refuse_usage(common, "--wait: expected 100ms to 24h");
  std::error_code is_missing;
  if (std::filesystem::equivalent(arguments.file, arguments.rejects, is_missing))
    return refuse_usage(common, "--rejects: expected another file than FILE");
  RejectsFile rejects(arguments.rejects.empty() ? arguments.file + ".rejects.csv"
                                                : arguments.rejects);
  if (auto opened = rejects.open(); !opened) return refuse(common, opened.error());
  auto plan = prepare(arguments, common);
  if (!plan) return refuse(common, plan.error());
  const ApplyBoard board(plan->orders.size(), plan->shares.size());
  const ApplySetting setting{arguments.book, common.directory, *plan, board, arguments.wait};
  CrewReport crew;
  {
    ProgressBar bar(plan->orders.size());
    crew = run_crew(setting, [&bar](uint64_t answered) { bar.show(answered); });
  }
  const bool has_lost_leader = board.control[0].lost_leader.load_relaxed() != 0;
  const std::string leader =
      has_lost_leader ? explain_leader(arguments.book, common.directory) : "";
  const ApplySummary summary = sum_up(*plan, board, leader, rejects);
  const auto written = rejects.finish();
  print_object(summary_json(summary, crew), common.json);
  if (!written)
    print_error(written.error().detail + ": apply the same file again to have the list");
  report_workers(crew, summary, leader);
  if (summary.is_cut)
    print_error(explain_cut(*plan) +
                ". Get the whole file and apply it: what is paid is not paid again");
  return crew.failures.empty() && written ? summary.exit_code() : ExitCode::environment;
}

}  // namespace

void add_apply_command(Menu& menu) {
  auto arguments = std::make_shared<ApplyArguments>();
  CLI::App& command = menu.command(menu.root(), kApplyText, [arguments](const Common& common) {
    return apply(*arguments, common);
  });
  add_book(command, arguments->book);
  command.add_option("FILE", arguments->file, "CSV file with a header")->required()->type_name("");
  add_whole_number(command, "--processes", arguments->processes, "Processes that send, 1 to 256")
      ->default_str(std::to_string(arguments->processes));
  CLI::Option* open = command.add_flag("--open-accounts", arguments->open_accounts,
                                       "Open the accounts that are missing, in their row's ledger");
  add_amount(command, "--min-available", arguments->limits.min_available,
             "Limit of every account that this opens (no limit unless given)")
      ->needs(open);
  command.add_option("--rejects", arguments->rejects, "Where rows that moved no money are listed")
      ->type_name("PATH")
      ->default_str("FILE.rejects.csv");
  add_whole_number(command, "--expect-rows", arguments->expected.rows,
                   "Pay nothing unless the file has so many rows below its header");
  command
      .add_option("--expect-total", arguments->expected.totals,
                  "Pay nothing unless the amounts of the file sum up to this; once for each ledger")
      ->type_name("[LEDGER=]AMOUNT")
      ->allow_extra_args(false);
  add_duration(command, "--wait", arguments->wait,
               "In a group: each wait for a leader or a majority")
      ->default_str("5s");
  command.add_flag("--ids-as-written", arguments->ids_as_written,
                   "Take ids that look as if a spreadsheet had changed them");
}

}  // namespace casbook::cli
