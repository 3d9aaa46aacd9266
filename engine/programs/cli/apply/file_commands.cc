// file list, show and report: what the book has recorded of payment files. None of them pays.
#include <filesystem>
#include <fstream>
#include "base/error.h"
#include "base/shell_word.h"
#include "book/ids/file_payment_ids.h"
#include "cli/answers.h"
#include "cli/apply/apply_options.h"
#include "cli/apply/file_turn.h"
#include "cli/apply/progress_bar.h"
#include "cli/arguments.h"
#include "cli/open_book.h"
#include "files/plan/account_names.h"
#include "files/plan/batch_ids.h"
#include "files/record/file_records.h"
#include "files/reports/apply_summary.h"
#include "files/reports/status_report.h"
#include "files/runs/order_states.h"
#include "support/time_text.h"

namespace casbook::cli {

namespace {

constexpr CommandText kListFilesText{"list", "List each version of the files that were applied",
                                     "Example:\n  casbook file list demo"};
constexpr CommandText kShowFileText{
    "show", "Show the state of each order of a file",
    "An order is waiting, rejected, superseded, paid or "
    "paid_elsewhere.\n\nExample:\n  casbook file show demo payments.csv"};
constexpr CommandText kReportFileText{
    "report", "Write a current pain.002 or rejects file, and pay nothing",
    "A transfer that a pain.002 calls rejected is paid afterwards only with --retry-refused.\n\n"
    "Example:\n  casbook file report demo payments.csv --rejects unpaid.csv"};
constexpr const char* kFileKindNames[] = {"table", "batch", "pain.001"};
constexpr const char* kOrderStatusNames[] = {"waiting", "rejected", "superseded", "paid",
                                             "paid_elsewhere"};

size_t index_of_state(const files::OrderState& state) {
  return static_cast<size_t>(state.status) + (state.is_paid_elsewhere() ? 1 : 0);
}

struct FileArguments {
  std::string book, name, sender, kind, rejects, status_report;
  uint64_t version = 0;
  service::LevelOptions level;
  bool as_csv = false;
};

Error refuse_sharded_files() {
  return base::bad_argument("casbook file does not work with a sharded book");
}

ExitCode list_files(const FileArguments& arguments, const Common& common) {
  const auto book = open_book(arguments.book, common, client::Access::read, arguments.level);
  const auto entries =
      book ? files::FileRecords(**book).read_entries(files::FileRecords::kCatalog) : book.error();
  if (book && files::is_sharded(**book)) return refuse(common, refuse_sharded_files());
  if (!entries) return refuse(common, entries.error());
  if (auto reached = (*book)->await_reads(); !reached) return refuse(common, reached.error());
  Table table({{"applied"},
               {"name"},
               {"kind"},
               {"senders"},
               {"version", Align::right},
               {"rows", Align::right}},
              common.json, arguments.as_csv);
  std::set<std::array<uint64_t, 3>> listed;
  for (const files::FileEntry& file : *entries)
    if (file.version != 0 && listed.insert({file.tag, file.number, file.version}).second)
      table.add({{"applied", format_time(file.time_ms)},
                 {"name", file.name},
                 {"kind", kFileKindNames[static_cast<size_t>(file.kind)]},
                 {"senders", file.senders},
                 {"version", file.version},
                 {"rows", file.rows}});
  table.finish();
  return ExitCode::done;
}

// `entry_count` gets the number of entries under the file's tag.
Result<files::RecordedFile> read_named_file(const FileArguments& arguments,
                                            client::CommandBook& book, uint64_t& entry_count) {
  if (files::is_sharded(book)) return refuse_sharded_files();
  const std::string& name = arguments.name;
  const std::string sender =
      arguments.sender.empty() ? "" : files::strip_account_form(account_id(arguments.sender));
  std::map<std::pair<uint64_t, uint64_t>, files::FileEntry> found;
  for (const uint64_t tag : {files::tag_of_table(name_table(name)), files::tag_of_batch(name),
                             book::tag_of_file(name)}) {
    const auto count = files::FileRecords(book).count_entries(tag);
    const auto entries =
        count ? files::FileRecords(book).read_entries(tag, 0, *count) : count.error();
    if (!entries) return entries.error();
    for (const files::FileEntry& file : *entries) {
      // The payment IDs of a superseded message may belong to other orders by now.
      const bool is_version = arguments.version == 0 || (file.version == arguments.version &&
                                                         file.kind == files::FileKind::table);
      if (file.version == 0 || !is_version ||
          (!sender.empty() && std::ranges::count(file.senders, sender) == 0) ||
          (!arguments.kind.empty() &&
           arguments.kind != kFileKindNames[static_cast<size_t>(file.kind)]))
        continue;
      if (files::FileEntry& latest = found[{tag, file.number}]; file.version >= latest.version)
        latest = file;
      entry_count = *count;
    }
  }
  if (found.size() == 1) return files::read_current_file(book, found.begin()->second);
  std::string choices;
  for (const auto& [key, file] : found)
    choices += std::string(choices.empty() ? "" : ", or ") + "--kind " +
               kFileKindNames[static_cast<size_t>(file.kind)] +
               (file.senders.empty() ? "" : " --sender " + base::shell_word(file.senders[0]));
  if (found.size() > 1)
    return base::bad_argument("NAME: several files are called " + base::quoted(name) +
                              ". Choose one with " + choices);
  return base::bad_argument(std::string("NAME: the book has recorded no such ") +
                            (arguments.version == 0 ? "file" : "version of a table") + " as " +
                            base::quoted(name) + ". Expected a name from casbook file list");
}

Json describe_order(const files::FileHeader& header, const files::PlannedRow& row,
                    const files::OrderState& state) {
  const files::OrderText text = header.text_of(row.fields);
  const bool has_reason = state.reason != Code{};
  return {{"line", row.line},
          {"state", kOrderStatusNames[index_of_state(state)]},
          {"payment_id", files::find_payment_id(header, row, state)},
          {"end_to_end_id", row.names.end_to_end},
          {"debit_account", text.debit_account},
          {"credit_account", text.credit_account},
          {"amount", row.amount.empty() ? text.amount : row.amount},
          {"ledger", text.ledger},
          {"reference", text.reference},
          {"reason", has_reason ? code_name(state.reason) : ""},
          {"detail", state.detail},
          {"reported", state.is_reported},
          {"paid_by", state.is_paid_elsewhere() ? state.detail : ""}};
}

ExitCode show_file(const FileArguments& arguments, const Common& common) {
  enable_progress_bar();
  const auto book = open_book(arguments.book, common, client::Access::read, arguments.level);
  uint64_t entry_count = 0;
  const auto file = book ? read_named_file(arguments, **book, entry_count) : book.error();
  if (!file) return refuse(common, file.error());
  if (auto reached = (*book)->await_reads(); !reached) return refuse(common, reached.error());
  Table table({{"line", Align::right},
               {"state"},
               {"payment_id"},
               {"end_to_end_id", Align::left, ""},
               {"debit_account"},
               {"credit_account"},
               {"amount", Align::right},
               {"ledger"},
               {"reason", Align::left, ""},
               {"reported", Align::left, "no"},
               {"paid_by", Align::left, ""}},
              common.json, arguments.as_csv);
  for (const files::Order& order : file->orders)
    for (const files::PlannedRow& row : order.step().rows)
      if (!table.add(describe_order(file->entry.header, row, order.state))) return ExitCode::done;
  table.finish();
  return ExitCode::done;
}

// The rejections must be final before the sender reads them, and no run may be paying them.
Result<files::RecordedFile> finalise_rejections(const FileArguments& arguments,
                                                const ApplyTarget& target, uint64_t& entry_count) {
  const auto turn = take_file_turn(target, PaymentIds::generated);
  const auto book = turn ? target.observe(client::Access::write) : turn.error();
  auto file = book ? read_named_file(arguments, **book, entry_count) : book.error();
  if (!file) return file;
  files::mark_rejections(*file);
  files::FileRecords records(**book);
  const auto stored = records.store_orders(*file);
  const auto count =
      stored ? records.append(file->entry, entry_count, {.is_end = true}) : stored.error();
  if (!count) return count.error();
  entry_count = *count;
  return file;
}

Result<void> write_unpaid_orders(const files::RecordedFile& file, files::RejectsFile& rejects) {
  for (const files::Order& order : file.orders) {
    if (!order.state.is_open()) continue;
    const Error why =
        order.state.reason == Code{}
            ? base::error_of(Code::outcome_unknown, "the book has no answer for this row yet")
            : base::error_of(order.state.reason, order.state.detail);
    for (const files::PlannedRow& row : order.step().rows)
      rejects.add(file.entry.header, row,
                  row.reject == why.code ? files::why_unpaid(row, why) : why);
  }
  return rejects.overwrite();
}

// A report replaces only an earlier one, which has `mark` near its start.
Result<void> expect_replaceable(const std::string& option, const std::string& path,
                                std::string_view mark) {
  std::error_code unknown;
  std::string head(200, '\0');
  if (std::filesystem::is_regular_file(path, unknown))
    std::ifstream(path).read(head.data(), std::ssize(head));
  if (head[0] == '\0' || head.find(mark) != head.npos) return {};
  return base::bad_argument(option + ": expected a new path or an earlier report, but " + path +
                            " is another file");
}

Result<files::RecordedFile> write_reports(const FileArguments& arguments, const Common& common) {
  const bool wants_status = !arguments.status_report.empty();
  if (arguments.rejects == arguments.status_report)
    return base::bad_argument(
        "expected --status-report PATH, --rejects PATH, or both with different paths");
  files::RejectsFile rejects(arguments.rejects);
  files::StatusReport report(arguments.status_report);
  auto done = expect_replaceable("--rejects", arguments.rejects, "line,payment_id,reason");
  if (done) done = expect_replaceable("--status-report", arguments.status_report, "pain.002");
  if (done && wants_status) done = report.open();
  if (done && !arguments.rejects.empty()) done = rejects.open();
  const auto target =
      done ? ApplyTarget::open(arguments.book, common,
                               wants_status ? client::Access::write : client::Access::read,
                               arguments.level)
           : done.error();
  done = target ? target->await_reads() : target.error();
  const auto book = done ? target->observe() : done.error();
  uint64_t entry_count = 0;
  auto file = book ? read_named_file(arguments, **book, entry_count) : book.error();
  if (file && wants_status && file->entry.kind != files::FileKind::message)
    return base::bad_argument("--status-report: expected NAME to be the MsgId of a pain.001");
  if (file && wants_status && files::mark_rejections(*file))
    file = finalise_rejections(arguments, *target, entry_count);
  if (!file) return file;
  done = wants_status ? target->await_entries(file->entry.tag, entry_count) : target->await_reads();
  if (done && wants_status) done = report.write(*file, true);
  if (done && !arguments.rejects.empty()) done = write_unpaid_orders(*file, rejects);
  return done ? std::move(file) : done.error();
}

ExitCode report_file(const FileArguments& arguments, const Common& common) {
  enable_progress_bar();
  const auto file = write_reports(arguments, common);
  if (!file) return refuse(common, file.error());
  Json object = {{"name", file->entry.name}, {"version", file->entry.version}};
  for (size_t i = 0; i < std::size(kOrderStatusNames); ++i)
    object[kOrderStatusNames[i]] = std::ranges::count(
        file->orders, i, [](const files::Order& order) { return index_of_state(order.state); });
  print_object(object, common.json);
  return ExitCode::done;
}

}  // namespace

void add_file_commands(Menu& menu) {
  auto arguments = std::make_shared<FileArguments>();
  CLI::App& group =
      menu.group("file", "List the applied payment files, show their orders, or write reports");
  CLI::App& list = add_with_book(menu, group, kListFilesText, arguments, list_files);
  add_csv(list, arguments->as_csv);
  CLI::App& show = add_with_book(menu, group, kShowFileText, arguments, show_file);
  CLI::App& report = add_with_book(menu, group, kReportFileText, arguments, report_file);
  for (CLI::App* const command : {&show, &report}) {
    command->add_option("NAME", arguments->name, "MsgId, batch name, or file name of a table")
        ->required()
        ->type_name("");
    add_id(*command, "--sender", arguments->sender, "Choose the file that debits this account");
    command->add_option("--kind", arguments->kind, "Choose the file of this kind")
        ->check(CLI::IsMember({"table", "batch", "pain.001"}));
    add_whole_number(*command, "--table-version", arguments->version,
                     "Choose an earlier table with this name");
  }
  add_csv(show, arguments->as_csv);
  report.add_option("--status-report", arguments->status_report, "Write a pain.002 to this file")
      ->type_name("PATH");
  report.add_option("--rejects", arguments->rejects, "Write the unpaid orders to this file")
      ->type_name("PATH");
  for (CLI::App* const command : {&list, &show, &report})
    add_level_options(*command, arguments->level);
}

}  // namespace casbook::cli
