// Turns an event of the arena, a futex that epoll cannot watch, into wake-ups of the loop.
//
// Its thread stays asleep on the futex between two syncs, so the loop does not have to wake it for
// each. It parks when the loop stops asking, and then costs the book's other waiters nothing.
#pragma once

#include <condition_variable>
#include <mutex>
#include <thread>

#include <uv.h>

#include "arena/event.h"

namespace casbook::gateway {

class EventRelay {
 public:
  // The arguments must outlive the relay. The destructor waits for up to one period.
  EventRelay(arena::EventLine& event, uv_async_t* wake);
  ~EventRelay();

  // Wakes the loop at the next notification, or after one period (10 ms) at the latest.
  void ask();

 private:
  bool wait_until_asked();
  void run();

  arena::EventLine& event_;
  uv_async_t* const wake_;
  std::mutex mutex_;
  std::condition_variable changed_;
  bool is_asked_ = false, is_stopping_ = false;
  std::thread thread_;
};

}  // namespace casbook::gateway
