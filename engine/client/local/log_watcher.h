// The thread that sleeps on a book's futex: for the answers that wait for their level, and for the
// subscriptions that wait for a payment. Thread-safe.
//
// Nothing is undone within a file, so a position that has reached a level there vouches for all
// earlier ones. An answer that its file has lost is tried again, whether it was a receipt or not.
#pragma once

#include "api/open_runs_owner.h"
#include "base/condition.h"
#include "client/local/local_batches.h"

namespace casbook::client {

class LogWatcher {
 public:
  LogWatcher(AttachedBook& attached, LocalBatches& batches, Level level)
      : attached_(attached), batches_(batches), level_(level) {}

  Result<void> start(AttemptListener& listener);
  void stop();

  void wake();
  // Takes requests in Step::level or Step::subscription, and settles them when their wait is over.
  void add(Requests requests);

 private:
  struct Awaited {
    FilePtr file;
    Position position;
    Level level = Level::durable;
  };

  bool run_turn();
  void await_also(const FilePtr& file, Position position, Level level);
  bool is_level_settled(Request& request);
  bool is_subscription_due(const Request& request, int64_t now_ns);
  void sleep();

  AttachedBook& attached_;
  LocalBatches& batches_;
  const Level level_;
  AttemptListener* listener_ = nullptr;
  std::thread thread_;

  // Only the thread uses these.
  std::vector<RequestPtr> waiting_;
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
