// The real gateways of a site, with their addresses and a supervisor that restarts them. Each host
// of a cluster has one gateway, and a single host has two.
#pragma once

#include "machine/support/network.h"
#include "machine/support/site.h"

namespace casbook::machine {

// Clients reach each gateway at this port of its address.
constexpr uint16_t kGatewayPort = 7379;

class Gateways {
 public:
  struct Member {
    Host* host = nullptr;
    std::string address;
    uint16_t port = 0;  // at which it listens, behind the network's relay
    Process* process = nullptr;
    bool is_kept_down = false;
  };

  Gateways(Site& site, Network& network);
  ~Gateways();
  Gateways(const Gateways&) = delete;
  Gateways& operator=(const Gateways&) = delete;

  std::vector<Member>& members() { return members_; }
  Member& any() { return members_[scheduler().random().below(members_.size())]; }
  // Each URL leads to all gateways in a random order, and may have an address that never answers.
  std::string make_url_of_addresses();
  std::string make_url_of_name();

  // Kills or pauses the gateway, or blocks its address, until repair().
  void disable(Member& member);
  void repair(Member& member);

 private:
  std::vector<std::string> draw_addresses() const;
  void start(Member& member);
  void supervise();

  Site& site_;
  Network& network_;
  std::vector<Member> members_;
  uint64_t names_ = 0;
  Process& supervisor_;
};

}  // namespace casbook::machine
