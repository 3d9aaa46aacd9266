// log, history: what happened, in order.
#include <algorithm>

#include "base/error.h"
#include "cli/answers.h"
#include "cli/arguments.h"
#include "cli/open_book.h"
#include "cli/payment_export.h"
#include "cli/payment_json.h"
#include "cli/record_json.h"
#include "cli/stop_signals.h"
#include "service/history/payment_finder.h"
#include "support/time_text.h"

namespace casbook::cli {

namespace {

using std::chrono::milliseconds;

constexpr CommandText kLogText{
    "log", "Print the recent records of a book in commit order",
    "Reads the record ring, which holds the most recent commits in memory. The output\n"
    "starts at the oldest record in the ring, or at --from. This command never delays\n"
    "payments. If records are overwritten before it reads them, it skips them, says\n"
    "so, and exits with status 1.\n"
    "\n"
    "If the book has a journal, it waits until the records are durable. --memory adds\n"
    "the records that a recovery could still undo. With --csv, the command prints the\n"
    "executed payments and holds in the format that casbook apply reads. It fails if\n"
    "the ring lacks any record since --from, or since the book began.\n"
    "\n"
    "Examples:\n"
    "  casbook log demo\n"
    "  casbook log demo --from 281474976710700 --follow --json"};

constexpr CommandText kHistoryText{
    "history", "List the payments of an account, oldest first",
    "Lists payments of any age, and fails if this host lacks some of their records.\n"
    "Without --limit, it stops after 1000 payments and exits with status 1 if there\n"
    "may be more. For a period, use casbook statement.\n"
    "With --csv, the output has the format that casbook apply reads.\n"
    "\n"
    "Examples:\n"
    "  casbook history demo alice\n"
    "  casbook history demo alice --from 281474976710700 --limit 50 --json"};

constexpr milliseconds kFollowPause{20};  // between two looks at the end of the log
constexpr uint32_t kRecordsBetweenStops = 256;

struct LogArguments {
  std::string book;
  Position from;
  bool follow = false, undurable = false, as_csv = false;
};

Result<LogReader> open_reader(const Book& book, Position from, bool reads_undurable) {
  return reads_undurable ? book.read_log(from, Level::memory) : book.read_log(from);
}

// Prints records until the end, the wish to stop, or the reader's going away.
class LogPrinter {
 public:
  LogPrinter(const Book& book, LogReader reader, const LogArguments& arguments,
             const Common& common)
      : book_(book),
        names_(book),
        reader_(std::move(reader)),
        end_(book.position()),  // without --follow: others may write faster than we print
        follow_(arguments.follow),
        reads_undurable_(arguments.undurable),
        common_(common) {
    if (arguments.as_csv) csv_.emplace(PaymentExport::Rows::all);
  }

  ExitCode run() {
    const ExitCode code = print_records();
    return code == ExitCode::done && has_skipped_ ? ExitCode::refused : code;
  }

 private:
  ExitCode print_records() {
    for (uint32_t count = 1;; ++count) {
      auto record = reader_.next();
      if (!record && record.error().code == Code::overrun && !csv_) {
        warn_of_skipped(reader_.skip_to_oldest());
        continue;
      }
      if (!record && record.error().code == Code::book_moved && follow_) record = read_next_file();
      if (!record) return refuse(common_, record.error());
      if (*record) last_lsn_ = (*record)->position.lsn();
      if (*record && !put(**record)) return ExitCode::done;
      if (!*record && !follow_) return ExitCode::done;
      if (!*record && !flush_output()) return ExitCode::done;
      const bool is_time_to_look = !*record || count % kRecordsBetweenStops == 0;
      if (follow_ && is_time_to_look && is_stopped(*record ? milliseconds(0) : kFollowPause))
        return ExitCode::done;
    }
  }

  // Goes on in the file that a single host's daemon has resized the book into. Returns the first
  // record that is new, or none while that file has none.
  Result<std::optional<LogRecord>> read_next_file() {
    if (last_lsn_ == 0 || book_.activity().cluster.clustered) return Code::book_moved;
    auto next = open_reader(book_, {}, reads_undurable_);
    if (!next) return next.error();
    auto record = next->next();
    // Bounded by the ring.
    while (record && *record && (*record)->position.lsn() <= last_lsn_) record = next->next();
    if (!record || !*record) return std::optional<LogRecord>();
    if (const uint64_t missed = (*record)->position.lsn() - last_lsn_ - 1; missed != 0) {
      if (csv_) return Code::overrun;
      warn_of_skipped(missed);
    }
    reader_ = std::move(*next);
    return record;
  }

  // False when nothing is to follow.
  bool put(const LogRecord& record) {
    const auto add_row = [this](const PaymentInfo& payment) { return csv_->add(names_.describe(payment)); };
    const bool is_open = csv_ ? std::ranges::all_of(api::payments_of(record), add_row)
                              : print(common_.json ? json_line(cli::record_json(record, names_))
                                                   : record_text(record, names_));
    return is_open && (follow_ || record.position < end_);
  }
  void warn_of_skipped(uint64_t skipped) {
    has_skipped_ = true;
    print_error(std::to_string(skipped) +
                " records were skipped, because they left the record ring before they were read");
  }
  bool is_stopped(milliseconds pause) { return signals_.wait(pause) == StopSignals::Woken::stop; }

