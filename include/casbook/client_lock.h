// A fair, re-entrant lock on one or several leases, for std::unique_lock.
//
//   casbook::client::LeaseLock accounts(shop, {"account:alice", "account:bob"});
//   const std::unique_lock held(accounts);
//   auto paid = shop.call(payment.guard(accounts.lease()));
#pragma once

#include <mutex>

#include <casbook/client.h>

namespace casbook::client {

// These mean the same as in AcquireLease.
struct LockOptions {
  std::chrono::milliseconds ttl{5000};
  std::string value{};
};

// Meets the requirements TimedLockable, and is thread-safe. Each waiting thread has its own place
// in the book's line. A thread re-enters a name without a commit, also through another LeaseLock of
// the same client. The locks of a thread that ends are released.
//
// A wait continues through outages. The functions that lock throw BadResultAccess if a retry cannot
// help, as after Client::close(). Its code is lease_expired if the thread would re-enter a lease
// that has ended. The thread has then lost that lock, and its next call asks for a new lease.
class CASBOOK_EXPORT LeaseLock {
 public:
  // The client must stay in its place while this object is used. Up to 16 names are taken in sorted
  // order, so locks with names in common cannot deadlock.
  LeaseLock(Client& client, std::vector<std::string> names, LockOptions options = {});
  LeaseLock(Client& client, std::initializer_list<std::string> names, LockOptions options = {})
      : LeaseLock(client, std::vector(names), std::move(options)) {}
  LeaseLock(Client& client, std::string name, LockOptions options = {})
      : LeaseLock(client, std::vector{std::move(name)}, std::move(options)) {}
  LeaseLock(const LeaseLock&) = delete;
  LeaseLock& operator=(const LeaseLock&) = delete;
  // If the object is locked, its leases are released in the background.
  ~LeaseLock();

  void lock();
  // After lock() on a name that sorts earlier, it waits in line for up to 0.1 s. Without that,
  // std::scoped_lock would starve, since a released lease always goes to the next waiter.
  [[nodiscard]] bool try_lock();

  // Returns false once the wait is over or a stop is requested. If the book does not respond, a
  // wait takes 100 ms longer, and at least a second.
  [[nodiscard]] bool try_lock_for(std::chrono::duration<double> wait,
                                  const std::stop_token& stop = {});

  template <class Clock, class Duration>
  [[nodiscard]] bool try_lock_until(std::chrono::time_point<Clock, Duration> end) {
    using Time = std::chrono::time_point<Clock, std::chrono::duration<double>>;
    return try_lock_for(Time(end) - Time(Clock::now()));
  }

  // Undoes one call that has locked. The last one waits up to a second for the release, and the
  // client then keeps trying. It runs in destructors, and so does not report a lost lease.
  // NOLINTNEXTLINE(bugprone-exception-escape): a release has no list that could grow too long
  void unlock() noexcept { (void)unlock_and_check(); }

  // Works like unlock(), and then reports whether other work may have overlapped with this
  // thread's. With a std::unique_lock, call `held.release()->unlock_and_check()`.
  // Errors: lease_expired if a lease has ended in any way while the thread held the lock;
  // lease_missing if the thread has not locked this object.
  Result<void> unlock_and_check();

  // Returns this thread's lease, for Transfer::guard() and for wait_for_loss() in any thread. It
  // throws BadResultAccess with lease_missing if the thread has not locked this object.
  HeldLease lease() const;
  // Returns the fence of lease(). It throws BadResultAccess if the lock has several names.
  Fence fence() const { return lease().fence(); }

 private:
  Client& client_;
  const std::vector<std::string> names_;  // sorted
  const LockOptions options_;
  const std::stop_source destroyed_;  // Its token also identifies this object.
};

}  // namespace casbook::client
