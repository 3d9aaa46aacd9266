// account import: a ledger from another system, with its balances and its old payments.
#include "base/clock.h"
#include "base/error.h"
#include "cli/answers.h"
#include "cli/apply/apply_leader.h"
#include "cli/apply/apply_options.h"
#include "cli/apply/file_template.h"
#include "cli/apply/file_turn.h"
#include "cli/apply/progress_bar.h"
#include "cli/apply/worker_process.h"
#include "cli/job_guards.h"
#include "files/import/account_import.h"
#include "files/matching/paid_before.h"
#include "files/reports/apply_summary.h"

namespace casbook::cli {

namespace {

constexpr CommandText kImportText{
    "import", "Open the accounts of a CSV file, with their balances",
    "FILE has the columns account and ledger, and may have balance or available, held,\n"
    "min_available, max_available, code and state. casbook account list --csv writes such a\n"
    "file. The balances of each ledger must add up to zero.\n"
    "\n"
    "The balances include the payments of --payments, which is a table as casbook apply\n"
    "reads it. Nothing changes if a line of either file is bad. If the import is interrupted,\n"
    "repeat the same command.\n"
    "\n"
    "Example:\n"
    "  casbook account import demo accounts.csv --payments payments.csv"};

struct ImportArguments {
  std::string book;
  std::string file;
  std::string payments;
  std::string template_path;
  files::PlanOptions options;
  service::LevelOptions level;
  bool is_unguarded = false;
  bool is_partial = false;
  bool only_checks = false;
};

void warn_of_unread(const char* file, const std::vector<std::string>& headings) {
  std::string list;
  for (const std::string& heading : headings)
    list += (list.empty() ? "" : ", ") + base::quoted(heading);
  if (!list.empty()) print_error(std::string("warning: ") + file + ": columns not read: " + list);
}

// The book judges a UUIDv7 or a ULID by the time in it. A gateway does not tell its window.
Result<void> expect_usable_ids(const files::Plan& payments, const service::LedgerService& book) {
  const auto window = book.local() ? book.local()->status().window : kWindowForever;
  const int64_t now_ms = base::wall_clock_ms();
  return files::read_steps(payments, [&](const files::Step& step) -> Result<void> {
    const auto id = PaymentId::parse(step.rows[0].own_id(payments.form.header));
    const int64_t time_ms = id ? id->value.own_time_ms() : -1;
    if (time_ms < 0 || window == kWindowForever ||
        (time_ms <= now_ms && time_ms > now_ms - window.count()))
      return {};
    return files::refuse_step(files::ImportPlan::kPayments, step.rows[0].line,
                              "the time in the ID is outside the book's window. Leave the payment "
                              "out, or give the book the window forever");
  });
}

Result<files::Plan> plan_old_payments(const ImportArguments& arguments,
                                      service::LedgerService& book) {
  if (arguments.payments.empty()) return files::Plan();
  files::PlanOptions options = arguments.options;
  options.file.columns.clear();
  options.keeps_account_names = true;
  if (!arguments.template_path.empty())
    if (auto loaded = load_template(arguments.template_path, options.file); !loaded)
      return loaded.error();
  auto plan = files::make_plan(arguments.payments, options, book);
  auto whole = plan ? files::check_whole(*plan, {}) : plan.error();
  if (whole && plan->form.separator == 0) whole = base::bad_argument("expected a table");
  if (whole && !plan->form.objection.empty()) whole = base::bad_argument(plan->form.objection);
  if (!whole) return base::error_of(whole.error().code, "--payments: " + whole.error().detail);
  const files::FileHeader& header = plan->form.header;
  std::vector<std::string> unread;
  for (const files::FileColumn& column : header.columns)
    if (!column.part && !column.name.empty() && !header.is_escaped) unread.push_back(column.name);
  warn_of_unread("--payments", unread);
  warn_of_code_page(plan->form);
  for (const std::string& warning : plan->warnings) print_error("warning: --payments: " + warning);
  const auto dated = expect_usable_ids(*plan, book);
  return dated ? std::move(plan) : dated.error();
}

Result<files::ImportPlan> plan_import(const ImportArguments& arguments, const ApplyTarget& target) {
  const auto book = target.observe();
  if (!book) return book.error();
  if ((*book)->is_sharded())
    return base::bad_argument("account import does not work with a sharded book");
  auto possible = target.expect_whole_view("account import");
  // A host that does not lead may lack accounts that the cluster has.
  if ((*book)->local() && (*book)->local()->activity().cluster.clustered)
    possible = expect_leading(*(*book)->local(), target);
  auto file = possible ? files::read_accounts_file(arguments.file, arguments.options, **book)
                       : possible.error();
  if (!file) return file.error();
  warn_of_unread("FILE", file->unread_headings);
  warn_of_code_page(file->form);
  auto payments = plan_old_payments(arguments, **book);
  if (!payments) return payments.error();
  return files::make_import_plan(std::move(*file), std::move(*payments), arguments.is_partial);
}

// Returns how many accounts are new.
Result<uint64_t> compare_import(const ApplyTarget& target, files::ImportRun& run) {
  const auto book = target.observe();
  auto missing = book ? run.compare(**book) : book.error();
  if (!missing) return missing;
  if (const uint64_t room = count_payment_room(**book); run.count_unpaid_steps() > room)
    return base::error_of(Code::payment_window_full,
                          "the import has " + std::to_string(run.count_unpaid_steps()) +
                              " payments, but the book has space for about " +
                              std::to_string(room) + ". Enlarge it with casbook resize --payments");
  const uint64_t room = files::count_account_room(**book, may_book_grow(**book));
  if (*missing <= room) return missing;
  return base::error_of(Code::book_full, "the import has " + std::to_string(*missing) +
                                             " new accounts, but the book has space for " +
                                             std::to_string(room) +
                                             ". Enlarge it with casbook resize --accounts");
}

// Returns how many rows this run has paid.
Result<uint64_t> pay_stage(const ImportArguments& arguments, const ApplyTarget& target,
                           const std::vector<service::NamedGuard>& guards,
                           const files::ImportPlan& plan, size_t stage) {
  const files::Plan& steps = plan.stages[stage];
  if (steps.rows == 0) return uint64_t{0};
  files::ApplyBoard board;
  if (auto made = board.open(steps.steps.is_small()); !made) return made.error();
  const WorkerReport worker =
      run_worker_process({[&] { return target.open_again(); }, steps, board,
                          arguments.level.timeout, guards, target.remote() != nullptr});
  if (worker.failure != Code{}) return worker.failure;
  if (worker.progress.executed + worker.progress.replayed == steps.rows)
    return worker.progress.executed;
  std::optional<Error> failure;
  files::RejectsFile unlisted("");
  const auto summary = files::sum_up(
      steps, board, "", unlisted, [&](uint64_t, const files::Step& step, const Error* why) {
        if (!why || failure || files::is_paid_before(step)) return;
        failure = base::error_of(
            why->code, files::refuse_step(stage, step.rows[0].line, base::cause_of(*why)).detail);
      });
  if (!summary || failure) return summary ? *failure : summary.error();
  return summary->executed;
}

Result<void> carry_out(const ImportArguments& arguments, const ApplyTarget& target,
                       const FileTurn& turn, const std::vector<service::NamedGuard>& guards,
                       const files::ImportPlan& plan, files::ImportRun& run, Json& said) {
  const auto with_book = [&](auto step, const auto&... more) {
    const auto book = target.observe(service::Access::write);
    return book ? (run.*step)(**book, more...) : book.error();
  };
  if (auto opened = with_book(&files::ImportRun::open_accounts); !opened) return opened;
  uint64_t executed = 0;
  for (size_t stage = 0; stage < plan.stages.size(); ++stage) {
    const auto paid = pay_stage(arguments, target, guards, plan, stage);
    if (!paid) return paid.error();
    executed += *paid;
  }
  auto done = with_book(&files::ImportRun::finish_accounts, turn.confirm);
  if (done) done = target.await_best_level();
  const auto differences = done ? with_book(&files::ImportRun::verify) : done.error();
  if (!differences) return differences.error();
  said["executed"] = executed;
  said["balances_that_differ"] = *differences;
  if (*differences > 0)
    print_error("warning: other payments have changed the balances of " +
                std::to_string(*differences) + " of the accounts");
  return {};
}

ExitCode import_accounts(const ImportArguments& arguments, const Common& common) {
  const auto access = arguments.only_checks ? service::Access::read : service::Access::write;
  const auto target = ApplyTarget::open(arguments.book, common, access, arguments.level);
  enable_progress_bar();
  auto plan = target ? plan_import(arguments, *target) : target.error();
  if (!plan) return refuse(common, plan.error());
  if (auto ready = arguments.only_checks ? target->await_reads() : target->check_level(); !ready)
    return refuse(common, ready.error());
  // What compare_import() finds must stay true, so no other import may pay until this one has
  // ended.
  const auto turn = arguments.only_checks ? FileTurn{} : take_file_turn(*target, PaymentIds::own);
  if (!turn) return refuse(common, turn.error());
  const auto guards =
      list_run_guards(*target, *turn, arguments.is_unguarded || arguments.only_checks);
  if (!guards) return refuse(common, guards.error());
  files::ImportRun run(*plan);
  const auto missing = compare_import(*target, run);
  if (!missing) return refuse(common, missing.error());
  Json said{{"accounts", plan->file.accounts.size()},
            {"new_accounts", *missing},
            {"opening_balances", plan->stages[files::ImportPlan::kOpenings].rows},
            {"payments", plan->stages[files::ImportPlan::kPayments].rows},
            {"holds", plan->stages[files::ImportPlan::kHolds].rows}};
  for (size_t i = 0; i < plan->remainders.size(); ++i)
    if (const LedgerInfo& ledger = plan->file.ledgers[i]; plan->remainders[i] != 0)
      said["remainders"][ledger.name] = format_sum(plan->remainders[i], ledger.scale);
  if (arguments.only_checks) {
    said["check"] = common.json ? Json(true) : Json("nothing was changed");
  } else if (auto done = carry_out(arguments, *target, *turn, *guards, *plan, run, said); !done) {
    const ExitCode code = refuse(common, done.error());
    print_error("the import is incomplete. Remove the cause, and repeat the same command");
    // Those statuses would say that nothing has changed.
    return code == ExitCode::environment ? code : ExitCode::outcome_unknown;
  }
  print_object(said, common.json);
  return ExitCode::done;
}

}  // namespace

void add_account_import(Menu& menu, CLI::App& account_group) {
  auto arguments = std::make_shared<ImportArguments>();
  CLI::App& command = add_with_book(menu, account_group, kImportText, arguments, import_accounts);
  command.add_option("FILE", arguments->file, "Table of accounts with a header row")
      ->required()
      ->type_name("");
  command
      .add_option("--payments", arguments->payments,
                  "Book these old payments too, under their own IDs and with their times")
      ->type_name("PATH");
  command
      .add_option("--template", arguments->template_path,
                  "Read the payments with the options that casbook apply has saved here")
      ->type_name("PATH")
      ->needs("--payments");
  command.add_flag("--partial", arguments->is_partial,
                   "Import one part of a ledger, whose balances need not add up to zero");
  command.add_flag("--check", arguments->only_checks, "Check both files, and change nothing");
  add_unguarded_flag(command, arguments->is_unguarded);
  add_table_options(command, arguments->options);
  add_duration(command, "--timeout", arguments->level.timeout,
               "Longest time to wait for the disk, or for a cluster's leader")
      ->default_str("5s");
}

}  // namespace casbook::cli
