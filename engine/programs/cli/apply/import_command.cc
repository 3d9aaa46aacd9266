// account import: a ledger from another system, with its balances and its old payments.
#include <format>
#include <ranges>

#include "base/error.h"
#include "cli/answers.h"
#include "cli/apply/apply_leader.h"
#include "cli/apply/apply_options.h"
#include "cli/apply/confirmation.h"
#include "cli/apply/file_template.h"
#include "cli/apply/file_turn.h"
#include "cli/apply/progress_bar.h"
#include "cli/apply/worker_process.h"
#include "cli/job_guards.h"
#include "files/import/account_import.h"
#include "files/reports/apply_summary.h"

namespace casbook::cli {

namespace {

constexpr CommandText kImportText{
    "import", "Open the accounts of a CSV file, with their balances",
    "FILE has the columns account and ledger, and may have balance or available, held,\n"
    "min_available, max_available, code and state. casbook account list --csv writes such a\n"
    "file. A column side (Dr or Cr), or the columns debit and credit, can give the signs. The\n"
    "balances of each ledger must add up to zero.\n"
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
  files::ImportOptions import;
  bool only_checks = false;
  bool only_compares = false;
  std::vector<std::string> accepted;
};

Result<files::Plan> plan_old_payments(const ImportArguments& arguments, client::CommandBook& book) {
  if (arguments.payments.empty()) return files::Plan();
  files::PlanOptions options = arguments.options;
  options.file.columns.clear();
  options.file.ignored_columns.clear();
  options.file.units.clear();
  options.keeps_account_names = true;
  if (!arguments.template_path.empty())
    if (auto loaded = load_template(arguments.template_path, options.file); !loaded)
      return loaded.error();
  options.file.propose = std::bind_front(propose_template, options.file);
  if (options.file.units.empty()) options.file.units = arguments.options.file.units;
  auto plan = files::make_plan(arguments.payments, options, book);
  auto whole = plan ? files::check_whole(*plan, {}) : plan.error();
  if (whole && plan->form.separator == 0) whole = base::bad_argument("expected a table");
  const auto may_be_minor = [](const files::LedgerRows& in) {
    return in.rows > 0 && !in.shows_major_units;
  };
  if (whole && options.file.units.empty() && std::ranges::any_of(plan->in_ledger, may_be_minor))
    whole = files::refuse_whole_numbers();
  if (!whole) return base::error_of(whole.error().code, "--payments: " + whole.error().detail);
  for (const std::string& warning : plan->warnings) print_error("warning: --payments: " + warning);
  return plan;
}

struct ImportFiles {
  files::AccountsFile accounts;
  files::Plan payments;
};

Result<ImportFiles> read_import_files(const ImportArguments& arguments, const ApplyTarget& target,
                                      const Common& common) {
  const auto book = target.observe();
  if (!book) return book.error();
  if ((*book)->is_sharded())
    return base::bad_argument("account import does not work with a sharded book");
  auto possible = target.expect_whole_view("account import");
  // A host that does not lead may lack accounts that the cluster has.
  if ((*book)->local() && (*book)->local()->activity().cluster.clustered)
    possible = expect_leading(*(*book)->local(), target);
  files::PlanOptions options = arguments.options;
  options.file.propose = std::bind_front(propose_command, std::cref(common));
  options.only_checks = arguments.only_checks;
  auto file = possible
                  ? files::read_accounts_file(arguments.file, options, arguments.import, **book)
                  : possible.error();
  auto payments = file ? plan_old_payments(arguments, **book) : file.error();
  if (!payments) return payments.error();
  return ImportFiles{std::move(*file), std::move(*payments)};
}

// A wrong unit or sign keeps the sum of a ledger, but shows in these figures.
Json describe_ledgers(const files::AccountsFile& file) {
  Json list = Json::array();
  for (uint32_t place = 0; place < file.ledgers.size(); ++place) {
    const uint32_t scale = file.ledgers[place].scale;
    auto own =
        std::views::filter(file.accounts, [&](const auto& one) { return one.ledger == place; });
    if (own.empty()) continue;
    std::array<Sum, 2> sums{};
    for (const files::ImportedAccount& account : own)
      sums[account.available + account.held < 0] += account.available + account.held;
    const auto describe = [&](const files::ImportedAccount& account) {
      return format_amount(account.available, scale) + " in " + account.id;
    };
    const auto [lowest, highest] =
        std::ranges::minmax_element(own, {}, &files::ImportedAccount::available);
    list.push_back({{"ledger", file.ledgers[place].name},
                    {"positive", format_sum(sums[0], scale)},
                    {"negative", format_sum(sums[1], scale)},
                    {"highest", describe(*highest)},
                    {"lowest", describe(*lowest)}});
  }
  return list;
}

ExitCode compare_files(const ImportArguments& arguments, const ApplyTarget& target,
                       const ImportFiles& read, const Common& common) {
  constexpr size_t kDifferencesShown = 100;
  uint64_t count = 0;
  const auto report = [&](const files::ImportDifference& found) {
    if (++count > kDifferencesShown) return;
    print_error(std::format("{}{}: {}: {} in the file, but {} in the book",
                            found.line == 0 ? "" : std::format("line {}: ", found.line),
                            base::quoted(found.name), found.column, found.in_file, found.in_book));
  };
  const auto book = target.observe();
  auto done = book ? files::compare_with_book(read.accounts, read.payments,
                                              arguments.import.is_partial, **book, report)
                   : book.error();
  if (done) done = target.await_reads();
  if (!done) return refuse(common, done.error());
  print_object({{"accounts", read.accounts.accounts.size()},
                {"payments", read.payments.rows},
                {"differences", count},
                {"ledgers", describe_ledgers(read.accounts)}},
               common.json);
  return count == 0 ? ExitCode::done : ExitCode::refused;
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
        if (!why || failure) return;
        failure = base::error_of(
            why->code, files::refuse_step(stage, step.rows[0].line, base::cause_of(*why)).detail);
      });
  if (!summary || failure) return summary ? *failure : summary.error();
  return summary->executed;
}

