// Keeps native code from overflowing the stack of a Java thread, which would kill the JVM. HotSpot
// guarantees a native method only 80 KiB, and a call into casbook can use 128 KiB.
#pragma once

#include <pthread.h>
#include <unistd.h>

#include <cstdint>
#include <future>

namespace casbook::java {

// This includes a margin for the frame of a signal handler.
constexpr size_t kCallStackBytes = size_t{128 + 16} * 1024;
// HotSpot protects these pages at the end of a stack, as its red, yellow and reserved zones.
constexpr size_t kGuardPageCount = 4;

// Returns the lowest address of this thread's stack from which a call is safe. If the stack is
// unknown, no address is safe.
inline uintptr_t find_lowest_safe_frame() {
  pthread_attr_t attributes;
  if (pthread_getattr_np(pthread_self(), &attributes) != 0) return UINTPTR_MAX;
  void* lowest = nullptr;
  size_t bytes = 0;
  pthread_attr_getstack(&attributes, &lowest, &bytes);
  pthread_attr_destroy(&attributes);
  const auto page_bytes = static_cast<size_t>(sysconf(_SC_PAGESIZE));
  return reinterpret_cast<uintptr_t>(lowest) + kGuardPageCount * page_bytes + kCallStackBytes;
}

// Returns the result of `work`, which must neither block nor use JNI. If this thread has too little
// stack left, it waits while a temporary thread does the work.
template <class Work>
auto run_with_enough_stack(Work work) {
  thread_local const uintptr_t lowest_safe_frame = find_lowest_safe_frame();
  if (reinterpret_cast<uintptr_t>(__builtin_frame_address(0)) >= lowest_safe_frame) return work();
  return std::async(std::launch::async, work).get();
}

}  // namespace casbook::java
