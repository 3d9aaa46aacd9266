// The table of hand-overs among processes that contend for one lock.
#include "locks/lineup.h"
#include "locks/tables.h"
#include "spread.h"
#include "table.h"

namespace casbook::locks {
namespace {

constexpr uint32_t kProcesses = 16;

struct Contender {
  Service service;
  std::vector<double> rates{};
  uint64_t longest_wait = 0;
  bool has_failed = false;

  bool is_casbook() const { return service.name.starts_with("casbook"); }
  bool is_measured() const { return !service.address.empty() && !has_failed; }
};

void run_turn(Contender& contender, double seconds) {
  if (!contender.is_measured()) return;
  const auto turn = time_contention(contender.service, kProcesses, seconds);
  contender.has_failed = !turn;
  if (!turn) return;
  contender.rates.push_back(turn->handovers_per_second);
  contender.longest_wait = std::max(contender.longest_wait, turn->longest_wait);
}

bench::Table::Row make_row(const Contender& contender, double rival_rate) {
  const std::string& name = contender.service.name;
  if (!contender.is_measured()) return {name, contender.has_failed ? "failed" : "not started"};
  const bench::Spread rate = bench::spread_of(contender.rates);
  return {name, bench::figure(rate.median),
          bench::figure(rate.min) + " to " + bench::figure(rate.max),
          rival_rate > 0 ? bench::figure(rate.median / rival_rate) : "",
          std::to_string(contender.longest_wait)};
}

}  // namespace

bool print_contention(const Choice& choice, const bench::Place& place) {
  const ClientServices clients(choice, place);
  std::vector<Contender> contenders;
  for (const Service& service : clients.list()) contenders.push_back({service});
  for (const Service& service : list_servers(choice))
    if (service.name == "zookeeper" || service.name == "etcd") contenders.push_back({service});
  for (int round = 0; round < (choice.is_tiny ? 1 : 3); ++round)
    for (Contender& contender : contenders) run_turn(contender, choice.is_tiny ? 0.2 : 4);
  double rival_rate = 0;
  for (const Contender& contender : contenders)
    if (!contender.is_casbook() && contender.is_measured())
      rival_rate = std::max(rival_rate, bench::median(contender.rates));
  std::printf("\n## %u contending processes\n\n", kProcesses);
  bench::Table table({"service", "hand-overs a second", "range", "to the better rival",
                      "longest wait, in hand-overs"});
  for (const Contender& contender : contenders) table.add(make_row(contender, rival_rate));
  table.print();
  return std::ranges::all_of(contenders, [](const Contender& contender) {
    return !contender.is_casbook() || contender.is_measured();
  });
}

}  // namespace casbook::locks
