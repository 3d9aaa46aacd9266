// The gateway's event loop, which is libuv's.
#pragma once

#include <condition_variable>
#include <mutex>
#include <thread>

#include <uv.h>

#include "arena/event.h"
#include "base/assert.h"

namespace casbook::gateway {

// Ties the lifetimes of libuv's loop and handles to C++ objects.

// Must outlive its handles.
class Loop {
 public:
  Loop() {
    const int failure = uv_loop_init(&loop_);
    CASBOOK_ASSERT(failure == 0);
  }
  Loop(const Loop&) = delete;
  Loop& operator=(const Loop&) = delete;
  ~Loop() {
    uv_run(&loop_, UV_RUN_DEFAULT);  // frees the closed handles
    uv_loop_close(&loop_);
  }

  uv_loop_t* get() { return &loop_; }
  // Returns the monotonic time at the start of this turn of the loop.
  uint64_t now_ms() const { return uv_now(&loop_); }

 private:
  uv_loop_t loop_;
};

// No callback runs after the destructor. The handle is on the heap because libuv closes it later.
template <class Raw>
class Handle {
 public:
  // `init` is a function such as uv_timer_init.
  template <class Init, class... Arguments>
  Handle(Loop& loop, void* owner, Init init, Arguments... arguments) : raw_(new Raw) {
    const int failure = init(loop.get(), raw_, arguments...);
    CASBOOK_ASSERT(failure == 0);
    raw_->data = owner;
  }
  Handle(const Handle&) = delete;
  Handle& operator=(const Handle&) = delete;
  ~Handle() {
    uv_close(reinterpret_cast<uv_handle_t*>(raw_),
             [](uv_handle_t* closed) { delete reinterpret_cast<Raw*>(closed); });
  }

  Raw* get() const { return raw_; }

 private:
  Raw* const raw_;
};

template <class Owner, class Raw>
Owner& owner_of(Raw* raw) {
  return *static_cast<Owner*>(raw->data);
}

// Turns an event of the arena, a futex that epoll cannot watch, into wake-ups of the loop.
//
// Its thread stays asleep on the futex between two syncs, so the loop does not have to wake it for
// each. It parks when the loop stops asking, and then costs the book's other waiters nothing.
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
