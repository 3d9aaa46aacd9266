#include "gateway/cluster/routing.h"

namespace casbook::gateway {

namespace {

// Clients do not know a new group's hosts, and some cannot follow an ASK there, so wait briefly.
constexpr uint64_t kHandOverTimeoutMs = 100;

// `casbook groups add 1` writes the first layout, and only then tells the book in use to join.
constexpr std::chrono::seconds kFoundingTimeMax{5};

Error not_serving(const char* reason, const std::string& advice) {
  return cluster_down(std::string(reason) + " retry=after_change - " + advice);
}

Result<void> check_book_admitted(const Service& service) {
  const auto admitted = book::check_admitted(service.file()->core().store);
  if (admitted) return {};
  return not_serving("not_admitted", std::string(code_text(Code::not_admitted)) + " (" +
                                         admitted.error().detail + ")");
}

// Returns the group's leader, if known, followed by its other gateways.
std::vector<Peer> list_gateways(Service& service, const book::SlotTable& table, uint32_t group) {
  std::vector<Peer> peers;
  if (auto leader = service.peer_state.with([&](auto& state) { return state.leaders[group]; }))
    peers.push_back({.gateway = *leader});
  for (const std::string& host : sharding::split_hosts(table.hosts(group).hosts))
    if (const auto gateway = Endpoint::parse(host);
        gateway && (peers.empty() || gateway->text() != peers[0].gateway.text()))
      peers.push_back({.gateway = *gateway});
  return peers;
}

Error send_to(Call& call, const std::optional<Endpoint>& gateway, bool is_lasting) {
  if (!gateway) return cluster_down("not_leader retry=now - no leader is known");
  call.redirect = {{gateway->host, gateway->port}, call.slot};
  return redis_error((is_lasting ? "MOVED " : "ASK ") + std::to_string(slot_of(call.routing_key)) +
                         " " + gateway->text(),
                     Code::io_error);
}

Error send_to_group(Call& call, const book::SlotTable& table, uint32_t group, bool is_lasting) {
  const std::vector<Peer> peers = list_gateways(call.service, table, group);
  is_lasting &= table.state(slot_of(call.routing_key)).group == group;
  return send_to(call, peers.empty() ? std::nullopt : std::optional(peers[0].gateway), is_lasting);
}

}  // namespace

std::optional<book::SlotTable> slots_of(const Service& service) {
  if (!service.file()) return std::nullopt;
  const book::SlotTable& table = service.file()->slots();
  return table.own_group() != 0 ? std::optional(table) : std::nullopt;
}

Result<void> check_membership(Call& call, bool is_reading) {
  Service& service = call.service;
  if (const auto table = slots_of(service)) {
    if (is_reading && !table->head().is_replaced) return {};
    return check_book_admitted(service);
  }
  if (service.config.etcd.empty()) return {};
  const auto [has_read_etcd, has_layout, founded_at] =
      service.peer_state.with([](const auto& state) {
        return std::tuple(state.has_read_etcd, state.wanted != nullptr, state.founded_at);
      });
  // A follower that is being rebuilt has not applied the record by which its book joined.
  if (service.file() && !service.file()->leads() && (has_layout || !has_read_etcd))
    return cluster_down(
        "not_joined retry=now - this host is a follower, and its copy of the book has "
        "not joined the sharded deployment yet");
  if (!has_read_etcd)
    return call.postpone(
        not_serving("not_joined",
                    "this book has not joined a sharded deployment, and the gateway could not "
                    "read from etcd whether one exists. Check that etcd is reachable"));
  if (!has_layout) return {};
  if (!service.file())
    return call.postpone(cluster_down("book_moved retry=now - the book is being rebuilt"));
  const Error down = not_serving("not_joined",
                                 "etcd holds the layout of a sharded deployment that this book "
                                 "has not joined. Run casbook groups add");
  const bool is_founding =
      founded_at && SharedPeerState::Clock::now() < *founded_at + kFoundingTimeMax;
  return is_founding ? call.postpone(down) : down;
}

Result<void> route_by(Call& call, const std::optional<AccountId>& account) {
  if (!slots_of(call.service)) return {};
  if (!account)
    return base::bad_argument(
        "the option ACCOUNT is required in a sharded deployment. Give the account that is debited");
  call.slot = slot_of(*account);
  return {};
}

Result<void> check_route(const Call& call) {
  const auto table = call.slot || call.group ? slots_of(call.service) : std::nullopt;
  if (!table) return {};
  const uint32_t group = call.slot ? table->state(*call.slot).group : *call.group;
  return group == table->own_group() ? Result<void>() : Code::slot_moved;
}

Error reroute(Call& call, const Error& refusal) {
  const auto table = slots_of(call.service);
  if (refusal.code == Code::not_leader) {
    const bool is_lasting =
        !table || table->state(slot_of(call.routing_key)).group == table->own_group();
    const auto leader = call.service.observe_topology().find_leader(call.client.here);
    return leader ? send_to(call, leader, is_lasting) : explain_missing_leader(call.service);
  }
  call.file = nullptr;  // nothing was done, so the redirect need not wait for a level
  if (refusal.code == Code::slot_moving) return call.postpone(refusal);
  if (!table || !(call.slot || call.group)) return refusal;
  // A redirect would send the clients of a restore drill to the live groups.
  if (auto admitted = check_book_admitted(call.service); !admitted) return admitted.error();
  if (!call.slot) return send_to_group(call, *table, *call.group, false);
  book::SlotHead head;
  const book::SlotState state = table->state(*call.slot, head);
  if (state.group == head.group)
    return redis_error(
        "CROSSSLOT Keys in request belong to different groups. Give them the same {tag}");
  if (call.client.is_asking && status_of(head, state) == book::SlotStatus::arriving)
    return call.postpone({.code = Code::slot_moving});
  const bool is_handed_over = !state.is_moving || head.move.phase != book::MovePhase::given;
  const uint64_t now_ms = call.service.loop.now_ms();
  if (!is_handed_over && now_ms < call.client.postponed_ms.value_or(now_ms) + kHandOverTimeoutMs)
    return call.postpone({.code = Code::slot_moving});
  return send_to_group(call, *table, state.group, is_handed_over);
}

Error explain_missing_leader(Service& service) {
  const auto down = [](const std::string& reason) {
    return cluster_down("not_leader retry=now - " + reason);
  };
  const Topology& topology = service.observe_topology();
  if (!service.file()) return down("this host is rebuilding its copy of the book");
  if (api::role_of(service.file()->core()) == arena::ReplicaRole::quarantined)
    return down("this host's copy of the book is quarantined");
  if (!service.file()->has_daemon()) return down("this host's daemon is not running");
  if (!topology.has_leader()) return down("no leader is known");
  return down("node " + std::to_string(topology.leader()) +
              " leads, but the request did not reach it");
}

std::vector<Shard> list_shards(Service& service, const Endpoint& here) {
  const auto table = slots_of(service);
  if (!table) return {{service.topology.list_peers(here), {{0, kSlotCount - 1}}}};
  std::vector<uint32_t> owners;
  for (const book::SlotState& state : table->states()) owners.push_back(state.group);
  const std::vector<sharding::SlotRun> runs = sharding::runs_of(owners);
  std::vector<Shard> shards;
  for (uint32_t group = 1; group <= kGroupsMax; ++group) {
    Shard shard{group == table->own_group() ? service.topology.list_peers(here)
                                            : list_gateways(service, *table, group)};
    std::ranges::copy_if(runs, std::back_inserter(shard.runs),
                         [&](const auto& run) { return run.group == group; });
    shard.is_down = group != table->own_group() && service.peer_state.is_down(group);
    if (!shard.peers.empty()) shards.push_back(std::move(shard));
  }
  return shards;
}

uint32_t epoch_of_key(const Service& service, std::string_view key) {
  const auto table = slots_of(service);
  return table ? table->state(slot_of(key)).epoch : 0;
}

}  // namespace casbook::gateway
