// Keeps a second thread out of a session.
//
// A session has one descriptor. Two threads that filled it at once would commit a mixture of two
// write sets, and no daemon could replay the journal past that record.
#pragma once

#include <pthread.h>

#include "base/atomic.h"

namespace casbook::api {

// The thread that is in a call of the session, or 0.
using SessionUser = base::PrivateAtomic<pthread_t>;

// Every call creates one before it reads or changes its session, and fails with session_busy if
// the entry is false. Entries of one thread may nest. It never waits, and costs one CAS.
// If a thread leaves a call by longjmp, the session works on, but only for that thread.
class SessionEntry {
 public:
  // Relaxed: only this thread stores its own ID.
  explicit SessionEntry(SessionUser& user)
      : user_(user),
        is_nested_(user.load_relaxed() == pthread_self()),
        // [session-user] Acquire: what the previous user left in the session is visible.
        is_outermost_(!is_nested_ && user.cas_acq_rel(0, pthread_self())) {}
  ~SessionEntry() {
    if (is_outermost_) user_.store_release(0);  // [session-user]
  }
  SessionEntry(const SessionEntry&) = delete;
  SessionEntry& operator=(const SessionEntry&) = delete;

  explicit operator bool() const { return is_outermost_ || is_nested_; }

 private:
  SessionUser& user_;
  const bool is_nested_;
  const bool is_outermost_;
};

}  // namespace casbook::api
