// The first attempt of a transfer, on the caller's thread in the book of a leader. Thread-safe.
#pragma once

#include "client/local/log_watcher.h"

namespace casbook::client {

// A caller sleeps on the book's futex for this long. Then it takes the slow path, where a stop or a
// close can end its wait.
constexpr std::chrono::milliseconds kDirectWaitMax{20};

class DirectCommitter {
 public:
  DirectCommitter(Backend& backend, AttachedBook& attached, LogWatcher& watcher, Level level)
      : backend_(backend), attached_(attached), watcher_(watcher), level_(level) {}

  // Works like Backend::commit_directly().
  Ended commit(Backend::Submission& sent);

 private:
  Ended continue_refused(Backend::Submission& sent, const FilePtr& file, const Error& refusal);

  Backend& backend_;
  AttachedBook& attached_;
  LogWatcher& watcher_;
  const Level level_;
};

}  // namespace casbook::client