  const Book& book_;
  service::PaymentDescriber names_;
  std::optional<PaymentExport> csv_;
  LogReader reader_;
  StopSignals signals_;
  Position end_;
  uint64_t last_lsn_ = 0;  // that was read
  bool follow_, reads_undurable_;
  bool has_skipped_ = false;
  const Common& common_;
};

// Returns when the output would have all that was acknowledged so far.
Result<void> expect_whole_log(const Book& book, const LogArguments& arguments, const Common& common) {
  if (arguments.follow && !arguments.as_csv) return {};
  const BookActivity now = book.activity();
  if (arguments.as_csv && now.records_held + std::max<uint64_t>(arguments.from.lsn(), 1) <= now.position.lsn())
    return base::error_of(Code::overrun,
                          "the export would be incomplete. Export from the journal with casbook "
                          "payment search --csv, or pass a later --from");
  const auto reader = open_book(arguments.book, common, client::Access::read, {.is_memory = arguments.undurable});
  return reader ? Result<void>() : reader.error();
}

ExitCode print_log(const LogArguments& arguments, const Common& common) {
  auto book = Book::observe(arguments.book, common.directory);
  if (!book) return refuse(common, book.error());
  if (auto whole = expect_whole_log(*book, arguments, common); !whole) return refuse(common, whole.error());
  auto reader = open_reader(*book, arguments.from, arguments.undurable);
  if (!reader) return refuse(common, reader.error());
  return LogPrinter(*book, std::move(*reader), arguments, common).run();
}

struct HistoryArguments {
  std::string book, account;
  Position from;
  std::optional<uint64_t> limit;
  service::LevelOptions level;
  bool as_csv = false;
};

void describe_history(const service::AccountLine& line, const client::AccountView& account, auto& object) {
  const client::PaymentView& payment = line.payment.view;
  object["account"] = account.id;
  object["ledger"] = account.ledger;
  object["position"] = std::to_string(payment.position.value);
  object["time"] = format_time(payment.time_ms);
  object["payment"] = payment.id;
  object["change"] = format_amount(line.change, account.scale);
  object["available"] = format_amount(line.available, account.scale);
  object["code"] = payment.code;
  object["with"] = list_others(line.payment, account);
  if (line.held_change != 0) object["held_change"] = format_amount(line.held_change, account.scale);
  if (payment.kind != PaymentKind::payment) object["kind"] = payment_kind_name(payment.kind);
  add_particulars(line.payment, object);
}

ExitCode print_history(const HistoryArguments& arguments, const Common& common) {
  auto book = open_book(arguments.book, common, client::Access::read, arguments.level);
  if (!book) return refuse(common, book.error());
  constexpr uint64_t kDefaultLimit = 1000;
  const auto limit = static_cast<uint32_t>(std::min<uint64_t>(arguments.limit.value_or(kDefaultLimit), UINT32_MAX));
  client::AccountView account;
  std::vector<service::AccountLine> lines;
  for (service::ReadHistory request{arguments.account, limit, arguments.from}; request.cursor;) {
    auto page = (*book)->ask(request);
    if (!page) return refuse(common, page.error());
    account = page->account;
    std::ranges::move(page->items, std::back_inserter(lines));
    request.cursor = lines.size() < limit ? page->next : std::nullopt;
    request.count = limit - static_cast<uint32_t>(lines.size());
  }
  Table table({{"position", Align::right},
               {"time"},
               {"payment"},
               {"change", Align::right},
               {"available", Align::right},
               {"with"},
               {"kind", Align::left, ""},
               {"held_change", Align::right, ""},
               {"reference", Align::left, ""},
               {"user", Align::left, ""}},
              common.json);
  std::optional<PaymentExport> csv;
  if (arguments.as_csv) csv.emplace(PaymentExport::Rows::chosen);
  for (const service::AccountLine& line : lines)
    if (!(csv ? csv->add(line.payment) : table.add_row([&](auto& row) { describe_history(line, account, row); }))) break;
  table.finish();
  if (lines.empty() || lines.size() < limit) return ExitCode::done;
  print_error("there may be more payments. Continue with --from " +
              std::to_string(lines.back().payment.view.position.value + 1));
  return arguments.limit ? ExitCode::done : ExitCode::refused;
}

void add_log(Menu& menu) {
  auto arguments = std::make_shared<LogArguments>();
  CLI::App& command = menu.command(menu.root(), kLogText, [arguments](const Common& common) {
    return print_log(*arguments, common);
  });
  add_book(command, arguments->book);
  add_position(command, "--from", arguments->from, "Position of the first record to print");
  add_csv(command, arguments->as_csv);
  command.add_flag("--follow", arguments->follow, "Keep printing new records until SIGINT");
  command.add_flag("--undurable,--memory", arguments->undurable,
                   "Also print records that are not durable yet");
}

void add_history(Menu& menu) {
  auto arguments = std::make_shared<HistoryArguments>();
  CLI::App& command = menu.command(menu.root(), kHistoryText, [arguments](const Common& common) {
    return print_history(*arguments, common);
  });
  add_book(command, arguments->book);
  add_id(command, "ACCOUNT", arguments->account, "ID of the account")->required();
  add_position(command, "--from", arguments->from, "Start at this position");
  add_csv(command, arguments->as_csv);
  add_whole_number(command, "--limit", arguments->limit, "Maximum number of payments to list")
      ->default_str("1000");
  add_level_options(command, arguments->level);
}

}  // namespace

void add_log_commands(Menu& menu) {
  add_log(menu);
  add_history(menu);
}

}  // namespace casbook::cli
