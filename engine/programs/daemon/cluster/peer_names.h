// Decides to which IP address the datagrams for a named peer go. A name is resolved when it is
// first seen, every second while its peer is silent or the lookup fails, and otherwise every five
// seconds: a peer whose address has changed may still be heard from its new one.
//
// While a peer does not answer, the other addresses of its name are tried. Their order is random,
// because two hosts must use working addresses for each other at the same time.
//
// A failed lookup leaves the last address in use. A wrong address cannot do more than cut a peer
// off, because all traffic is authenticated. Used by the main thread only; no call waits.
#pragma once

#include <functional>
#include <map>

#include "daemon/cluster/name_lookup.h"
#include "maintenance/host/config.h"
#include "transport/transport.h"
#include "transport/udp_network.h"

namespace casbook::daemon {

class PeerNames {
 public:
  static constexpr int64_t kSilentNs = 500'000'000;
  static constexpr int64_t kTrialNs = 300'000'000;  // for a greeting and the first pulses
  static constexpr int64_t kRetryNs = 1'000'000'000;
  static constexpr int64_t kRefreshNs = 5'000'000'000;

  using BeginLookup = std::function<std::future<FoundAddresses>(const transport::MemberAddress&)>;
  // Returns when that node last answered, or nothing if it is no longer a peer.
  using LastHeard = std::function<std::optional<int64_t>(uint64_t node)>;

  explicit PeerNames(const ClusterConfig& cluster, BeginLookup begin = begin_lookup)
      : cluster_(cluster), begin_(std::move(begin)) {}
  ~PeerNames();
  PeerNames(const PeerNames&) = delete;
  PeerNames& operator=(const PeerNames&) = delete;

  // Notes the network's named peers, and gives it the addresses that were found. The caller holds
  // the node's mutex.
  void look(transport::UdpNetwork& network, const transport::Transport& transport);
  void look(transport::UdpNetwork& network, const LastHeard& last_heard);
  // Begins the lookups that are due, and takes the results of those that have ended. Needs no
  // mutex.
  void resolve(int64_t now_ns);

 private:
  struct Name {
    transport::MemberAddress address;
    int64_t heard_ns = 0;
    std::optional<transport::SocketAddress> in_use{};
    std::future<FoundAddresses> lookup{};  // valid while it runs
    std::optional<int64_t> begun_ns{};     // of the last lookup
    bool has_failed = false;
    std::vector<transport::SocketAddress> usable{};
    std::optional<transport::SocketAddress> logged{};
    int64_t next_trial_ns = 0;
  };

  static bool is_due(const Name& name, int64_t now_ns);
  static void log_address(uint64_t node, Name& name);
  static void try_addresses(uint64_t node, Name& name, int64_t now_ns);
  void take_result(uint64_t node, Name& name);
  std::string choose(uint64_t node, Name& name, const std::vector<transport::SocketAddress>& found);

  const ClusterConfig& cluster_;
  const BeginLookup begin_;
  std::map<uint64_t, Name> names_;  // by node
};

}  // namespace casbook::daemon
