// apply: the payments of a file, by several processes, each exactly once.
#include <cmath>
#include <filesystem>
#include <numeric>
#include <thread>

#include "cli/answers.h"
#include "cli/apply/apply_accounts.h"
#include "cli/apply/apply_check.h"
#include "cli/apply/apply_crew.h"
#include "cli/apply/apply_leader.h"
#include "cli/apply/apply_summary.h"
#include "cli/apply/earlier_rejects.h"
#include "cli/apply/pain_matching.h"
#include "cli/apply/progress_bar.h"
#include "cli/apply/whole_file.h"
#include "cli/arguments.h"
#include "cli/levels.h"

namespace casbook::cli {

namespace {

constexpr const char* kApplyForms =
    "FILE is a table or ISO 20022 pain.001; - is standard input. A table may have commas,\n"
    "semicolons or tabs, decimal commas, title rows and further columns; be UTF-8, UTF-16 or in a\n"
    "code page; be compressed by gzip. What is ambiguous is refused: see --decimal and --dates.\n"
    "Its header names the first five of these, in any order and letter case:\n";

constexpr const char* kApplyRules =
    "  code            a number for reconciliation\n"
    "  execution_date  the row is not paid before that day\n"
    "  payment_kind    payment, hold (no credit account), capture, hold_void, refund\n"
    "  related_id      the hold of a capture, the payment of a refund\n"
    "  hold_ttl        30m, 7d, forever\n"
    "  link_id         rows that follow one another with the same are paid as a whole\n"
    "  postings        so many rows with one id and one account each are one payment\n"
    "  user_data       in place of a time: two numbers, like 7_0\n"
    "  debit_bank      the bank of an account number, such as a sort code or a BIC\n"
    "  credit_bank     the same for the payee; the account is then BANK/NUMBER\n"
    "A row is rejected if its status is one like Failed, or if a column like Date or Value date\n"
    "has a later day. --column status= and --column execution_date= turn these checks off.\n"
    "\n"
    "In pain.001 the payment id is made of MsgId, PmtInfId and the number of the transfer. To\n"
    "correct such a file, keep its MsgId and its paid transfers, in any order: only the others "
    "are\n"
    "paid. If a paid transfer is changed or missing, the file is refused. A new MsgId means new\n"
    "payments.\n"
    "\n"
    "Applying a file again is safe: a payment id gets its first answer again (for the book's\n"
    "window, unless it carries its time).\n"
    "Rows are dealt to the processes by debit account: a payer's rows are sent in their order,\n"
    "rows of different payers are not. A process that is killed is replaced. Rows that moved no\n"
    "money are listed in the rejects file, with their line, the reason, and whether it is final.\n"
    "Correct that file and apply it. A file with payment_kind, link_id or postings is sent in its\n"
    "order, by one process. An earlier rejects file with other rows is kept under a numbered "
    "name.\n"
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
    "It waits for the book's best level and prints the level reached. A lower level is a warning.\n"
    "With --durable or --quorum, a row that does not reach that level has no answer.\n"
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
    "  casbook apply demo payments.csv --check\n"
    "  casbook apply demo export.txt --column payment_id=Reference --decimal comma\n"
    "  casbook apply demo payments.csv --processes 4\n"
    "  casbook apply demo payments.csv --processes 4 --open-accounts --min-available 0\n"
    "  casbook apply demo payments.csv --rejects failed.csv --json\n"
    "  casbook apply demo payments.csv --expect-rows 5 --expect-total 7166.40\n"
    "  casbook apply demo payments.csv --expect-total EUR=7166.40 --expect-total CZK=96.10";

constexpr uint64_t kProcessesMax = 256;

struct ApplyArguments {
  std::string book, file, rejects;
  PlanOptions plan{.workers = std::max(1u, std::thread::hardware_concurrency())};
  LimitsText limits;  // of the accounts that it opens
  ExpectedFile expected;
  LevelOptions level;  // its timeout also limits each wait for a leader
  bool is_new_message = false;
};

bool leads_in_time(const Book& book, const ApplyArguments& arguments) {
  return await_leading(book, std::chrono::steady_clock::now() + arguments.level.timeout);
}

Error other_host_leads(const ApplyArguments& arguments, const Common& common) {
  return {.code = Code::not_leader, .detail = explain_leader(arguments.book, common.directory)};
}

// Compares a pain.001 or its rejects with the book. Returns the lock of its messages, which must be
// held until the rows are sent.
Result<arena::OsFile> match_pain_rows(const ApplyArguments& arguments, const Common& common,
                                      Plan& plan) {
  arena::OsFile lock;
  if (plan.message_tags.empty()) return lock;
  const auto book = Book::observe(arguments.book, common.directory);
  if (!book) return book.error();
  if (!arguments.plan.only_checks) {
    auto locked = lock_messages(plan, book->status().path);
    if (!locked) return locked;
    lock = std::move(*locked);
    // A follower may lack transfers that are paid, and may lead by the time that rows are sent.
    if (!leads_in_time(*book, arguments)) return other_host_leads(arguments, common);
  }
  const auto ids = KnownIds::open(arguments.book, common.directory);
  if (!ids) return ids.error();
  const auto matched = plan.form.batches.empty()
                           ? reject_paid_transfers(plan, *book, *ids)
                           : match_transfers(plan, *book, *ids, arguments.is_new_message);
  if (!matched) return matched.error();
  return lock;
}

// The book is attached only while it is asked.
Result<Plan> make_checked_plan(const ApplyArguments& arguments, const Common& common) {
  auto book = Book::observe(arguments.book, common.directory);
  if (!book) return book.error();
  // A host that does not lead may have an empty book for now: that is no fault of the file.
  if (!leads_in_time(*book, arguments) && book->ledgers().empty())
    return other_host_leads(arguments, common);
  auto plan = make_plan(arguments.file, arguments.plan, *book);
  if (!plan) return plan;
  if (auto whole = check_whole(*plan, arguments.expected); !whole) return whole.error();
  if (!plan->form.first_decoded.empty())
    print_error("the file is no UTF-8 and is read as " + plan->form.code_page->name() + ": \"" +
                plan->form.first_decoded + "\"; --encoding names another code page");
  return plan;
}

Json first_accounts_json(std::span<const PlannedAccount> accounts) {
  constexpr size_t kAccountsShown = 5;
  Json list = Json::array();
  for (const PlannedAccount& account : accounts.first(std::min(accounts.size(), kAccountsShown)))
    list.push_back(account.id.value.text());
  return list;
}

// Prints the summary, and tells of the rows that moved no money. False: they could not be listed.
bool report_rows(const Plan& plan, const ApplySummary& summary, Json object, RejectsFile& rejects,
                 const Common& common) {
  const FileHeader& header = plan.form.header;
  for (const FileColumn& column : header.columns)
    if (!column.part && !column.name.empty() && !header.is_escaped && plan.form.separator != 0)
      object["columns_not_read"].push_back(column.name);
  const auto written = rejects.finish();
  std::vector<std::string> kept = written ? *written : std::vector<std::string>();
  const std::string listed_only = object.contains("check") ? rejects.path() : "";
  std::erase_if(kept,
                [&](const auto& path) { return !drop_repeated_rows(path, plan, listed_only); });
  if (!kept.empty()) object["earlier_rejects_files"] = kept;
  const bool is_listed = written && summary.unpaid() > 0 && !rejects.path().empty();
  if (is_listed) object["rejects_file"] = rejects.path();
  print_object(object, common.json);
  flush_output();
  if (is_listed)
    print_error(rejects.path() +
                " lists the rows that were not paid or not answered: correct it, and apply it");
  for (const std::string& path : kept)
    print_error(rejects.path() + " had rows of an earlier run that are not in this file. They " +
                "are kept in " + path + ": apply it if they are still to be paid, or delete it");
  for (const std::string& reason : summary.first_reasons) print_error(reason);
  if (!written)
    print_error(written.error().detail + ": apply the same file again to have the list");
  if (plan.cut_line != 0)
    print_error(explain_cut(plan) +
                ". Get the whole file and apply it: what is paid is not paid again");
  return static_cast<bool>(written);
}

ExitCode check_plan(const ApplyArguments& arguments, const Plan& plan, RejectsFile& rejects,
                    const Common& common) {
  const auto book = Book::observe(arguments.book, common.directory);
  if (!book) return refuse(common, book.error());
  auto opening = options_by_ledger(plan, arguments.limits);
  if (!opening) return refuse(common, opening.error());
  if (!arguments.plan.opens_accounts) opening->clear();
  PaymentFinder finder(*book, arguments.book, common.directory);
  const auto would = forecast(plan, *book, finder, *opening, rejects);
  if (!would) return refuse(common, would.error());
  const ApplySummary& summary = would->summary;
  Json object = {{"check", common.json ? Json(true) : Json("nothing was paid")},
                 {"rows", plan.rows},
                 {"would_execute", summary.executed},
                 {"would_replay", summary.replayed},
                 {"would_refuse", summary.refused},
                 {"rejected", summary.rejected},
                 {"duplicates", would->duplicates},
                 {"not_compared", 0},  // kept for scripts: every known id is compared
                 {"cut", plan.cut_line != 0},
                 {"reasons", summary.reasons},
                 {"new_accounts", plan.new_accounts.size()},
                 {"first_new_accounts", first_accounts_json(plan.new_accounts)},
                 {"ledgers", Json::array()}};
  for (size_t i = 0; i < plan.ledgers.size(); ++i)
    if (const LedgerRows& in = plan.in_ledger[i]; in.rows > 0)
      object["ledgers"].push_back(
          {{"ledger", plan.ledgers[i].name},
           {"rows", in.rows},
           {"total", format_amount(in.total, plan.ledgers[i].scale)},
           {"to_pay", format_sum(would->to_pay[i], plan.ledgers[i].scale)}});
  const BookStatus status = book->status();
  const auto room = static_cast<uint64_t>(static_cast<double>(status.payments_max) *
                                          std::max(0.0, 1 - status.payments_fill));
  if (summary.executed > room)
    print_error("the window has room for about " + std::to_string(room) +
                " more payments: casbook resize gives it more");
  return report_rows(plan, summary, object, rejects, common) ? summary.exit_code()
                                                             : ExitCode::environment;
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

// The workers have waited for the level that is required. This waits for the book's best one.
Result<std::string> finish_level(const ApplyArguments& arguments, const Common& common,
                                 const LevelWait& wait, Position position) {
  if (position == Position{}) return std::string("none");
  // The daemon syncs sooner for an attached process than for an observer.
  auto book = Book::attach(arguments.book, common.directory);
  if (!book) book = Book::observe(arguments.book, common.directory);
  if (book) return wait.finish(*book, position);
  print_error("warning: the level reached is not known: " + book.error().message());
  return std::string("memory");
}

Result<LevelWait> begin_level(const ApplyArguments& arguments, const Common& common) {
  const Level required = arguments.level.required().level;
  if (auto available = check_level(arguments.book, common.directory, required); !available)
    return available.error();
  const auto book = Book::observe(arguments.book, common.directory);
  if (!book) return book.error();
  return LevelWait(*book, arguments.book, common.directory, arguments.level);
}

ExitCode send_plan(const ApplyArguments& arguments, const Plan& plan, RejectsFile& rejects,
                   const Common& common) {
  const auto wait = begin_level(arguments, common);
  if (!wait) return refuse(common, wait.error());
  ApplyBoard board(plan.shares.size());
  for (ScratchFile& file : board.refusals)
    if (auto made = file.open(plan.steps.is_small()); !made) return refuse(common, made.error());
  const auto opened =
      arguments.plan.opens_accounts
          ? open_missing_accounts(arguments.book, common.directory, plan, arguments.limits)
          : std::vector<PlannedAccount>{};
  if (!opened) return refuse(common, opened.error());
  ApplySetting setting{arguments.book, common.directory, plan, board, arguments.level.timeout, {}};
  if (arguments.level.is_given()) setting.level = arguments.level.required().level;
  CrewReport crew;
  {
    ProgressBar bar(std::reduce(plan.shares.begin(), plan.shares.end()));
    crew = run_crew(setting, [&bar](uint64_t answered) { bar.show(answered); });
  }
  const bool has_lost_leader = board.control[0].lost_leader.load_relaxed() != 0;
  const std::string leader =
      has_lost_leader ? explain_leader(arguments.book, common.directory) : "";
  const auto summary = sum_up(plan, board, leader, rejects);
  if (!summary)
    return refuse(common, {.code = Code::outcome_unknown, .detail = summary.error().detail});
  const double seconds = crew.duration.count();
  const auto sent = static_cast<double>(summary->executed + summary->replayed + summary->refused);
  const auto level = finish_level(arguments, common, *wait, summary->position);
  Json object = summary->json(plan);
  object["level"] = level ? *level : "none";
  if (summary->position != Position{}) object["position"] = std::to_string(summary->position.value);
  object["workers_killed"] = crew.killed;
  object["seconds"] = common.json ? seconds : std::round(seconds * 1000) / 1000;
  object["payments_per_second"] = seconds > 0 ? static_cast<uint64_t>(sent / seconds) : 0;
  if (arguments.plan.opens_accounts) {
    object["accounts_opened"] = opened->size();
    object["first_opened"] = first_accounts_json(*opened);
  }
  const bool is_listed = report_rows(plan, *summary, object, rejects, common);
  report_workers(crew, *summary, leader);
  if (!level) print_error("a recovery or failover dropped some answers: apply the same file again");
  if (!crew.failures.empty() || !is_listed) return ExitCode::environment;
  return level ? summary->exit_code() : ExitCode::outcome_unknown;
}

// Returns "" for none.
std::string find_rejects_path(const ApplyArguments& arguments) {
  std::error_code is_missing;
  if (!arguments.rejects.empty() || arguments.plan.only_checks) return arguments.rejects;
  const bool is_stream = arguments.file == "-" || arguments.file == "/dev/stdin" ||
                         arguments.file.starts_with("/dev/fd/");
  if (is_stream) return "stdin.rejects.csv";
  return std::filesystem::is_directory(arguments.file, is_missing)
             ? ""
             : arguments.file + ".rejects.csv";
}

ExitCode apply(const ApplyArguments& arguments, const Common& common) {
  if (arguments.plan.workers < 1 || arguments.plan.workers > kProcessesMax)
    return refuse_usage(common, "--processes: expected 1 to " + std::to_string(kProcessesMax));
  const std::chrono::milliseconds wait = arguments.level.timeout;
  if (wait < std::chrono::milliseconds(100) || wait > std::chrono::hours(24))
    return refuse_usage(common, "--wait: expected 100ms to 24h");
  std::error_code is_missing;
  if (std::filesystem::equivalent(arguments.file, arguments.rejects, is_missing))
    return refuse_usage(common, "--rejects: expected another file than FILE");
  RejectsFile rejects(find_rejects_path(arguments));
  if (!rejects.path().empty())
    if (auto opened = rejects.open(); !opened) return refuse(common, opened.error());
  auto plan = make_checked_plan(arguments, common);
  if (!plan) return refuse(common, plan.error());
  const auto lock = match_pain_rows(arguments, common, *plan);
  if (!lock) return refuse(common, lock.error());
  for (const std::string& warning : plan->warnings) print_error("warning: " + warning);
  return (arguments.plan.only_checks ? check_plan : send_plan)(arguments, *plan, rejects, common);
}

void add_form_options(CLI::App& command, FileOptions& file) {
  command
      .add_option("--column", file.columns, "Read that heading as this column; an empty one: none")
      ->type_name("COLUMN=HEADING")
      ->allow_extra_args(false);
  command.add_option("--decimal", file.decimal, "The mark before the decimals, in 1.234 or 1,234")
      ->check(CLI::IsMember({"point", "comma"}));
  command.add_option("--dates", file.dates, "Day or month first, in 03/04/2026")
      ->check(CLI::IsMember({"dmy", "mdy"}));
  command.add_option("--encoding", file.encoding, "Like windows-1250 (found out unless given)")
      ->type_name("NAME");
  command
      .add_option("--bank-codes", file.bank_codes,
                  "Whether an account number with a bank code is the account BANK/NUMBER")
      ->check(CLI::IsMember({"use", "ignore"}));
  command
      .add_option("--pay-status", file.payable_statuses,
                  "Pay only the rows that have this status; give it once for each status")
      ->type_name("STATUS")
      ->allow_extra_args(false);
}

}  // namespace

void add_apply_command(Menu& menu) {
  auto arguments = std::make_shared<ApplyArguments>();
  const std::string help = kApplyForms + describe_columns() + kApplyRules;
  const CommandText text{"apply", "Send the payments of a file, each exactly once", help.c_str()};
  CLI::App& command = add_with_book(menu, menu.root(), text, arguments, apply);
  command.add_option("FILE", arguments->file, "A table with a header, or pain.001")
      ->required()
      ->type_name("");
  command.add_flag("--check", arguments->plan.only_checks,
                   "Say what would happen, and pay nothing");
  add_form_options(command, arguments->plan.file);
  add_whole_number(command, "--processes", arguments->plan.workers, "Processes that send, 1 to 256")
      ->default_str(std::to_string(arguments->plan.workers));
  CLI::Option* open = command.add_flag("--open-accounts", arguments->plan.opens_accounts,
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
  add_duration(command, "--wait,--timeout", arguments->level.timeout,
               "Limit of each wait for a level, and for a leader in a cluster")
      ->default_str("5s");
  add_level_flags(command, arguments->level);
  command.add_flag("--new-message", arguments->is_new_message,
                   "Confirm that release 0.2 paid no earlier version of this pain.001");
  command.add_flag("--ids-as-written", arguments->plan.ids_as_written,
                   "Take ids that look as if a spreadsheet had changed them");
}

}  // namespace casbook::cli
