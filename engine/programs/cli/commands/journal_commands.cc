// journal verify, dump, cut-tail and divergence: a journal on disk, without its book.
#include <filesystem>
#include <map>

#include "backup/history_reader.h"
#include "base/error.h"
#include "cli/answers.h"
#include "cli/arguments.h"
#include "cli/balance_json.h"
#include "cli/payment_export.h"
#include "cli/record_json.h"
#include "history/archive.h"
#include "history/holdings.h"
#include "history/index/index.h"
#include "journal/checkpoint.h"
#include "journal/directory_storage.h"
#include "journal/header_damage.h"
#include "journal/lost_tail.h"
#include "journal/resize_order.h"
#include "journal/segment_records.h"
#include "journal/state_file.h"
#include "journal/tail_cut.h"
#include "log/record.h"
#include "maintenance/host/journal_advice.h"
#include "maintenance/host/lock_file.h"
#include "maintenance/rebuild/divergence.h"
#include "maintenance/rebuild/named_records.h"
#include "service/history/payment_finder.h"
#include "spill/run_directory.h"
#include "spill/spare_runs.h"
#include "support/time_text.h"

namespace casbook::cli {

namespace {

using journal::DirectoryStorage;
using journal::Storage;

constexpr CommandText kVerifyText{
    "verify", "Verify a journal, its checkpoints and its archive",
    "Reads every file completely. If a file is damaged, the command prints the\n"
    "location of the damage and exits with status 3. An incomplete last write (a torn\n"
    "tail) is normal after a crash, and does not count as damage.\n"
    "\n"
    "You can run this while the daemon is running. A write in progress may then be\n"
    "reported as a torn tail.\n"
    "\n"
    "Example:\n"
    "  casbook journal verify /var/lib/casbook/demo"};

constexpr CommandText kDumpText{
    "dump", "Print the entries and records of a journal",
    "Records that have left the segments come from the archive, and have no entries.\n"
    "With --names, the command prints the records as casbook log does, with the\n"
    "properties that each changed account has in the end. It then needs enough memory\n"
    "for the book. To send the records to a book again, use casbook journal carry-over.\n"
    "\n"
    "Examples:\n"
    "  casbook journal dump /var/lib/casbook/demo --names\n"
    "  casbook journal dump /var/lib/casbook/demo --from 1000 --json"};

constexpr CommandText kCutText{
    "cut-tail", "Truncate a damaged journal after its last good entry",
    "Without --yes, the command only reports what would be lost. With --yes, it fills\n"
    "the segment with zeros from the damage onwards, and renames later segments to\n"
    "NAME.cut.\n"
    "\n"
    "The payments in the removed entries are lost, even if they were acknowledged as\n"
    "durable. Copy the directory first. The command fails if a daemon is using the\n"
    "journal.\n"
    "\n"
    "Examples:\n"
    "  casbook journal cut-tail /var/lib/casbook/demo\n"
    "  casbook journal cut-tail /var/lib/casbook/demo --yes"};

constexpr CommandText kDivergenceText{
    "divergence", "List the records that were computed from faulty memory",
    "Replays the journal, and finds the first record that is inconsistent with the\n"
    "records before it. Prints that record and all later ones. These are the records\n"
    "that casbook restore --before-divergence drops. If the journal is consistent, it\n"
    "lists no records.\n"
    "\n"
    "The command changes nothing, but needs enough memory for the book. To repeat the\n"
    "listed work after the restore, use casbook journal carry-over. --csv prints only\n"
    "the executed payments and holds, in the format that casbook apply reads.\n"
    "\n"
    "Example:\n"
    "  casbook journal divergence /var/lib/casbook/demo"};

struct JournalArguments {
  std::string directory, shm;
  uint64_t from = 0;
  bool is_sure = false, as_csv = false;
  bool has_names = false;
};

std::string position_value(Position position) { return std::to_string(position.value); }

// 0 where there is no state file: then the first segment says whose journal it is.
Result<uint64_t> identity_of(const Storage& storage) {
  auto state = journal::read_state(storage);
  if (state) return state->journal_id;
  if (state.error().code == Code::book_missing) return uint64_t{0};
  return state.error();
}

struct Walked {
  uint64_t segments = 0, entries = 0, records = 0;
  journal::JournalEnd end;
  bool was_torn = false;
  Result<void> headers;
};

// `show` returns false when nobody reads any more.
Result<Walked> walk(const Storage& storage, uint64_t from_lsn,
                    const std::function<bool(const journal::Entry&)>& show) {
  auto id = identity_of(storage);
  if (!id) return id.error();
  auto segments = journal::list_segments(storage, *id, from_lsn);
  if (!segments) return segments.error();
  Walked walked{.segments = segments->size(), .headers = journal::check_headers(*segments)};
  journal::EntryReader reader(storage, std::move(*segments));
  for (;;) {
    auto entry = reader.next();
    if (!entry) return entry.error();
    if (!*entry) break;
    ++walked.entries;
    walked.records += (*entry)->header.count;
    if (!show(**entry)) break;
  }
  walked.end = reader.end(), walked.was_torn = reader.was_torn();
  return walked;
}

Result<uint64_t> verify_checkpoints(const Storage& storage) {
  auto names = journal::list_checkpoints(storage);
  if (!names) return names.error();
  for (const std::string& name : *names)
    if (auto verified = journal::verify_checkpoint(storage, name); !verified)
      return verified.error();
  return uint64_t{names->size()};
}

Result<spill::RunTotals> verify_id_runs(const Storage& storage) {
  const auto names = journal::list_checkpoints(storage);
  if (!names) return names.error();
  const auto spilled =
      names->empty() ? uint64_t{0} : spill::read_spilled_position(storage, names->front());
  if (!spilled) return spilled.error();
  return spill::verify_runs(book::id_runs_path(storage.describe()), *spilled);
}

ExitCode verify(const JournalArguments& arguments, const Common& common) {
  auto storage = DirectoryStorage::observe(arguments.directory);
  if (!storage) return refuse(common, storage.error());
  uint64_t bad_entries = 0;
  // Read it first, because a running daemon advances it.
  const Position durable = journal::read_own_witness(**storage).durable;
  const auto walked = walk(**storage, 0, [&](const journal::Entry& entry) {
    if (journal::is_of_consensus(entry.header)) return true;
    bad_entries += !journal::for_each_record(entry, [](std::span<const uint64_t>) {});
    return true;
  });
  if (!walked) return refuse(common, daemon::advise_cut(**storage, walked.error()));
  if (walked->segments != 0 && walked->end.next_lsn <= durable.lsn()) {
    const Error lost = journal::describe_lost_tail(**storage, walked->end.next_lsn - 1, durable);
    return refuse(common, daemon::advise_cut(**storage, lost));
  }
  if (bad_entries != 0)
    return refuse(
        common, Error{.code = Code::damaged,
                      .detail = std::to_string(bad_entries) +
                                " entries do not contain the records that their headers describe"});
  const auto checkpoints = verify_checkpoints(**storage);
  if (!checkpoints) return refuse(common, checkpoints.error());
  Json object = {{"ok", true},
                 {"segments", walked->segments},
                 {"entries", walked->entries},
                 {"records", walked->records},
                 {"position", position_value(walked->end.position())},
                 {"torn_tail", walked->was_torn},
                 {"checkpoints", *checkpoints}};
  const auto runs = verify_id_runs(**storage);
  if (!runs) return refuse(common, runs.error());
  if (runs->files != 0)
    object["id_runs"] = {{"files", runs->files}, {"ids", runs->ids}, {"bytes", runs->bytes}};
  if (past::has_archive(arguments.directory)) {
    const auto archive = past::verify_archive(arguments.directory, walked->end.position());
    if (!archive) return refuse(common, archive.error());
    object["archive"] = {{"files", archive->files},
                         {"records", archive->records},
                         {"bytes", archive->bytes},
                         {"unpacked_bytes", archive->record_bytes}};
    if (archive->dropped_lsn != 0) object["archive"]["dropped_lsn"] = archive->dropped_lsn;
    if (const auto spare = spill::verify_runs(spill::spare_runs_path(arguments.directory)); !spare)
      return refuse(common, spare.error());
    const auto index = past::verify_index(arguments.directory);
    if (!index) return refuse(common, index.error());
    object["index"] = {
        {"files", index->files}, {"records", index->records}, {"bytes", index->bytes}};
    object["gaps"] = Json::array();
    for (const past::Range& gap : archive->gaps)
      object["gaps"].push_back({{"first_lsn", gap.first}, {"last_lsn", gap.last}});
  }
  if (!walked->headers) return refuse(common, walked->headers.error());
  print_object(object, common.json);
  return ExitCode::done;
}

Json record_json(const log::Record& record) {
  Json changes = Json::array();
  for (uint32_t i = 0; i < record.change_count; ++i) {
    const log::Change& change = record.changes[i];
    if (change.writes())
      changes.push_back({{"cell", change.unit()},
                         {"word", change.word()},
                         {"old", std::to_string(change.old_value)},
                         {"new", std::to_string(change.new_value)}});
  }
  return {{"position", position_value(record.position)},
          {"time", format_time(record.time_ms)},
          {"kind", record.kind == journal::kResizeKind
                       ? "resize"
                       : record_kind_name(static_cast<RecordKind>(record.kind))},
          {"changes", std::move(changes)}};
}

bool print_dumped(const Json& object, bool as_json) {
  return print(as_json ? json_line(object) : plain_text(object) + "\n");
}

// The entry as it is, then its records from that LSN on.
bool dump_entry(const journal::Entry& entry, uint64_t from_lsn, bool as_json) {
  const journal::EntryHeader& header = entry.header;
  if (header.first_lsn + header.count <= from_lsn) return true;
  bool is_open = print_dumped({{"entry", header.index},
                               {"segment", entry.segment},
                               {"offset", entry.offset},
                               {"bytes", header.bytes},
                               {"term", header.term},
                               {"first_lsn", header.first_lsn},
                               {"records", header.count},
                               {"synced_index", header.synced_index}},
                              as_json);
  journal::for_each_record(entry, [&](std::span<const uint64_t> words) {
    log::Record record;
    if (!is_open || !log::decode(words.data(), static_cast<uint32_t>(words.size()), record)) return;
    if (record.position.lsn() >= from_lsn) is_open = print_dumped(record_json(record), as_json);
  });
  return is_open;
}

// Prints records as `casbook log` does, or their payments in the form that `casbook apply` reads.
class NamedRecords {
 public:
  NamedRecords(bool as_json, bool as_csv) : as_json_(as_json), as_csv_(as_csv) {}

