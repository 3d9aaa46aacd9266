// The background threads of a gateway in a sharded deployment. They wait for disks and for other
// groups, which the loop must not do.
//
// - One thread per group finds that group's leader. If this host leads, it also learns that group's
//   slot map and runs the CreditSender for it.
// - The mover runs on the leader, in only one of that host's gateways.
// - The watcher follows the layout in etcd, even if the book has not joined.
#pragma once

#include <thread>

#include "gateway/peers/shared_peer_state.h"

namespace casbook::gateway {

class PeerThreads {
 public:
  // `wake_loop` is called, in any thread, when crossings have ended.
  PeerThreads(const GatewayConfig& config, SharedPeerState& peer_state,
              std::function<void()> wake_loop)
      : config_(config), peer_state_(peer_state), wake_loop_(std::move(wake_loop)) {}
  // Waits for pending requests, which takes a few seconds at most.
  ~PeerThreads();
  PeerThreads(const PeerThreads&) = delete;
  PeerThreads& operator=(const PeerThreads&) = delete;

  // Starts any threads that the book's current state requires.
  void start_missing(const api::Core& core);

 private:
  void run_peer_thread(uint32_t group);
  void run_mover();
  void run_watcher();

  const GatewayConfig& config_;
  SharedPeerState& peer_state_;
  const std::function<void()> wake_loop_;
  std::array<std::thread, kGroupsMax + 1> threads_;
  std::thread watcher_;
  bool was_admitted_ = true;
};

}  // namespace casbook::gateway