Result<Json> carry_out(const ImportArguments& arguments, const ApplyTarget& target,
                       const FileTurn& turn, const std::vector<service::NamedGuard>& guards,
                       const files::ImportPlan& plan, files::ImportRun& run) {
  const auto with_book = [&](auto step, const auto&... more) {
    const auto book = target.observe(client::Access::write);
    return book ? (run.*step)(**book, more...) : book.error();
  };
  if (auto opened = with_book(&files::ImportRun::open_accounts); !opened) return opened.error();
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
  if (*differences > 0)
    print_error("warning: other payments have changed the balances of " +
                std::to_string(*differences) + " of the accounts");
  return Json{{"executed", executed}, {"balances_that_differ", *differences}};
}

ExitCode import_accounts(const ImportArguments& arguments, const Common& common) {
  const bool only_reads = arguments.only_checks || arguments.only_compares;
  const auto target =
      ApplyTarget::open(arguments.book, common,
                        only_reads ? client::Access::read : client::Access::write, arguments.level);
  enable_progress_bar();
  auto read = target ? read_import_files(arguments, *target, common) : target.error();
  if (!read) return refuse(common, read.error());
  if (auto ready = only_reads ? target->await_reads() : target->check_level(); !ready)
    return refuse(common, ready.error());
  if (arguments.only_compares) return compare_files(arguments, *target, *read, common);
  const Json ledgers = describe_ledgers(read->accounts);
  auto plan = files::make_import_plan(std::move(read->accounts), std::move(read->payments),
                                      arguments.import.is_partial);
  if (!plan) return refuse(common, plan.error());
  const auto confirmed = expect_confirmed(
      plan->file.doubts, arguments.accepted,
      "Give the min_available none to each account through which money enters, and pass "
      "--debit-positive if the signs are reversed. If the balances are right as they are",
      common);
  if (!confirmed) return refuse(common, confirmed.error());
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
            {"holds", plan->stages[files::ImportPlan::kHolds].rows},
            {"ledgers", ledgers}};
  if (!plan->file.totals_lines.empty()) said["totals_rows_in_lines"] = plan->file.totals_lines;
  for (size_t i = 0; i < plan->remainders.size(); ++i)
    if (const LedgerInfo& ledger = plan->file.ledgers[i]; plan->remainders[i] != 0)
      said["remainders"][ledger.name] = format_sum(plan->remainders[i], ledger.scale);
  if (arguments.only_checks) {
    said["check"] = common.json ? Json(true) : Json("nothing was changed");
  } else if (auto done = carry_out(arguments, *target, *turn, *guards, *plan, run); done) {
    said.update(*done);
  } else {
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
  command.add_flag("--partial", arguments->import.is_partial,
                   "Import one part of a ledger, whose balances need not add up to zero");
  command.add_flag("--check", arguments->only_checks, "Check both files, and change nothing");
  command
      .add_flag("--compare", arguments->only_compares,
                "List how the book differs from both files, and change nothing")
      ->excludes("--check");
  command.add_flag("--debit-positive", arguments->import.is_debit_positive,
                   "A positive balance is one that the account owes, as in a trial balance");
  add_accept_option(command, arguments->accepted);
  add_unguarded_flag(command, arguments->is_unguarded);
  add_table_options(command, arguments->options);
  add_duration(command, "--timeout", arguments->level.timeout,
               "Longest time to wait for the disk, or for a cluster's leader")
      ->default_str("5s");
}

}  // namespace casbook::cli
