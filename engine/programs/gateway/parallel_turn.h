// Spreads the connections of one turn of the loop over the threads of gateway.threads.
//
// The loop's thread takes part in each parallel phase, and does nothing else until it ends.
//
//  P1  A connection is used by one thread in a phase, so its requests keep their order.
//  P2  A worker changes only its connection, its own Worker and the book. It may read the Service.
//  P3  A request that needs more changes nothing, and the loop runs it again (Call::leave_to_loop).
//  P4  Only the loop closes a connection, wakes another, or calls libuv.
#pragma once

#include "gateway/commands/thread_pool.h"
#include "gateway/connection.h"

namespace casbook::gateway {

class ParallelTurn {
 public:
  ParallelTurn(Service& service, SharedBuffers& buffers) : service_(service), buffers_(buffers) {}

  // Errors: no_memory.
  Result<void> start();
  // Runs the requests of all pending connections, also of those that become pending meanwhile.
  void run_requests();
  // Sends to the last client first, as Redis does. The opposite order wakes clients while the
  // gateway still needs their processor.
  void send_answers(const Watermarks& watermarks);

 private:
  struct alignas(64) ThreadState {
    RequestBuffers buffers;
    Worker worker{};
  };

  size_t group_size() const;
  void run_group();

  Service& service_;
  SharedBuffers& buffers_;
  std::vector<ThreadState> threads_;  // empty if the gateway has one thread
  std::vector<Connection*> group_;    // of the current phase
  ThreadPool pool_;
};

}  // namespace casbook::gateway
