// The threads of a gateway whose book belongs to a cluster. They wait for disks and for other
// groups, which the loop must not.
//
//   an envoy for each group   on every host finds that group's leader; on the leader learns its map
//                             and runs the Courier to it
//   the mover                 on the leader; of several gateways of one host in one
//   the watcher               keeps the layout that etcd has, also for a book that has not joined
#pragma once

#include <thread>

#include "gateway/peers/agent_board.h"
#include "gateway/peers/peer_link.h"

namespace casbook::gateway {

class Agents {
 public:
  // `wake_loop` is called, in any thread, when crossings have ended.
  Agents(const GatewayConfig& config, AgentBoard& board, std::function<void()> wake_loop)
      : config_(config), board_(board), wake_loop_(std::move(wake_loop)) {}
  // Waits for the requests that are under way, some seconds at most.
  ~Agents();
  Agents(const Agents&) = delete;
  Agents& operator=(const Agents&) = delete;

  // Starts the threads that the book asks for by now.
  void staff(const api::Core& core, const PeerAccess& access);

 private:
  void run_envoy(uint32_t group, const PeerAccess& access);
  void run_mover(const PeerAccess& access);
  void run_watcher();

  const GatewayConfig& config_;
  AgentBoard& board_;
  const std::function<void()> wake_loop_;
  std::array<std::thread, kGroupsMax + 1> threads_;
  std::thread watcher_;
  bool was_admitted_ = true;
};

}  // namespace casbook::gateway
