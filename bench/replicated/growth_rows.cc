// What each further follower costs.
#include "replicated/cluster_payers.h"
#include "replicated/rows.h"

namespace casbook::bench {
namespace {

using test_support::Hosts;
using test_support::Wire;

bool is_tiny(const Effort& effort) { return effort.blocks <= 2; }

ServedShape shape_of(const Effort& effort) {
  return {.accounts = effort.accounts, .payments = is_tiny(effort) ? 200'000 : effort.payments};
}

// Those that are members. A cluster begins with one, three or five; two of three are left, and a
// fourth is added to three.
struct Grown {
  Grown(const Place& place, const Effort& effort, uint32_t count)
      : hosts({.count = count == 2 ? 3 : count,
               .wire = Wire::bridge,
               .folder = place.folder(("growth" + std::to_string(count - 1)).c_str())}),
        cluster(hosts, shape_of(effort), count == 2 || count == 4 ? 3 : count),
        wanted(count) {}
  // What is in the way; empty: nothing.
  std::string serve() {
    if (!hosts.are_there()) return hosts.why_not();
    if (std::string why = cluster.serve(); !why.empty()) return why;
    leader = cluster.find_leader();
    const uint32_t removed = wanted == 2 ? leader % 3 + 1 : 0;
    for (uint32_t host = 1; host <= hosts.count(); ++host)
      if (host != removed && host != leader) followers.push_back(host);
    if (removed != 0) {
      std::string why = cluster.command(leader, "remove", {std::to_string(removed)});
      if (!why.empty()) return why;
      cluster.kill_daemon(removed);
    }
    if (wanted != 4) return "";
    cluster.join(4);
    return cluster.add(leader, 4);
  }
  double followers_us() const {
    double us = 0;
    for (const uint32_t host : followers) us += cluster.processor_us(host);
    return us;
  }

  Hosts hosts;
  ServedCluster cluster;
  const uint32_t wanted;
  uint32_t leader = 0;
  std::vector<uint32_t> followers;
};

void add_growth(const Place& place, const Effort& effort, uint32_t count, Table& table) {
  const std::string name = std::to_string(count - 1);
  Grown grown(place, effort, count);
  ServedCluster& cluster = grown.cluster;
  if (const std::string why = grown.serve(); !why.empty())
    return table.add({name, "skipped: " + why});
  const uint32_t leader = grown.leader;
  OneCaller alone = pay_one_by_one(cluster, leader, effort, Level::durable, nullptr);
  double leader_us = -cluster.processor_us(leader), followers_us = -grown.followers_us();
  const uint64_t bytes_before = cluster.bytes_sent();
  uint64_t paid = 0;
  const double rate = pay_together(cluster, leader, effort.seconds * 4, &paid, Level::durable);
  if (paid == 0) return table.add({name, "skipped: a payment failed"});
  const auto made = static_cast<double>(paid);
  leader_us = (leader_us + cluster.processor_us(leader)) / made;
  followers_us = (followers_us + grown.followers_us()) / made;
  const double bytes = static_cast<double>(cluster.bytes_sent() - bytes_before) / made;
  table.add({name, microseconds(alone.subject.p50()), per_second(rate), microseconds(leader_us),
             count > 1 ? microseconds(followers_us / (count - 1)) : "", figure(bytes)});
}

}  // namespace

void add_growth_rows(const Place& place, const Effort& effort, Table& table) {
  for (uint32_t count = 1; count <= 5; ++count)
    if (count < 4 || !is_tiny(effort)) add_growth(place, effort, count, table);
}

}  // namespace casbook::bench