  void show(const LogRecord& record, const daemon::FindAccount& find_account) {
    if (!names_) names_.emplace(find_account);
    if (!csv_ && as_csv_) csv_.emplace(PaymentExport::Rows::all);
    if (!csv_) return print_record(record, find_account);
    for (const PaymentInfo& payment : api::payments_of(record)) csv_->add(names_->describe(payment));
  }

 private:
  void print_record(const LogRecord& record, const daemon::FindAccount& find_account) {
    JsonText object = cli::record_json(record, *names_);
    std::string text = record_text(record, *names_);
    if (const auto info = record.account == Account{} ? Code::account_missing : find_account(record.account)) {
      const auto limit = [&](auto amount) { return amount ? Json(format_amount(*amount, info->scale)) : Json(); };
      const Json now = {{"ledger", info->ledger},
                               {"min_available", limit(info->limits.min_available)},
                               {"max_available", limit(info->limits.max_available)},
                               {"code", info->code},
                               {"frozen", frozen_json(info->frozen)},
                               {"closed", info->closed}};
      object["account_now"] = now;
      text.insert(text.size() - 1, "  now " + plain_text(now));
    }
    print(as_json_ ? json_line(object) : text);
  }

  bool as_json_;
  bool as_csv_;
  std::optional<service::PaymentDescriber> names_;
  std::optional<PaymentExport> csv_;
};

ExitCode dump_with_names(const Storage& storage, const JournalArguments& arguments, const Common& common) {
  NamedRecords records(common.json, false);
  const auto gaps = daemon::read_named_records(storage, common.directory, arguments.from,
      [&](const LogRecord& record, const daemon::FindAccount& find_account) {
        records.show(record, find_account);
      });
  if (!gaps) return refuse(common, gaps.error());
  if (gaps->empty()) return ExitCode::done;
  const std::string lack = "the list lacks the records " + past::describe_ranges(*gaps) +
                           ", which are neither in the segments nor in the archive";
  if (arguments.from != 0) return refuse(common, base::error_of(Code::past_missing, lack));
  print_error("warning: " + lack);
  return ExitCode::done;
}

// Prints the records before the oldest segment, and returns the LSN from which to read the segments.
Result<uint64_t> dump_archived(const Storage& storage, uint64_t from_lsn, bool as_json) {
  const auto segments = journal::list_segments(storage, 0);
  if (!segments || segments->empty() || !past::has_archive(storage.describe())) return from_lsn;
  const uint64_t end_lsn = segments->front().header.next_lsn;
  backup::HistoryReader reader(storage.describe(), Position::of(segments->front().header.term, end_lsn), nullptr);
  backup::RecordCursor cursor{{std::max<uint64_t>(from_lsn, 1), end_lsn - 1}};
  const auto record = std::make_unique<log::Record>();
  while (!cursor.rest.is_empty() && !cursor.is_stopped) {
    const auto read = reader.read_on(cursor, [&](auto words, const auto*) {
      log::unpack(words, *record);
      return print_dumped(record_json(*record), as_json);
    });
    if (!read) return read.error();
    if (cursor.rest.is_empty() || cursor.is_stopped) break;
    if (from_lsn != 0) return cursor.rest.first;
    cursor.rest.first = reader.find_record_after(cursor.rest.first).value_or(end_lsn);
  }
  return from_lsn == 0 ? 0 : std::max(from_lsn, end_lsn);
}

ExitCode dump(JournalArguments arguments, const Common& common) {
  arguments.from = Position{arguments.from}.lsn();
  auto storage = DirectoryStorage::observe(arguments.directory);
  if (!storage) return refuse(common, storage.error());
  if (arguments.has_names) return dump_with_names(**storage, arguments, common);
  const auto from_lsn = dump_archived(**storage, arguments.from, common.json);
  if (!from_lsn) return refuse(common, from_lsn.error());
  const auto walked = walk(**storage, *from_lsn, [&](const journal::Entry& entry) {
    return dump_entry(entry, *from_lsn, common.json);
  });
  return walked ? ExitCode::done : refuse(common, walked.error());
}

Json cut_json(const journal::TailCut& cut, bool is_cut) {
  if (cut.damage.empty()) return {{"damaged", false}, {"cut", false}};
  return {{"damaged", true},
          {"damage", cut.damage},
          {"last_good_entry", cut.last_index},
          {"last_good_position", position_value(cut.last_good)},
          {"segment", cut.segment},
          {"offset", cut.offset},
          {"later_segments", cut.later},
          {"bytes_lost", cut.bytes_lost},
          {"checkpoint", std::to_string(cut.checkpoint.value)},
          {"cut", is_cut}};
}

ExitCode cut_tail(const JournalArguments& arguments, const Common& common) {
  // Before the lock: a directory that is none gets no file of ours.
  auto observed = DirectoryStorage::observe(arguments.directory);
  if (!observed) return refuse(common, observed.error());
  auto lock = daemon::LockFile::hold(arguments.directory);
  if (!lock) return refuse(common, lock.error());
  auto id = identity_of(**observed);
  if (!id) return refuse(common, id.error());
  const auto cut = journal::find_tail_cut(**observed, *id);
  if (!cut) return refuse(common, cut.error());
  const bool is_to_cut = arguments.is_sure && !cut->damage.empty();
  if (is_to_cut) {
    auto storage = DirectoryStorage::open(arguments.directory);
    if (!storage) return refuse(common, storage.error());
    if (auto noted = journal::note_cut(**storage, cut->last_good); !noted)
      return refuse(common, noted.error());
    if (auto done = journal::cut_tail(**storage, *cut); !done) return refuse(common, done.error());
  }
  print_object(cut_json(*cut, is_to_cut), common.json);
  if (!cut->damage.empty() && !is_to_cut)
    print_error(
        "nothing was changed. To truncate the journal, copy its directory and then repeat this "
        "command with --yes");
  return ExitCode::done;
}

ExitCode list_lost_records(const JournalArguments& arguments, const Common& common) {
  const auto storage = DirectoryStorage::observe(arguments.directory);
  if (!storage) return refuse(common, storage.error());
  const auto divergent = daemon::find_divergent_record(
      **storage, arguments.shm.empty() ? common.directory : arguments.shm);
  if (!divergent) return refuse(common, divergent.error());
  if (!*divergent) {
    print_error("no divergence found: each record is consistent with the records before it");
    return ExitCode::done;
  }
  print_error((*divergent)->refusal.detail);
  NamedRecords records(common.json, arguments.as_csv);
  std::map<std::string, uint64_t> counts;
  Position last;
  const auto show = [&](const LogRecord& record, const daemon::FindAccount& find_account) {
    ++counts[record_kind_name(record.kind)];
    last = record.position;
    records.show(record, find_account);
  };
  if (const auto read = daemon::read_lost_records(**storage, **divergent, show); !read)
    return refuse(common, read.error());
  std::string summary = "the list ends at position " + position_text(last) + ". Records by kind:";
  for (const auto& [kind, count] : counts) summary += " " + kind + "=" + std::to_string(count);
  print_error(summary);
  return ExitCode::done;
}

template <class Run>
CLI::App& add(Menu& menu, CLI::App& group, const CommandText& text,
              const std::shared_ptr<JournalArguments>& arguments, Run run) {
  CLI::App& command = menu.plain_command(
      group, text, [arguments, run](const Common& common) { return run(*arguments, common); });
  command.add_option("DIR", arguments->directory, "Directory of the journal")
      ->required()
      ->type_name("");
  return command;
}

}  // namespace

void add_journal_commands(Menu& menu) {
  auto arguments = std::make_shared<JournalArguments>();
  CLI::App& group = menu.group("journal", "Verify, print or repair a journal on disk");
  add(menu, group, kVerifyText, arguments, verify);
  CLI::App& dumping = add(menu, group, kDumpText, arguments, dump);
  add_whole_number(dumping, "--from", arguments->from, "First log sequence number (LSN) or position to print");
  dumping.add_flag("--names", arguments->has_names, "Name the accounts and payments instead of the changed cells");
  CLI::App& cutting = add(menu, group, kCutText, arguments, cut_tail);
  cutting.add_flag("--yes", arguments->is_sure,
                   "Truncate the journal, and accept the loss of later entries");
  CLI::App& listing = add(menu, group, kDivergenceText, arguments, list_lost_records);
  add_csv(listing, arguments->as_csv);
  listing
      .add_option("--shm", arguments->shm, "Directory in which to build the book during the replay")
      ->type_name("DIR")
      ->default_str("/dev/shm");
  add_renumber_command(menu, group);
  add_drop_history_command(menu, group);
  add_carry_over_command(menu, group);
}

}  // namespace casbook::cli
