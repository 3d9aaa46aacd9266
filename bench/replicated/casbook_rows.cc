#include <algorithm>

#include "replicated/cluster_payers.h"
#include "replicated/rows.h"
#include "spread.h"

namespace casbook::bench {
namespace {

using test_support::Hosts;
using test_support::Wire;

ServedShape shape_of(const Effort& effort) {
  return {.accounts = effort.accounts, .payments = effort.payments};
}

void pin_cluster(const ServedCluster& cluster, uint32_t leader) {
  for (uint32_t host = 1; host <= cluster.hosts(); ++host)
    pin_process(cluster.daemon(host), host == leader ? kCallerCore : kDaemonCore);
}
void unpin_cluster(const ServedCluster& cluster) {
  for (uint32_t host = 1; host <= cluster.hosts(); ++host) pin_process(cluster.daemon(host), -1);
}

bool add_one_caller(ServedCluster& cluster, const Effort& effort, Table& table) {
  const uint32_t leader = cluster.find_leader();
  const std::string what = "one caller, one payment, durable";
  pin_cluster(cluster, leader);
  Latencies times = pay_one_by_one(cluster, leader, effort, Level::durable);
  unpin_cluster(cluster);
  if (times.count() == 0) return table.add({what, "", "skipped: a payment failed"}), false;
  table.add({what + ", p50", "", microseconds(times.p50())});
  table.add({"the same, p99", "", microseconds(times.p99())});
  return true;
}

void add_group(ServedCluster& cluster, const Effort& effort, Table& table) {
  const uint32_t leader = cluster.find_leader();
  std::vector<double> rates;
  for (uint32_t block = 0; block < std::max(2u, effort.blocks / 4); ++block) {
    rates.push_back(pay_together(cluster, leader, effort.seconds));
  }
  table.add(
      {"4 callers with 1,024 payments in flight each, durable", "", per_second(median(rates))});
}

// On the switch of the tests: loses nothing, then one frame in a hundred.
void add_loss(const Place& place, const Effort& effort, Table& table) {
  Hosts hosts({.wire = Wire::faulty_switch, .folder = place.folder("lossy")});
  ServedCluster cluster(hosts, shape_of(effort));
  const char* what = "with 1 % of all frames lost, beside none (first column)";
  if (std::string why = cluster.serve(); !why.empty())
    return table.add({what, "", "skipped: " + why});
  Latencies latencies[2];
  double rates[2];
  for (const int is_lossy : {0, 1}) {
    hosts.wire().set_all({.lose = is_lossy ? 0.01 : 0});
    const uint32_t leader = cluster.find_leader();
    pin_cluster(cluster, leader);
    latencies[is_lossy] = pay_one_by_one(cluster, leader, effort, Level::durable);
    unpin_cluster(cluster);
    rates[is_lossy] = pay_together(cluster, leader, effort.seconds * 4);
  }
  const double p50 = latencies[1].p50() / latencies[0].p50();
  add_compared(table, std::string("one caller, durable, p50, ") + what,
               microseconds(latencies[0].p50()), microseconds(latencies[1].p50()), p50);
  add_compared(table, "4 callers with 1,024 in flight each, the same", per_second(rates[0]),
               per_second(rates[1]), rates[1] / rates[0]);
}

void add_failover(ServedCluster& cluster, const Effort& effort, Table& table) {
  std::vector<double> took_ms;
  for (uint32_t i = 0; i < std::max(1u, effort.blocks / 3); ++i)
    if (const double ms = time_failover(cluster); ms > 0) took_ms.push_back(ms);
  if (took_ms.empty())
    return table.add({"leader killed under load", "", "skipped: nobody paid after it"});
  const double worst = *std::max_element(took_ms.begin(), took_ms.end());
  table.add({"leader killed under load to the first new durable payment, median", "",
             figure(median(took_ms)) + " ms"});
  table.add({"the same, worst of " + std::to_string(took_ms.size()), "", figure(worst) + " ms"});
}

// The rows of one cluster. False: it is not there, and there is no use in going on.
bool add_cluster_rows(const Place& place, const Effort& effort, const Rows& rows, Table& table) {
  const Hosts hosts({.wire = Wire::bridge, .folder = place.folder("hosts")});
  ServedCluster cluster(hosts, shape_of(effort));
  if (const std::string why = hosts.are_there() ? cluster.serve() : hosts.why_not(); !why.empty()) {
    table.add({"all rows", "", "skipped: " + why});
    return false;
  }
  if (rows.have("durable") && !add_one_caller(cluster, effort, table)) return false;
  if (rows.have("together")) add_group(cluster, effort, table);
  if (rows.have("failover")) add_failover(cluster, effort, table);
  return true;
}

}  // namespace

void add_casbook_rows(const Place& place, const Effort& effort, const Rows& rows, Table& table) {
  if (!add_cluster_rows(place, effort, rows, table)) return;
  if (rows.have("loss")) add_loss(place, effort, table);
  if (rows.have("any-host")) add_any_host_rows(place, effort, table);
}

}  // namespace casbook::bench
