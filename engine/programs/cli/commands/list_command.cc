// list: the books on this host.
#include <filesystem>
#include <set>

#include "base/error.h"
#include "cli/answers.h"
#include "cli/command_index.h"

namespace casbook::cli {

namespace {

constexpr CommandText kListBooksText{
    "list", "List the books on this host",
    "Lists the books in --dir, which defaults to CASBOOK_DIR or /dev/shm.\n"
    "\n"
    "Example:\n"
    "  casbook list --json"};

Json describe_book(const std::string& name, const Common& common) {
  const auto book = Book::observe(name, common.directory);
  if (!book) return {{"book", name}, {"state", code_name(book.error().code)}};
  const BookStatus status = book->status();
  return {{"book", name},
          {"state", status.quarantined         ? "quarantined"
                    : status.cluster.clustered ? status.cluster.role
                    : status.open              ? "open"
                                               : "closed"},
          {"accounts", status.accounts},
          {"bytes", status.bytes},
          {"daemon", status.journal.state},
          {"journal", status.journal.directory}};
}

ExitCode list_books(const Common& common) {
  constexpr std::string_view kPrefix = "casbook.";
  std::set<std::string> names;
  std::error_code failure, is_gone;
  for (std::filesystem::directory_iterator entry(common.directory, failure), end;
       !failure && entry != end; entry.increment(failure))
    if (const std::string file = entry->path().filename();
        file.starts_with(kPrefix) && entry->is_regular_file(is_gone))
      names.insert(file.substr(kPrefix.size()));
  if (failure)
    return refuse(common,
                  base::error_of(Code::io_error, common.directory + ": " + failure.message()));
  Table table({{"book"},
               {"state"},
               {"accounts", Align::right},
               {"bytes", Align::right},
               {"daemon"},
               {"journal"}},
              common.json);
  for (const std::string& name : names)
    if (const Json book = describe_book(name, common); book["state"] != "bad_argument")
      table.add(book);
  table.finish();
  if (names.empty() && !common.json) print_error("no books in " + common.directory);
  return ExitCode::done;
}

}  // namespace

void add_list_command(Menu& menu) { menu.command(menu.root(), kListBooksText, list_books); }

}  // namespace casbook::cli
