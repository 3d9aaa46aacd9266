// Replaces the two parts of libuv that all loops of a program share: its signals and its thread
// pool.
#include <thread>

#include <uv.h>

#include "base/assert.h"

extern "C" {

// A real handler would keep a real signal from ending the simulation.
int uv_signal_start(uv_signal_t*, uv_signal_cb, int) { return 0; }

// The real pool would belong to the first gateway that uses it, and be paused and killed with it.
int uv_queue_work(uv_loop_t* loop, uv_work_t* request, uv_work_cb work, uv_after_work_cb after) {
  request->after_work_cb = after;
  auto* const done = new uv_async_t;
  const int failure = uv_async_init(loop, done, [](uv_async_t* handle) {
    auto* const finished = static_cast<uv_work_t*>(handle->data);
    uv_close(reinterpret_cast<uv_handle_t*>(handle),
             [](uv_handle_t* closed) { delete reinterpret_cast<uv_async_t*>(closed); });
    finished->after_work_cb(finished, 0);
  });
  CASBOOK_ASSERT(failure == 0);
  done->data = request;
  std::thread([=] {
    work(request);
    uv_async_send(done);
  }).detach();
  return 0;
}

}  // extern "C"
