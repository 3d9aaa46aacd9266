// Threads that the library starts within another program.
#pragma once

#include <csignal>
#include <functional>
#include <thread>

#include <pthread.h>

#include "base/error.h"

namespace casbook::base {

// Starts a thread that receives none of the program's signals. `name` has at most 15 bytes.
// Errors: no_memory.
inline Result<void> start_quiet_thread(std::thread& into, const char* name,
                                       std::function<void()> work) {
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &before);
  try {
    into = std::thread([name, work = std::move(work)] {
      pthread_setname_np(pthread_self(), name);
      work();
    });
  } catch (const std::exception& failure) {
    pthread_sigmask(SIG_SETMASK, &before, nullptr);
    return error_of(Code::no_memory,
                    std::string("cannot start the thread ") + name + ": " + failure.what());
  }
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
  return {};
}

}  // namespace casbook::base
