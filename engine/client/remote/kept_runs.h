// The submitted transfers of a client by URL, as the flat bytes in which they travel. Thread-safe.
//
//   open --full, or its turn--> waiting --the client's thread--> sent --answered--> receipts
//
// No timer delays a run. One that is not full waits only while several others of that kind lack
// their answers.
#pragma once

#include <list>

#include "client/calls/transfer_run.h"
#include "client/remote/remote_attempts.h"

namespace casbook::client {

class KeptRuns {
 public:
  void set_listener(AttemptListener& listener) { listener_ = &listener; }

  // Sets `sent.is_kept` if it takes the request, and returns whether send_due() has to be called.
  bool keep(Backend::Submission& sent);
  // Works like Backend::return_kept().
  void return_kept(bool is_last);

  // Only for the client's thread. Passes on the replies that have arrived, and returns when it has
  // to be called again at the latest. A caller may fork or exit as soon as it has its receipt, so
  // the backend first publishes what those replies have shown about the book.
  int64_t send_due(RemoteAttempts& attempts);

 private:
  struct Run : TransferRun {
    static constexpr size_t kSizeMax = 256;
    Run() : TransferRun(kSizeMax) {}
    std::vector<GatewayReply> replies;
  };
  using Runs = std::list<Run>;

  bool has_ended(const Run& run, bool is_sent);
  void pass_on_replies(Runs::iterator run, RemoteAttempts& attempts);

  AttemptListener* listener_ = nullptr;
  // Relaxed: a stale value sends a run to the wrong group, which redirects each of its transfers.
  base::PrivateAtomic<bool> is_one_group_{};

  // A kept transfer reaches the listener under this mutex, so that a cancellation cannot miss it.
  std::mutex mutex_;
  Runs waiting_;  // The last one is open unless it is full.
  Runs sent_;     // Only the client's thread adds and removes runs, and touches their replies.

  bool keeps_none_ = false;
};

}  // namespace casbook::client
