// lease list, watch.
#include <thread>

#include "cli/commands/lease_commands.h"
#include "cli/open_book.h"
#include "shared/lease_holders.h"
#include "support/time_text.h"

namespace casbook::cli {

namespace {

constexpr CommandText kListLeasesText{
    "list", "List the leases, their holders and their waiters",
    "Prints one line for each holder. A negative remaining time means that the lease\n"
    "has expired, and that no other owner has acquired it yet. Only the leader of a\n"
    "cluster knows the waiters. A name of more than 64 bytes is in the column key,\n"
    "as are some Redis keys. The other lease commands also take the column name.\n"
    "\n"
    "Examples:\n"
    "  casbook lease list demo\n"
    "  casbook lease list demo --json"};

constexpr CommandText kWatchLeaseText{
    "watch", "Print each change in the state of a lease",
    "The state is held, or revoking if the holder has been asked to release the\n"
    "lease. The command exits when the state becomes released, expired, revoked or\n"
    "superseded. The exit status is 0 if the lease was released, and 1 otherwise.\n"
    "\n"
    "Example:\n"
    "  casbook lease watch demo settlement --token 281474976710700 --json"};

struct ListLeasesArguments {
  std::string book;
  service::LevelOptions level;
  bool shows_stored = false;
};

Json lease_date(int64_t ms) { return ms == 0 ? Json() : Json(format_time(ms)); }

std::string hex_of_value(std::string_view bytes) {
  constexpr char kDigits[] = "0123456789abcdef";
  std::string hex;
  for (const unsigned char c : bytes) hex += {kDigits[c >> 4], kDigits[c & 15]};
  return hex;
}

// Escapes control characters, which must not reach a terminal.
std::string printable_value(const std::string& value) {
  const std::string line = json_line(value);
  return line.substr(1, line.rfind('"') - 1);
}

Json line_json(const LeaseInfo& lease, bool as_json) {
  constexpr size_t kShownMax = 3;
  Json line = Json::array();
  for (const LeaseWaiter& waiter : lease.line)
    if (as_json)
      line.push_back({{"pid", waiter.pid},
                      {"owner_id", std::to_string(waiter.owner_id)},
                      {"permits", waiter.permits},
                      {"waited", remaining_text(waiter.waited, as_json)},
                      {"waited_seconds", remaining_seconds(waiter.waited)}});
    else if (line.size() < kShownMax)
      line.push_back("pid " + std::to_string(waiter.pid) + " for " +
                     remaining_text(waiter.waited, as_json));
  return as_json || !line.empty() ? line : Json();
}

Json lease_json(const ListedHolder& holder, bool knows_waiters, bool as_json) {
  const LeaseInfo& lease = holder.lease;
  const auto show = [&](const std::string& text) { return as_json ? text : printable_value(text); };
  const bool has_lapsed = lease.remaining.count() <= 0 || !lease.owner_alive;
  return {{"name", lease.name},
          {"token", std::to_string(lease.lease.token.value)},
          {"owner_id", std::to_string(lease.owner_id)},
          {"detached", lease.detached},
          {"owner_alive", lease.owner_alive},
          {"pid", holder.pid == 0 && (lease.detached || !as_json) ? Json() : Json(holder.pid)},
          {"count", holder.count},
          {"waiters", knows_waiters || as_json ? Json(lease.waiters) : Json("unknown")},
          {"remaining", remaining_text(lease.remaining, as_json)},
          {"remaining_seconds", remaining_seconds(lease.remaining)},
          {"state", has_lapsed       ? "expired"
                    : lease.revoking ? "revoking"
                                     : "held"},
          {"shared", lease.shared},
          {"permits", lease.permits},
          {"since", lease_date(lease.since_ms)},
          {"until", lease_date(lease.until_ms)},
          {"value", show(holder.description)},
          {"value_hex", hex_of_value(holder.value)},
          {"line", line_json(lease, as_json)},
          {"host", holder.host.empty() ? Json() : Json(show(holder.host))},
          {"key", as_json || holder.key != lease.name ? Json(show(holder.key)) : Json()},
          {"database", holder.database},
          {"waiters_known", knows_waiters}};
}

Result<std::vector<ListedHolder>> read_lease_rows(client::CommandBook& book, bool shows_stored,
                                                  bool& knows_waiters) {
  std::vector<LeaseInfo> leases;
  auto read = book.expect_one_book("casbook lease list");
  if (read)
    read = book.read_pages(service::ListLeases{}, [&](service::LeasePage& page) {
      knows_waiters = page.knows_waiters;
      std::ranges::move(page.items, std::back_inserter(leases));
      return true;
    });
  if (!read) return read.error();
  const std::string own_host = book.local() ? read_host_name() : "";
  if (!shows_stored) return describe_holders(std::move(leases), own_host);
  std::vector<ListedHolder> rows;
  rows.reserve(leases.size());
  for (LeaseInfo& lease : leases) rows.push_back(describe_stored_lease(std::move(lease), own_host));
  return rows;
}

ExitCode list_leases(const ListLeasesArguments& arguments, const Common& common) {
  const auto book = open_book(arguments.book, common, client::Access::read, arguments.level);
  bool knows_waiters = false;
  const auto rows =
      book ? read_lease_rows(**book, arguments.shows_stored, knows_waiters) : book.error();
  if (!rows) return refuse(common, rows.error());
  Table table({{"name"},
               {"token", Align::right},
               {"owner_id", Align::right},
               {"detached"},
               {"owner_alive"},
               {"pid", Align::right},
               {"count", Align::right},
               {"waiters", Align::right},
               {"remaining", Align::right},
               {"state"},
               {"permits", Align::right},
               {"since"},
               {"until"},
               {"value"},
               {"line"},
               {"host"},
               {"key", Align::left, "-"},
               {"database", Align::right, "0"}},
              common.json);
  for (const ListedHolder& holder : *rows)
    if (!table.add(lease_json(holder, knows_waiters, common.json))) break;
  table.finish();
  return ExitCode::done;
}

// Returns false when the output has no reader any more.
bool print_lease_status(const std::string& name, const LeaseStatus& status, bool as_json) {
  Json object = {{"name", name},
                 {"token", std::to_string(status.lease.token.value)},
                 {"state", lease_state_name(status.state)},
                 {"remaining", remaining_text(status.remaining, true)}};
  std::string text;
  for (const Json& value : object) text += (text.empty() ? "" : "  ") + plain_text(value);
  object["remaining_seconds"] = remaining_seconds(status.remaining);
  return print(as_json ? json_line(object) : text + "\n") && flush_output();
}

ExitCode watch_lease(const LeaseArguments& arguments, const Common& common) {
  constexpr std::chrono::milliseconds kPause{10};  // an observer cannot be woken
  auto book = Book::observe(arguments.book, common.directory);
  if (!book) return refuse(common, book.error());
  if (auto current = open_book(arguments.book, common, client::Access::read, arguments.level);
      !current)
    return refuse(common, current.error());
  Position token = arguments.token;
  if (!arguments.has_token) {
    const auto holder = book->lease(arguments.lease);
    if (!holder) return refuse_lease(*book, holder.error(), arguments, common);
    token = holder->lease.token;
  }
  for (std::optional<LeaseState> told;; std::this_thread::sleep_for(kPause)) {
    const auto status = book->lease_status(arguments.lease, token);
    if (!status) return refuse_lease(*book, status.error(), arguments, common);
    if (told == status->state) continue;
    told = status->state;
    if (auto kept =
            has_ended(*told) ? await_lease_change(*book, arguments, common) : Result<void>();
        !kept)
      return refuse(common, kept.error());
    const bool is_read = print_lease_status(arguments.name, *status, common.json);
    if (told == LeaseState::released) return ExitCode::done;
    if (has_ended(*told) || (arguments.until_asked && told == LeaseState::revoking))
      return ExitCode::refused;
    if (!is_read) return ExitCode::done;
  }
}

}  // namespace

void add_lease_listing_commands(Menu& menu, CLI::App& group) {
  const auto arguments = std::make_shared<ListLeasesArguments>();
  CLI::App& list = menu.command(group, kListLeasesText, [arguments](const Common& common) {
    return list_leases(*arguments, common);
  });
  add_book(list, arguments->book);
  list.add_flag("--all", arguments->shows_stored,
                "Print the leases as they are stored, with those that a gateway adds");
  add_level_options(list, arguments->level);
  const LeaseCommand watch(menu, group, kWatchLeaseText, watch_lease);
  watch.add_token("Token of the holder to watch (default: the current holder)");
  watch.app.add_flag("--until-asked", watch.arguments->until_asked,
                     "Exit as soon as the state is revoking");
  add_level_options(watch.app, watch.arguments->level);
}

}  // namespace casbook::cli
