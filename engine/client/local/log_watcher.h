// The thread that sleeps on a book's futex: for the answers that wait for their level, and for the
// subscriptions that wait for a payment. Thread-safe.
//
// Nothing is undone within a file, so a position that has reached a level there vouches for all
// earlier ones. An answer that its file has lost is tried again, whether it was a receipt or not.
#pragma once

#include "api/open_runs_owner.h"
#include "base/condition.h"
#include "client/local/receipt_ring.h"

namespace casbook::client {

class LogWatcher {
 public:
  LogWatcher(AttachedBook& attached, const ClientOptions& options)
      : attached_(attached), level_(options.level), rings_(options.sessions) {}

  Result<void> start(AttemptListener& listener);
  void stop();

  // Puts a transfer into the ring of its session. Returns false if it has to take the slow path.
  bool try_keep(const AttachedBook::LockedSession& taken, const PendingReceipt& commitment,
                const TaggedReceipt& receipt, const Transfer& transfer);
  // Works like Backend::return_kept().
  void return_kept(bool is_last);
  // Takes requests in Step::level or Step::subscription, and settles them when their wait is over.
  void add(Requests requests);

 private:
  struct alignas(64) GuardedRing {
    std::mutex mutex;
    ReceiptRing ring;
    bool is_closed = false;
  };
  struct Awaited {
    FilePtr file;
    Position position;
    Level level = Level::durable;
  };

  void wake();
  bool run_turn();
  void await_also(const FilePtr& file, Position position, Level level);
  void complete_ring(GuardedRing& guarded);
  bool is_level_settled(Request& request);
  bool is_subscription_due(const Request& request, int64_t now_ns);
  void sleep();

  AttachedBook& attached_;
  const Level level_;
  AttemptListener* listener_ = nullptr;
  std::vector<GuardedRing> rings_;
  std::thread thread_;

  // Only the thread uses these.
  std::vector<RequestPtr> waiting_;
  std::vector<TaggedReceipt> receipts_;
  Awaited first_level_;
  Awaited first_cursor_;
  FilePtr failed_file_;  // It gets no further, or has lost a position.
  int64_t due_ns_ = 0;
  int64_t next_check_ns_ = 0;
  api::OpenRunsOwner run_keeper_;

  std::mutex mutex_;  // of what is below
  base::Condition woken_;
  std::vector<RequestPtr> added_;
  FilePtr sleeping_in_;  // Only this file's futex wakes the thread.
  bool is_woken_ = false;
  bool must_stop_ = false;
};

}  // namespace casbook::client
