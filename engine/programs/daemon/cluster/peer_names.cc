#include "daemon/cluster/peer_names.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/random_word.h"
#include "maintenance/host/bind_address.h"
#include "maintenance/host/troubles.h"

namespace casbook::daemon {

PeerNames::~PeerNames() { clear_troubles("name_unresolved"); }

void PeerNames::look(transport::UdpNetwork& network, const transport::Transport& transport) {
  look(network, [&](uint64_t node) -> std::optional<int64_t> {
    if (transport.address_of(node).empty()) return std::nullopt;
    return transport.reached_ns(node);
  });
}

void PeerNames::look(transport::UdpNetwork& network, const LastHeard& last_heard) {
  const auto& peers = network.named_peers();
  std::erase_if(names_, [&](const auto& entry) {
    const auto& [node, name] = entry;
    const auto peer = peers.find(node);
    if (peer != peers.end() && peer->second == name.address && last_heard(node)) return false;
    clear_trouble("name_unresolved", std::to_string(node));
    return true;
  });
  for (const auto& [node, address] : peers) {
    const auto heard_ns = last_heard(node);
    if (!heard_ns) continue;
    Name& name = names_[node];
    name.address = address;
    name.heard_ns = *heard_ns;
    if (name.in_use) network.locate_peer(node, *name.in_use);
  }
}

void PeerNames::resolve(int64_t now_ns) {
  for (auto& [node, name] : names_) {
    if (!name.begun_ns)
      if (const auto earlier = recall_addresses(name.address); !earlier.empty())
        (void)choose(node, name, earlier);
    if (is_due(name, now_ns)) {
      name.begun_ns = now_ns;
      name.lookup = begin_(name.address);
    }
    if (name.lookup.valid() &&
        name.lookup.wait_for(std::chrono::seconds(0)) == std::future_status::ready)
      take_result(node, name);
    try_addresses(node, name, now_ns);
  }
}

bool PeerNames::is_due(const Name& name, int64_t now_ns) {
  if (!name.begun_ns) return true;
  if (name.lookup.valid()) return false;
  const bool is_urgent = name.has_failed || now_ns - name.heard_ns >= kSilentNs;
  return now_ns - *name.begun_ns >= (is_urgent ? kRetryNs : kRefreshNs);
}

void PeerNames::take_result(uint64_t node, Name& name) {
  const FoundAddresses found = name.lookup.get();
  const std::string failure =
      found ? choose(node, name, *found)
            : found.error().detail + ". Check the name and this host's name service";
  name.has_failed = !failure.empty();
  if (!name.has_failed) {
    clear_trouble("name_unresolved", std::to_string(node));
    return;
  }
  const std::string outcome =
      name.in_use ? " is still contacted at " + name.in_use->text() : " has no usable address";
  raise_trouble({.name = "name_unresolved",
                 .subject = std::to_string(node),
                 .severity = Severity::warn,
                 .text = "node " + std::to_string(node) + outcome + " (" + failure +
                         "). The daemon retries every second"},
                {{"node", node}, {"name", name.address.canonical_text()}});
}

// Takes the first address that this node can reach, unless the one in use is among them: a name
// service may rotate its answers. Returns why there is none, or an empty text.
std::string PeerNames::choose(uint64_t node, Name& name,
                              const std::vector<transport::SocketAddress>& found) {
  CASBOOK_ASSERT(!found.empty());
  auto usable = found;
  std::erase_if(usable,
                [&](const auto& each) { return !explain_unreachable(cluster_, each).empty(); });
  if (usable.empty()) return explain_unreachable(cluster_, found.front());
  name.usable = std::move(usable);
  if (name.in_use && std::ranges::contains(name.usable, *name.in_use)) return {};
  name.in_use = name.usable.front();
  name.next_trial_ns = 0;
  log_address(node, name);
  return {};
}

void PeerNames::try_addresses(uint64_t node, Name& name, int64_t now_ns) {
  if (!name.in_use) return;
  if (now_ns - name.heard_ns < kSilentNs) return log_address(node, name);
  if (now_ns < name.next_trial_ns) return;
  if (name.next_trial_ns != 0) name.in_use = name.usable[base::random_word() % name.usable.size()];
  name.next_trial_ns = now_ns + kTrialNs;
}

void PeerNames::log_address(uint64_t node, Name& name) {
  CASBOOK_ASSERT(name.in_use);
  if (std::exchange(name.logged, name.in_use) == name.in_use) return;
  log_event(
      Severity::info, "name_resolved",
      {{"node", node}, {"name", name.address.canonical_text()}, {"address", name.in_use->text()}});
}

}  // namespace casbook::daemon
