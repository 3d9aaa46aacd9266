// journal carry-over: sends the work of an abandoned history to a book again.
#include "cli/answers.h"
#include "cli/arguments.h"
#include "maintenance/carry/carry_over.h"

namespace casbook::cli {

namespace {

constexpr CommandText kCarryOverText{
    "carry-over", "Send the work of an abandoned history to a book again",
    "SOURCE is a journal or a backup with records that the book lacks, because a\n"
    "restore left them out or a disk was rolled back. The command finds where the two\n"
    "histories part, and sends the later ledgers, accounts, changes, payments, holds,\n"
    "refunds and settings again, in their order and under their own IDs. Refusals and\n"
    "the record of payment files return too, so no order is paid twice. Leases do not.\n"
    "\n"
    "The book judges each request again. The command lists each answer that changes, and\n"
    "then exits with status 1. It can be repeated. In a cluster, run it on the leader.\n"
    "\n"
    "Example:\n"
    "  casbook journal carry-over demo /var/lib/casbook/demo.before-1793836800000"};

struct CarryOverArguments {
  std::string book;
  std::string source;
  uint64_t from = 0;
};

ExitCode run_carry_over(const CarryOverArguments& arguments, const Common& common) {
  auto book = Book::attach(arguments.book, common.directory);
  if (!book) return refuse(common, book.error());
  const auto source = backup::open_remains(
      arguments.source, true, [](const std::string& text) { print_error("warning: " + text); });
  if (!source) return refuse(common, source.error());
  Table changes({{"position"}, {"kind"}, {"subject"}, {"before"}, {"now"}}, common.json);
  bool has_changes = false;
  const auto list = [&](const carry::ChangedAnswer& change) {
    has_changes = true;
    const bool has_position = change.position != Position{};
    changes.add({{"position", has_position ? Json(std::to_string(change.position.value)) : Json()},
                 {"kind", change.kind},
                 {"subject", change.subject},
                 {"before", change.before},
                 {"now", change.now}});
  };
  const auto totals = carry::carry_over(**source, Position{arguments.from}.lsn(), *book, list);
  if (has_changes) changes.finish();
  if (!totals) return refuse(common, totals.error());
  print_object({{"fork_lsn", totals->fork_lsn},
                {"records", totals->records},
                {"executed", totals->executed},
                {"replayed", totals->replayed},
                {"refusals", totals->refusals},
                {"changed", totals->changed}},
               common.json);
  return has_changes ? ExitCode::refused : ExitCode::done;
}

}  // namespace

void add_carry_over_command(Menu& menu, CLI::App& group) {
  auto arguments = std::make_shared<CarryOverArguments>();
  CLI::App& command = add_with_book(menu, group, kCarryOverText, arguments, run_carry_over);
  command.add_option("SOURCE", arguments->source, "Journal or backup of the abandoned history")
      ->required()
      ->type_name("");
  add_whole_number(command, "--from", arguments->from,
                   "Leave out the records before this log sequence number (LSN) or position");
}

}  // namespace casbook::cli
