// The threads of a gateway whose book belongs to a cluster. They wait for disks and for other
// groups, which the loop must not.
//
//   a thread for each group   on every host finds that group's leader; on the leader learns its map
//                             and runs the CreditSender to it
//   the mover                 on the leader; of several gateways of one host in one
//   the watcher               keeps the layout that etcd has, also for a book that has not joined
#pragma once

#include <thread>

#include "gateway/peers/peer_link.h"
#include "gateway/peers/shared_peer_state.h"

namespace casbook::gateway {

class PeerThreads {
 public:
  // `wake_loop` is called, in any thread, when crossings have ended.
  PeerThreads(const GatewayConfig& config, SharedPeerState& peer_state,
              std::function<void()> wake_loop)
      : config_(config), peer_state_(peer_state), wake_loop_(std::move(wake_loop)) {}
  // Waits for the requests that are under way, some seconds at most.
  ~PeerThreads();
  PeerThreads(const PeerThreads&) = delete;
  PeerThreads& operator=(const PeerThreads&) = delete;

  // Starts the threads that the book asks for by now.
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
