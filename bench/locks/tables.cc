#include "locks/tables.h"

#include <sys/resource.h>

#include "locks/lineup.h"
#include "table.h"

namespace casbook::locks {
namespace {

using bench::Table;
using Measure = std::function<void(const Service&, Table::Row&)>;

constexpr const char* kFailed = "failed";

std::vector<uint32_t> line_lengths(const Choice& choice) {
  return choice.is_tiny ? std::vector{1u, 10u} : std::vector{1u, 10u, 1000u};
}

std::string figure_or_failed(std::optional<double> value) {
  return value ? bench::figure(*value) : kFailed;
}

bool print_rows(const Choice& choice, const bench::Place& place, Table table,
                const Measure& measure) {
  rlimit files{};
  getrlimit(RLIMIT_NOFILE, &files);
  files.rlim_cur = files.rlim_max;  // a connection for each waiter
  setrlimit(RLIMIT_NOFILE, &files);
  const auto add = [&](const Service& service) {
    Table::Row row{service.name};
    if (service.address.empty())
      row.push_back("not started");
    else
      measure(service, row);
    table.add(row);
    return std::count(row.begin(), row.end(), kFailed) == 0;
  };
  const uint32_t sessions = line_lengths(choice).back() + 8;
  bool is_well = true;
  // Only its death frees the lease of a victim, so its TTL may be one that no busy machine misses.
  if (is_chosen(choice, "casbook")) {
    const std::string name = "locks-" + std::to_string(getpid());
    is_well = Book::create(name, {.accounts = 1, .payments = 100, .sessions = sessions}) &&
              add({"casbook", name, connect_casbook, 2 * kPatienceMs});
    (void)Book::destroy(name);
  }
  if (is_chosen(choice, "casbook-durable")) {
    bench::ServedBook book(place.folder("locks"),
                           {.accounts = 16, .payments = 100, .sessions = sessions});
    is_well &= book.serve().empty() &&
               add({"casbook-durable", book.name(), connect_casbook_durable, 2 * kPatienceMs});
  }
  const ClientServices clients(choice, place);
  for (const Service& service : clients.list()) is_well &= add(service) && !service.address.empty();
  for (const Service& service : list_servers(choice)) add(service);
  table.print();
  return is_well;
}

}  // namespace

bool print_speeds(const Choice& choice, const bench::Place& place) {
  std::printf(
      "\n## Locks\n\nA line: from the call of a release to the next grant (to its own "
      "return).\n\n");
  Table::Row head{"service", "acquire and release, us"};
  for (const uint32_t waiters : line_lengths(choice))
    head.push_back("line of " + std::to_string(waiters) + ", us");
  head.push_back("death to next grant, ms");
  return print_rows(choice, place, Table(head), [&](const Service& service, Table::Row& row) {
    row.push_back(figure_or_failed(time_pair(service, choice.is_tiny ? 0.01 : 0.5)));
    const auto death = time_death(service, 1, 0);  // before a long line leaves its remains
    for (const uint32_t waiters : line_lengths(choice)) {
      const auto line = time_line(service, waiters, choice.is_tiny ? 12 : 300);
      row.push_back(line ? bench::figure(line->grant_us) + " (" + bench::figure(line->release_us) +
                               ")"
                         : kFailed);
    }
    row.push_back(figure_or_failed(death));
  });
}

bool print_deaths(const Choice& choice, const bench::Place& place) {
  std::printf(
      "\n## Lines\n\nFrom the holder's death to the next grant, ms (when the front half of the "
      "line dies with it).\n\n");
  Table::Row head{"service"};
  for (const uint32_t waiters : line_lengths(choice))
    head.push_back("line of " + std::to_string(waiters));
  return print_rows(choice, place, Table(head), [&](const Service& service, Table::Row& row) {
    for (const uint32_t waiters : line_lengths(choice)) {
      row.push_back(figure_or_failed(time_death(service, waiters, 0)));
      if (waiters == 1 || row.back() == kFailed) continue;
      const auto together = time_death(service, waiters, waiters / 2);
      row.back() = together ? row.back() + " (" + bench::figure(*together) + ")" : kFailed;
    }
  });
}

}  // namespace casbook::locks
