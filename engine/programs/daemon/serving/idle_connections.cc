#include "daemon/serving/idle_connections.h"

#include <iterator>

#include <poll.h>
#include <sys/eventfd.h>

#include "arena/spare_descriptors.h"

namespace casbook::daemon {

namespace {

constexpr size_t kIdleConnectionsMax = 64;  // Each has a thread.
constexpr int kIdleConnectionMs = 60'000;

}  // namespace

IdleConnections::IdleConnections()
    : dismissal_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK | EFD_SEMAPHORE)),
      count_max_(dismissal_.is_open() ? arena::count_spare_descriptors(kIdleConnectionsMax) : 0) {}

bool IdleConnections::await_request(const arena::OsFile& socket) {
  std::unique_lock lock(mutex_);
  if (count_ == count_max_) return false;
  ++count_;
  lock.unlock();
  pollfd ready[] = {{socket.fd(), POLLIN, 0}, {dismissal_.fd(), POLLIN, 0}};
  const bool is_woken = poll(ready, std::size(ready), kIdleConnectionMs) > 0;
  lock.lock();
  --count_;
  return is_woken && ready[1].revents == 0;
}

void IdleConnections::dismiss() const { (void)eventfd_write(dismissal_.fd(), 1); }

void IdleConnections::resume() const {
  eventfd_t count = 0;
  (void)eventfd_read(dismissal_.fd(), &count);
}

}  // namespace casbook::daemon
