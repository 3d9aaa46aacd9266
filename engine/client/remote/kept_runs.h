// The submitted transfers of a client by URL, as the flat bytes in which they travel. Thread-safe.
//
//   open --full, or its turn--> waiting --the client's thread--> sent --answered--> receipts
//
// A transfer becomes a request only if anything but a receipt comes back, or if it may have to end
// before its answer. No timer delays a run. One that is not full waits only while several others of
// that kind lack their answers.
#pragma once

#include <list>

#include "client/calls/backend.h"
#include "client/remote/remote_attempts.h"

namespace casbook::client {

class KeptRuns {
 public:
  void set_listener(AttemptListener& listener) { listener_ = &listener; }

  // Sets `sent.is_kept` if it takes the request, and returns whether send_due() has to be called.
  bool keep(Backend::Submission& sent);
  // Works like Backend::return_kept().
  void return_kept(bool is_last);

  // Only for the client's thread. Returns when it has to be called again at the latest.
  int64_t send_due(RemoteAttempts& attempts);

 private:
  struct Member {
    uint64_t tag = 0;
    int64_t began_ns = 0;
    std::chrono::milliseconds timeout{};
    RequestPtr request{};  // once it is no longer kept
  };
  struct Run {
    std::string bytes;
    std::vector<uint32_t> ends;
    std::vector<Member> members;
    int64_t deadline_ns = kNever;  // the earliest of its kept members
    std::vector<GatewayReply> replies;
    bool is_returned = false;

    bool is_full() const;
    RequestPtr make_request(size_t index) const;
  };
  using Runs = std::list<Run>;

  // The caller of these three holds the mutex.
  void return_waiting(Run& run);
  void return_sent(Run& run);
  void return_member(Run& run, size_t index);
  bool has_ended(const Run& run, bool is_sent);
  void finish(Runs::iterator run, RemoteAttempts& attempts);

  AttemptListener* listener_ = nullptr;
  // Relaxed: a stale value sends a run to the wrong group, which redirects each of its transfers.
  base::PrivateAtomic<bool> is_one_group_{};

  // A kept transfer reaches the listener under this mutex, so that a cancellation cannot miss it.
  std::mutex mutex_;
  Runs waiting_;  // The last one is open unless it is full.
  Runs sent_;
  size_t partial_count_ = 0;  // of the sent runs that are not full
  bool keeps_none_ = false;
};

}  // namespace casbook::client
