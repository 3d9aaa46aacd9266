// Ties the lifetimes of libuv's loop and handles to C++ objects.
#pragma once

#include <uv.h>

#include "base/assert.h"

namespace casbook::gateway {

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

}  // namespace casbook::gateway
