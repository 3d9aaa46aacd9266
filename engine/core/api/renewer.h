// The thread that renews all leases of a process, with one session for each Book.
//
//  1. The thread never waits for a daemon, another host or the program, so one lease cannot make
//     another expire.
//  2. The thread and the sessions end with the last lease that uses them.
//  3. A forked child gets its own thread, and never touches what it has inherited.
#pragma once

#include <functional>
#include <list>
#include <map>
#include <mutex>
#include <thread>

#include <casbook/lease_handle.h>

#include "api/forward/caller.h"

namespace casbook::api {

// What the renewed leases of one Book share. No thread waits while it holds the mutex.
struct RenewalContext {
  std::mutex mutex;
  std::optional<Session> session;
  Caller caller;
};

class Renewer;

// Keeps a lease with the thread. Not thread-safe.
class Renewal {
 public:
  Renewal() = default;
  ~Renewal() { stop(); }
  Renewal(const Renewal&) = delete;
  Renewal& operator=(const Renewal&) = delete;

  // Errors: no_memory; those of Book::open_session().
  Result<void> open(Book& book);
  // Has the thread call `tend` after `pause`, and then after each pause that it returns. A pause
  // can take a quarter longer, so that leases share their wake-ups. Precondition: open() has
  // succeeded.
  using Tend = std::function<std::optional<std::chrono::nanoseconds>()>;
  void start(std::chrono::nanoseconds pause, Tend tend);
  // Cuts the present pause short.
  void hurry();
  // Waits for a call of `tend` that is running. The context stays usable.
  void stop();
  // Returns null before open().
  RenewalContext* context() const { return context_.get(); }

 private:
  friend class Renewer;

  std::shared_ptr<Renewer> renewer_;
  std::shared_ptr<RenewalContext> context_;
  Tend tend_;
  std::optional<std::multimap<int64_t, Renewal*>::iterator> place_;  // under the renewer's mutex
};

// Runs the program's callbacks in order, on a thread that exists only while there are some.
// Thread-safe.
class CallbackQueue {
 public:
  ~CallbackQueue() { drain(); }

  void post(std::function<void()> callback);
  // Waits for the callbacks. Precondition: no thread posts meanwhile.
  void drain();

 private:
  void run();

  std::mutex mutex_;
  std::list<std::function<void()>> callbacks_;  // The first one is running.
  std::thread thread_;
};

}  // namespace casbook::api

namespace casbook {

struct LeaseHandleAccess {
  struct Adoption {
    std::string_view name;
    std::chrono::milliseconds ttl;
    Grant grant;
    int64_t asked_ns;                           // when the grant was requested, by the boot clock
    std::function<void(LeaseState)> on_change;  // runs on any thread, and must not block
  };
  // Returns a handle that renews a grant in the background, and never releases it. Between the
  // renewals it costs nothing. Errors: those of api::Renewal::open().
  static Result<LeaseHandle> adopt(const Book& book, Adoption adoption);
  // Makes such a handle notice a revocation between its renewals too.
  static void watch(LeaseHandle& handle);
};

}  // namespace casbook
