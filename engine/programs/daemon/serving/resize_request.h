// Resizes a book, whether or not a daemon serves it. The command asks a daemon by a request.
#pragma once

#include <condition_variable>
#include <mutex>

#include "daemon/runtime/control_socket.h"
#include "maintenance/host/config.h"
#include "maintenance/rebuild/next_file.h"
#include "maintenance/rebuild/resize.h"

namespace casbook::daemon {

// An order cannot be taken back, and a daemon needs sessions and a ring of its own to lead.
constexpr uint64_t kClusterSessionsMin = 4, kClusterRecordsMin = 1024;

// Returns when this host has the new file and the next term is open. Errors: not_served;
// not_leader: another host leads, or the order was undone; outcome_unknown; the leader's refusal.
Result<void> ask_cluster_to_resize(const std::string& directory, const std::string& book,
                                   const NewLimits& limits);
// Reads the request that ask_cluster_to_resize() sends. Errors: bad_argument.
Result<NewLimits> read_cluster_resize(const Json& request);

// Returns when the daemon of a single host serves the new file. Errors: already_served: what holds
// the book takes no such request; outcome_unknown; the daemon's refusal.
Result<void> ask_host_to_resize(const std::string& directory, const std::string& book,
                                const NewLimits& limits);

// Carries a request for a resize from a thread of the control socket to the main thread of a single
// host, and the outcome back. One request at a time. Thread-safe.
class ResizeMailbox {
 public:
  // Blocks until the request is answered. Errors: bad_argument; backpressure: there is another
  // request; book_closed: this life of the daemon ended before it took the request; the answer.
  Result<Json> handle_request(const Json& request, const ControlCommands::MustStop& must_stop);

  // Returns the request that waits, if there is one. The caller must answer it.
  std::optional<NewLimits> take();
  void answer(Result<void> outcome);

 private:
  enum class State { empty, waiting, taken, answered };

  std::mutex mutex_;
  std::condition_variable answered_;
  State state_ = State::empty;
  NewLimits request_;
  Result<void> outcome_;
};

// Works as resize_or_ask(), with the requests above.
Result<void> resize(const std::string& directory, const std::string& book, const NewLimits& limits);
// Converts a book of an earlier release, or waits until its cluster has. `renames` are as for
// migration::rename_accounts(). Returns the former format, or today's if there was nothing to do.
Result<uint32_t> upgrade(const Config& config, const std::vector<std::string>& renames);

}  // namespace casbook::daemon
