// The submitted transfers of a client in a book that it commits to itself. Thread-safe.
//
//   open --full, or its turn--> committed --its level is reached--> receipts
//
// Each session has one open batch. Its members are resolved, and their cells are on their way into
// the cache while the caller prepares the next ones. No timer delays it, and it needs no later
// call. It stays open only during a burst, and only while an earlier batch of the session waits for
// its level. The thread that watches that one commits it at the latest.
//
// A member reaches the listener under its lane's mutex, so that a cancellation cannot miss it. A
// thread locks the session before the lane.
#pragma once

#include <deque>

#include "client/calls/transfer_run.h"
#include "client/local/attached_book.h"

namespace casbook::client {

class LocalBatches {
 public:
  using Await = std::function<void(const FilePtr&, Position)>;

  // `wake` should have complete() called soon.
  LocalBatches(AttachedBook& attached, const ClientOptions& options, std::function<void()> wake)
      : attached_(attached),
        level_(options.level),
        wake_(std::move(wake)),
        lanes_(options.sessions) {}

  void set_listener(AttemptListener& listener) { listener_ = &listener; }

  // Returns false if the submission has to take another way.
  bool try_keep(const AttachedBook::LockedSession& taken, const Backend::Submission& sent);
  // Commits the open batch of that session.
  void commit_open(const AttachedBook::LockedSession& taken);
  // Precondition of these three: the thread has not locked a session.
  void commit_open();
  // Works like Backend::return_kept().
  void return_kept(bool is_last);
  // Completes the batches that have reached the level, and commits the open ones. It returns the
  // members that are in `failed_file` or near their deadline, and calls `await` for the others.
  void complete(const FilePtr& failed_file, const Await& await);

 private:
  struct Batch : TransferRun {
    Batch() : TransferRun(service::kPreparedTransfersMax) {}

    FilePtr file;
    std::vector<Paid> receipts;  // A member that has become a request has an empty one.
    Position awaited;
  };
  struct alignas(64) Lane {
    std::mutex mutex;
    std::optional<Batch> open;
    std::vector<service::PreparedTransfer> prepared;  // It begins with the members of `open`.
    std::deque<Batch> committed;
    std::vector<Batch> spare;  // They are empty, and have memory.
    int64_t last_submission_ns = 0;
    bool is_closed = false;
    // Relaxed: it is written under the mutex, which complete() takes before it reads.
    base::PrivateAtomic<bool> has_open{};
  };

  static void open_batch(Lane& lane, const FilePtr& file);
  void commit_if_open(size_t index);
  void commit(Lane& lane, AttachedBook::PooledSession& pooled);
  void commit_members(Lane& lane, AttachedBook::PooledSession& pooled);
  void complete_reached(Lane& lane);
  void return_committed(Lane& lane);

  AttachedBook& attached_;
  const Level level_;
  const std::function<void()> wake_;
  AttemptListener* listener_ = nullptr;
  std::vector<Lane> lanes_;
};

}  // namespace casbook::client
