// apply: the payments of a file, each exactly once.
#include <cmath>

#include "base/error.h"
#include "cli/answers.h"
#include "cli/apply/worker_process.h"
#include "cli/apply/apply_leader.h"
#include "cli/apply/apply_options.h"
#include "cli/apply/confirmation.h"
#include "cli/apply/file_template.h"
#include "cli/apply/dry_run.h"
#include "cli/apply/progress_bar.h"
#include "cli/apply/file_turn.h"
#include "cli/arguments.h"
#include "cli/book_options.h"
#include "cli/gateway_urls.h"
#include "cli/job_guards.h"
#include "files/matching/lost_ids.h"
#include "files/matching/other_payers.h"
#include "files/plan/hold_rows.h"
#include "files/plan/retry_ids.h"
#include "files/plan/whole_file.h"
#include "files/reports/apply_summary.h"
#include "files/reports/earlier_rejects.h"
#include "files/reports/rejects_advice.h"
#include "files/reports/status_report.h"
#include "files/sending/apply_accounts.h"
#include "files/runs/file_run.h"
#include "files/runs/order_states.h"

namespace casbook::cli {

namespace {

Result<void> expect_dry_run_possible(const ApplyArguments& arguments, const ApplyTarget& target) {
  if (arguments.plan.only_checks) return target.expect_whole_view("--check");
  if (arguments.checks_first) return target.expect_whole_view("--check-first");
  if (arguments.retries_refused) return target.expect_whole_view("--retry-refused");
  return {};
}

// Compares the file with the book's record. The turn must be kept until the run has ended.
Result<FileTurn> match_earlier_files(const ApplyArguments& arguments, const ApplyTarget& target, files::Plan& plan, files::FileRun& run) {
  const auto whole = target.expect_whole_view("the record of files");
  Result<FileTurn> turn = whole ? Result(FileTurn{}) : whole.error();
  // Two runs must not both find an order unpaid.
  if (whole && !arguments.plan.only_checks)
    turn = take_file_turn(target, files::has_generated_ids(plan) ? PaymentIds::generated : PaymentIds::own);
  const bool lacks_rights = !whole || (!turn && target.remote() && turn.error().code == Code::no_permission);
  if (!turn && !lacks_rights) return turn;
  std::optional<files::MatchOptions> options;
  if (turn) options = {arguments.retries_refused, arguments.is_new_message};
  if (whole && lacks_rights && !files::has_generated_ids(plan))
    plan.doubts.add("this user lacks the permission lease for " + std::string(book::kMessageLease) + ", so the file can be neither compared nor recorded");
  const auto book = target.observe();
  if (!book) return book.error();
  const auto matched = run.match(**book, options);
  if (auto answered = (*book)->check_answered(); !answered) return answered.error();
  if (!matched) return matched.error();
  return turn ? *turn : FileTurn{};
}

// Decides with the book's earlier answers which rows are sent, and under which IDs.
Result<void> settle_plan(const ApplyArguments& arguments, const ApplyTarget& target, files::Plan& plan, files::FileRun& run, const Common& common) {
  const auto book = target.observe();
  if (!book) return book.error();
  if (auto checked = files::doubt_lost_ids(plan, **book); !checked) return checked;
  if (auto checked = run.check_table(**book); !checked) return checked;
  if (auto checked = files::reject_ids_of_other_payers(plan, **book); !checked) return checked;
  const auto retries = files::assign_retry_ids(plan, **book, arguments.retries_refused);
  if (!retries) return retries.error();
  if (auto compared = run.compare_orders(**book, arguments.repeated); !compared) return compared;
  for (const std::string& warning : plan.warnings) print_error("warning: " + warning);
  plan.doubts.cover(name_table(arguments.file));
  if (auto confirmed = expect_confirmed(plan.doubts, arguments.accepted, "Correct the file or the options. If it is right as it is", common); !confirmed)
    return confirmed;
  if (auto held = hold_back_failing_retries(arguments, target, plan, *retries); !held) return held;
  return arguments.checks_first ? expect_all_payable(arguments, target, plan) : Result<void>();
}

// The book is attached only while it is asked.
Result<files::Plan> make_checked_plan(const ApplyArguments& arguments, const ApplyTarget& target) {
  const auto book = target.observe();
  if (!book) return book.error();
  files::PlanOptions options = arguments.plan;
  if (const Book* const local = (*book)->local()) {
    // A host that does not lead may have an empty book for now. The file is not to blame.
    if (auto leading = expect_leading(*local, target); !leading && local->ledgers().empty()) return leading.error();
  }
  options.may_book_grow = may_book_grow(**book);
  auto plan = files::make_plan(arguments.file, options, **book);
  if (!plan) return plan;
  if (!arguments.saved_template.empty())
    if (auto saved = save_template(arguments.saved_template, options.file); !saved) return saved.error();
  if (auto whole = files::check_whole(*plan, arguments.expected); !whole) return whole.error();
  if (auto restored = files::restore_own_ids(*plan, **book); !restored) return restored.error();
  if (auto checked = files::check_hold_rows(*plan, **book); !checked) return checked.error();
  if (!arguments.status_report.empty())
    if (auto reportable = files::expect_reportable(*plan); !reportable) return reportable.error();
  return plan;
}

Json first_accounts_json(std::span<const files::PlannedAccount> accounts) {
  constexpr size_t kAccountsShown = 5;
  Json list = Json::array();
  for (const files::PlannedAccount& account : accounts.first(std::min(accounts.size(), kAccountsShown)))
    list.push_back(account.id.value.text());
  return list;
}

ExitCode exit_code_after(const files::ApplySummary& summary) {
  if (summary.unanswered > 0 || summary.has_undeclined_rows) return ExitCode::outcome_unknown;
  return summary.unpaid() > 0 ? ExitCode::refused : ExitCode::done;
}

void print_first_reasons(const files::ApplySummary& summary) {
  for (const std::string& reason : summary.first_reasons) print_error(reason);
  uint64_t rows = 0;
  for (const auto& [reason, count] : summary.reasons)
    if (reason != code_name(Code::outcome_unknown) && reason != code_name(Code::not_leader))
      rows += count;
  if (rows > summary.first_reasons.size())
    print_error("and " + std::to_string(rows - summary.first_reasons.size()) + " more");
}

// Prints the summary, and tells of the rows that moved no money. False: they could not be listed.
bool report_rows(const files::Plan& plan, const files::ApplySummary& summary, Json object, files::RejectsFile& rejects,
                 const Common& common) {
  const files::FileHeader& header = plan.form.header;
  for (const files::FileColumn& column : std::span(header.columns).subspan(header.supplied))
    if (column.name.ends_with(files::kNotRead) && !header.is_escaped && plan.form.separator != 0)
      object["columns_not_read"].push_back(column.name.substr(0, column.name.size() - files::kNotRead.size()));
  if (plan.doubts.count > 0) object["doubts"] = plan.doubts.count;
  const auto written = rejects.finish();
  std::vector<std::string> kept = written ? *written : std::vector<std::string>();
  const std::string listed_only = object.contains("check") ? rejects.path() : "";
  std::erase_if(kept,
                [&](const auto& path) { return !files::drop_repeated_rows(path, plan, listed_only); });
  if (!kept.empty()) object["earlier_rejects_files"] = kept;
  const bool is_listed = written && summary.unpaid() > 0 && !rejects.path().empty();
  if (is_listed) object["rejects_file"] = rejects.path();
  print_object(object, common.json);
  flush_output();
  const bool is_check = object.contains("check");
  if (is_listed && is_check) print_error(rejects.path() + " lists the rows that would not be paid");
  if (is_listed && !is_check)
    print_error(rejects.path() + " lists the rows that this run did not pay" +
                (summary.has_unknown_rows ? " or whose outcome is unknown" : ""));
  for (const std::string& path : kept)
    print_error(rejects.path() + " had rows of an earlier run that are not in this file. They " +
                "are kept in " + path +
                ", which you can delete if they were corrected or withdrawn");
  print_first_reasons(summary);
  if (rejects.path().empty() && !is_check && summary.unpaid() > 0)
    print_error("the folder is read-only, so there is no rejects file. Get one with casbook file report, or with --rejects PATH");
  if (is_listed && !is_check)
    for (const std::string& advice : files::advise_on_rejects(plan, summary)) print_error(advice);
  if (!written)
    print_error(written.error().detail +
                ". Apply the same file again to get the list of unpaid rows");
  return static_cast<bool>(written);
}

void warn_of_full_table(const client::CommandBook& book, const files::ApplySummary& summary) {
  if (const uint64_t room = count_payment_room(book); summary.executed > room)
    print_error("the book has space for only about " + std::to_string(room) +
                " more payment IDs. Enlarge it with casbook resize --payments");
}

ExitCode check_plan(const ApplyArguments& arguments, const ApplyTarget& target, const files::Plan& plan,
                    files::RejectsFile& rejects, const Common& common) {
  const auto would = run_dry(arguments, target, plan, rejects, {});
  if (!would) return refuse_payment(common, would.error());
  if (auto reached = target.await_reads(); !reached) return refuse(common, reached.error());
  const files::ApplySummary& summary = would->summary;
  Json object = {{"check", common.json ? Json(true) : Json("nothing was paid")},
                 {"rows", plan.rows},
                 {"would_execute", summary.executed},
                 {"would_replay", summary.replayed},
                 {"would_refuse", summary.refused},
                 {"rejected", summary.rejected},
                 {"duplicates", would->duplicates},
                 {"cut", false},
                 {"reasons", summary.reasons},
                 {"new_accounts", plan.new_accounts.size()},
                 {"first_new_accounts", first_accounts_json(plan.new_accounts)},
                 {"ledgers", Json::array()}};
  for (size_t i = 0; i < plan.ledgers.size(); ++i)
    if (const files::LedgerRows& in = plan.in_ledger[i]; in.rows > 0)
      object["ledgers"].push_back(
          {{"ledger", plan.ledgers[i].name},
           {"rows", in.rows},
           {"total", format_amount(in.total, plan.ledgers[i].scale)},
           {"to_pay", format_sum(would->to_pay[i], plan.ledgers[i].scale)}});
  if (const auto book = target.observe(); book) warn_of_full_table(**book, summary);
  return report_rows(plan, summary, object, rejects, common) ? exit_code_after(summary)
                                                             : ExitCode::environment;
}

void report_worker(const WorkerReport& worker, const files::ApplySummary& summary,
                    const std::string& leader) {
  if (worker.failure != Code{}) print_error("the worker process failed: " + Error{.code = worker.failure}.message());
  if (worker.is_given_up) print_error("the worker process died repeatedly, so the remaining rows are unanswered");
  if (summary.unanswered > 0)
    print_error("the outcome of " + std::to_string(summary.unanswered) +
                (summary.unanswered == 1 ? " row" : " rows") +
                " is unknown: " + (leader.empty() ? "apply the same file again" : leader));
  else if (!leader.empty())
    print_error("nothing was sent: " + leader);
}

// Returns the level for which the worker has waited.
Result<std::string> finish_level(const ApplyTarget& target, const files::ApplySummary& summary) {
  if (summary.position == Position{}) return std::string("none");
  // With unanswered rows the file has to be applied again anyway, and the gateway may be down.
  if (target.remote() && summary.unanswered == 0 && target.remote()->has_been_replaced()) return Code::undone;
  const auto book = target.observe();
  return book ? Result((*book)->reached_level()) : book.error();
}

// Returns whether answers at this result of finish_level() are as safe as the book can make them.
bool is_best_level(const ApplyTarget& target, const std::string& level) {
  if (level == "none" || level == level_name(Level::durable)) return true;
  if (target.remote()) return level == level_name(target.remote()->best_level());
  const auto book = Book::observe(target.book(), target.directory());
  return book && level == level_name(book->best_level());
}

Result<void> record_orders(const ApplyTarget& target, files::FileRun& run) {
  const auto begun = run.needs_begin() ? run.begin(target.observe(client::Access::write)) : Result<void>();
  if (begun) return {};
  return base::error_of(begun.error().code, "cannot record the file, so this run paid nothing: " + base::cause_of(begun.error()));
}

// Records the answers, and writes the status report if there is one.
Result<void> conclude_run(const ApplyTarget& target, files::FileRun& run, bool is_settled, std::optional<files::StatusReport>& report) {
  if (report && target.remote()) files::look_up_denied(run.message(), *target.remote());
  const bool has_rejections = report && is_settled && files::mark_rejections(run.message());
  if (has_rejections && !run.is_recorded())
    print_error("warning: the book keeps no record of this file, so applying it again may pay transfers that the report calls rejected");
  if (is_settled && run.is_recorded()) {
    const auto book = target.observe(client::Access::write);
    auto ended = book ? run.end(**book) : book.error();
    if (ended && report) ended = target.await_entries(run.message().entry.tag, run.count_message_entries());
    // Without this entry, the orders are looked up by their IDs.
    is_settled = ended || !has_rejections;
  }
  return report ? report->write(run.message(), is_settled) : Result<void>();
}

Result<void> expect_guardable(const ApplyArguments& arguments, const ApplyTarget& target, const files::Plan& plan) {
  if (plan.bare_void_line == 0) return {};
  const auto book = target.observe();
  if (!book) return book.error();
  return expect_void_outside_job(**book, arguments.is_unguarded,
                                 "Name the hold of line " + std::to_string(plan.bare_void_line) + " in related_id");
}

// Before its turn a run cannot give the rows their IDs, so it writes no rejects file.
ExitCode report_stopped_book(const files::Plan& plan, const Error& error, const Common& common) {
  refuse_payment(common, error,
         {{"rows", plan.rows}, {"executed", 0}, {"replayed", 0}, {"refused", 0}, {"rejected", 0}, {"unanswered", plan.rows}});
  print_error("all rows are unanswered: apply the same file again");
  return ExitCode::outcome_unknown;
}

ExitCode send_plan(const ApplyArguments& arguments, const ApplyTarget& target, const files::Plan& plan, files::FileRun& run,
                   const FileTurn& turn, files::RejectsFile& rejects, const Common& common) {
  const auto guards = list_run_guards(target, turn, arguments.is_unguarded);
  if (!guards) return refuse_payment(common, guards.error());
  // The payments of earlier runs precede the turn. So they are safe if it is, and is still valid.
  if (plan.replayed_until != Position{}) {
    auto safe = target.await_reads();
    if (safe && turn.confirm) safe = turn.confirm();
    if (!safe) return report_stopped_book(plan, safe.error(), common);
  }
  files::ApplyBoard board;
  if (auto made = board.open(plan.steps.is_small()); !made) return refuse_payment(common, made.error());
  std::optional<files::StatusReport> status_report;
  if (!arguments.status_report.empty())
    if (auto made = status_report.emplace(arguments.status_report).open(arguments.file); !made)
      return refuse(common, made.error());
  Result<std::vector<files::PlannedAccount>> opened = std::vector<files::PlannedAccount>{};
  if (arguments.plan.opens_accounts) {
    const auto book = target.observe(client::Access::write);
    opened = book ? files::open_missing_accounts(**book, plan, arguments.limits) : book.error();
  }
  if (!opened) return refuse_payment(common, opened.error());
  if (auto recorded = record_orders(target, run); !recorded) return refuse_payment(common, recorded.error());
  const WorkerReport worker = run_worker_process({[&] { return target.open_again(); }, plan, board,
                             arguments.level.timeout, *guards, target.remote() != nullptr});
  const std::string leader =
      worker.has_lost_leader ? explain_leader(arguments.book, common.directory) : "";
  const auto summary = files::sum_up(plan, board, leader, rejects, run.note_answers());
  if (!summary)
    return refuse_payment(common, {.code = Code::outcome_unknown, .detail = summary.error().detail});
  const double seconds = worker.duration.count();
  const auto sent = static_cast<double>(summary->executed + summary->replayed + summary->refused);
  auto level = finish_level(target, *summary);
  // A replay passes any guard, so a later run may have paid the ID for an order of its own.
  if (level && worker.progress.replayed > 0 && turn.confirm && !turn.confirm()) level = Code::undone;
  Json object = {{"rows", plan.rows},           {"executed", summary->executed}, {"replayed", summary->replayed},
                 {"refused", summary->refused}, {"rejected", summary->rejected}, {"unanswered", summary->unanswered},
                 {"cut", false}, {"reasons", summary->reasons}};
  object["level"] = level ? *level : "none";
  if (summary->position != Position{}) object["position"] = std::to_string(summary->position.value);
  object["workers_killed"] = worker.killed;
  object["seconds"] = common.json ? seconds : std::round(seconds * 1000) / 1000;
  object["payments_per_second"] = seconds > 0 ? static_cast<uint64_t>(sent / seconds) : 0;
  if (arguments.plan.opens_accounts) {
    object["accounts_opened"] = opened->size();
    object["first_opened"] = first_accounts_json(*opened);
  }
  const auto reported = conclude_run(target, run, level && is_best_level(target, *level), status_report);
  if (!reported) print_error(reported.error().detail + ". Get it with casbook file report");
  const bool is_listed = report_rows(plan, *summary, object, rejects, common);
  report_worker(worker, *summary, leader);
  if (!level)
    print_error("a recovery or failover may have undone some of these payments, or the run has lost its turn: apply the same file again");
  const ExitCode code = level ? exit_code_after(*summary) : ExitCode::outcome_unknown;
  if (code != ExitCode::outcome_unknown && (worker.failure != Code{} || !is_listed || !reported)) return ExitCode::environment;
  return code;
}

ExitCode apply(const ApplyArguments& given, const Common& common) {
  ApplyArguments arguments = given;
  if (auto sound = check_apply_arguments(arguments); !sound)
    return refuse_usage(common, sound.error().detail);
  if (!arguments.template_path.empty())
    if (auto loaded = load_template(arguments.template_path, arguments.plan.file); !loaded)
      return refuse_payment(common, loaded.error());
  arguments.plan.file.propose = std::bind_front(propose_command, std::cref(common));
  files::RejectsFile rejects(find_rejects_path(arguments));
  if (!rejects.path().empty())
    if (auto opened = rejects.open(arguments.file); !opened) return refuse(common, opened.error());
  const client::Access access = arguments.plan.only_checks ? client::Access::read : client::Access::write;
  const auto target = ApplyTarget::open(arguments.book, common, access, arguments.level);
  if (!target) return refuse_unreached(common, target.error());
  if (auto possible = expect_dry_run_possible(arguments, *target); !possible)
    return refuse_payment(common, possible.error());
  if (arguments.plan.only_checks)
    if (auto current = target->await_reads(); !current) return refuse(common, current.error());
  enable_progress_bar();
  auto plan = make_checked_plan(arguments, *target);
  if (!plan) return refuse_payment(common, plan.error());
  if (auto allowed = expect_guardable(arguments, *target, *plan); !allowed) return refuse(common, allowed.error());
  if (!arguments.plan.only_checks)
    if (auto ready = target->check_level(); !ready) return report_stopped_book(*plan, ready.error(), common);
  files::FileRun run(*plan, name_table(arguments.file));
  const auto turn = match_earlier_files(arguments, *target, *plan, run);
  if (!turn && turn.error().code == Code::book_closed)
    return report_stopped_book(*plan, turn.error(), common);
  if (!turn) return refuse_payment(common, turn.error());
  if (auto settled = settle_plan(arguments, *target, *plan, run, common); !settled) return refuse_payment(common, settled.error());
  if (arguments.plan.only_checks) return check_plan(arguments, *target, *plan, rejects, common);
  return send_plan(arguments, *target, *plan, run, *turn, rejects, common);
}

}  // namespace

void add_apply_command(Menu& menu) {
  auto arguments = std::make_shared<ApplyArguments>();
  const std::string help = describe_apply();
  const CommandText text{"apply", "Pay the rows of a CSV or pain.001 file", help.c_str()};
  CLI::App& command = add_with_book(menu, menu.root(), text, arguments, apply);
  add_apply_options(command, *arguments);
}

}  // namespace casbook::cli
