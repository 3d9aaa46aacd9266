// Gathers the transfers of a client on a follower into batches, and keeps several of those under
// way. Its one thread sends them and takes their answers. Thread-safe.
//
//   open --full, or its turn--> waiting --the leader has room--> sent --answered and applied-->
//   done
//
// No timer delays a batch. One that is not full waits only while an earlier one lacks its answer.
// A batch that has its answer, and waits for the disks, holds up no other.
#pragma once

#include "client/local/forwarded_batch.h"

namespace casbook::client {

class TransferForwarder {
 public:
  TransferForwarder(Backend& backend, AttachedBook& attached, Level level)
      : backend_(backend), attached_(attached), level_(level) {}

  void set_listener(AttemptListener& listener) { listener_ = &listener; }
  // Drops the batches that are under way.
  void stop();

  // Keeps a submitted transfer. Returns false if the host leads, or if it has to be a request.
  bool try_keep(const Backend::Submission& sent);
  // Works like Backend::return_kept().
  void return_kept(bool is_last);

  // Sends the request, and passes it back to the backend with the result. A stamp below `stamp_min`
  // would be stale, and the request has the highest one. Errors: no_memory.
  Result<void> add(const RequestPtr& request, const FilePtr& file, Position stamp_min);

 private:
  using Lock = std::unique_lock<std::mutex>;
  using Batches = std::list<ForwardedBatch>;

  Result<void> start_thread();
  bool stop_keeping();
  ForwardedBatch* find_open();
  bool may_send_next() const;
  void wake_if_due(Lock& lock);
  void wake(Lock& lock);

  bool run_turn();
  void count_unanswered();
  void submit_waiting();
  void finish(Batches::iterator batch);
  void sleep(const std::shared_ptr<api::Core>& core);

  Backend& backend_;
  AttachedBook& attached_;
  const Level level_;
  AttemptListener* listener_ = nullptr;
  api::Caller caller_;  // Only the thread uses it.
  // Relaxed: it only saves try_keep() the work on a leader, and the mutex orders the rest.
  base::PrivateAtomic<bool> is_on_follower_{};

  // A kept transfer reaches the listener under this mutex, so that a cancellation cannot miss it.
  std::mutex mutex_;
  std::thread thread_;  // It starts at its first request.
  arena::OsFile wake_event_;
  Batches waiting_;              // The last one is open unless it is full.
  Batches sent_;                 // Only the thread changes the list.
  size_t unanswered_count_ = 0;  // of the members of sent_
  bool is_asleep_ = false;
  std::shared_ptr<api::Core> sleeping_in_;  // Only this file's futex wakes the thread.
  bool keeps_none_ = false;
  bool must_stop_ = false;
};

}  // namespace casbook::client
