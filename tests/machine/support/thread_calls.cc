// Replaces the functions of the C library that block, start threads, or tell the time or a random
// number. Those that a test program also uses outside a simulation then call the real function.
#include <cerrno>
#include <cstdarg>
#include <cstring>
#include <span>
#include <utility>

#include <linux/futex.h>
#include <sched.h>
#include <signal.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/timex.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/clock.h"
#include "machine/support/real_call.h"
#include "machine/support/scheduler.h"

namespace casbook::machine {

namespace {

constexpr pid_t kProcessId = 4711;
constexpr size_t kProcessors = 2;

int64_t find_epoch_ns(clockid_t clock) {
  const bool is_date = clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE;
  return is_date ? base::injected_clock.wall_offset_ms * kMillisecond : 0;
}

int64_t add_timeout(const timespec* timeout) {
  return timeout ? scheduler().now_ns() + base::to_ns(*timeout) : kNever;
}

// Every waker changes the word first, so a real wake-up call is not needed.
bool await_change(const void* word, uint32_t seen, int64_t until_ns) {
  return scheduler().wait([&] { return std::memcmp(word, &seen, sizeof seen) != 0; }, until_ns);
}

// The first word of a condition variable counts its notifications.
uint32_t count_notifications(const pthread_cond_t* condition) {
  uint32_t count = 0;
  std::memcpy(&count, condition, sizeof count);
  return count;
}

int await_notification(pthread_cond_t* condition, pthread_mutex_t* mutex, int64_t until_ns) {
  pthread_mutex_unlock(mutex);
  const bool has_come = await_change(condition, count_notifications(condition), until_ns);
  pthread_mutex_lock(mutex);
  return has_come ? 0 : ETIMEDOUT;
}

}  // namespace

}  // namespace casbook::machine

namespace machine = casbook::machine;
using machine::Scheduler;
using machine::scheduler;

extern "C" {

int clock_gettime(clockid_t clock, timespec* now) noexcept {
  if (!Scheduler::find()) return CASBOOK_REAL(clock_gettime)(clock, now);
  const int64_t ns = machine::find_epoch_ns(clock) + scheduler().now_ns();
  *now = {.tv_sec = ns / machine::kSecond, .tv_nsec = ns % machine::kSecond};
  return 0;
}

// The clock is synchronised.
int adjtimex(timex* state) noexcept {
  *state = {};
  return TIME_OK;
}

// The holder of a lease contains this number, which therefore affects the size of the journal.
pid_t getpid() noexcept { return Scheduler::find() ? machine::kProcessId : CASBOOK_REAL(getpid)(); }

// So does this name.
int gethostname(char* name, size_t bytes) noexcept {
  if (!Scheduler::find()) return CASBOOK_REAL(gethostname)(name, bytes);
  std::strncpy(name, "machine", bytes);
  return 0;
}

// oneTBB asks for the processors of getpid(), and the journal's pipeline uses a thread for each.
// The kernel would answer for whichever real process has that number.
int sched_getaffinity(pid_t process, size_t bytes, cpu_set_t* processors) noexcept {
  if (!Scheduler::find()) return CASBOOK_REAL(sched_getaffinity)(process, bytes, processors);
  CPU_ZERO_S(bytes, processors);
  for (size_t i = 0; i < machine::kProcessors; ++i) CPU_SET_S(i, bytes, processors);
  return 0;
}

ssize_t getrandom(void* into, size_t bytes, unsigned flags) {
  if (!Scheduler::find()) return CASBOOK_REAL(getrandom)(into, bytes, flags);
  for (uint8_t& byte : std::span(static_cast<uint8_t*>(into), bytes))
    byte = static_cast<uint8_t>(scheduler().random().next());
  return static_cast<ssize_t>(bytes);
}

int nanosleep(const timespec* pause, timespec*) {
  scheduler().sleep(casbook::base::to_ns(*pause));
  return 0;
}

int usleep(useconds_t microseconds) {
  scheduler().sleep(microseconds * machine::kMicrosecond);
  return 0;
}

int sched_yield() noexcept {
  if (Scheduler::find()) scheduler().sleep(10 * machine::kMicrosecond);
  return 0;
}

int pthread_create(pthread_t* handle, const pthread_attr_t*, void* (*body)(void*),
                   void* argument) noexcept {
  *handle = scheduler().start_thread(scheduler().own_process(), [=] { body(argument); });
  return 0;
}

int pthread_join(pthread_t handle, void** result) {
  scheduler().join(handle);
  return CASBOOK_REAL(pthread_join)(handle, result);
}

int pthread_setname_np(pthread_t handle, const char* name) noexcept {
  CASBOOK_ASSERT(handle == pthread_self());
  scheduler().name_own_thread(name);
  return 0;
}

// A thread with a low priority would hold up all the others.
int setpriority(__priority_which_t, id_t, int) noexcept { return 0; }

int pthread_mutex_trylock(pthread_mutex_t* mutex) noexcept {
  const int failure = CASBOOK_REAL(pthread_mutex_trylock)(mutex);
  if (failure == 0 && Scheduler::find()) scheduler().count_own_mutexes(1);
  return failure;
}

int pthread_mutex_lock(pthread_mutex_t* mutex) noexcept {
  if (!Scheduler::find()) return CASBOOK_REAL(pthread_mutex_lock)(mutex);
  const auto try_lock = [&] { return CASBOOK_REAL(pthread_mutex_trylock)(mutex) == 0; };
  if (!try_lock()) scheduler().wait(try_lock);
  scheduler().count_own_mutexes(1);
  return 0;
}

int pthread_mutex_unlock(pthread_mutex_t* mutex) noexcept {
  if (Scheduler::find()) scheduler().count_own_mutexes(-1);
  return CASBOOK_REAL(pthread_mutex_unlock)(mutex);
}

int pthread_cond_broadcast(pthread_cond_t* condition) noexcept {
  const uint32_t count = machine::count_notifications(condition) + 1;
  std::memcpy(condition, &count, sizeof count);
  return 0;
}

int pthread_cond_signal(pthread_cond_t* condition) noexcept {
  return pthread_cond_broadcast(condition);
}

int pthread_cond_wait(pthread_cond_t* condition, pthread_mutex_t* mutex) {
  return machine::await_notification(condition, mutex, machine::kNever);
}

// Only base::Condition waits in this way, by the monotonic clock.
int pthread_cond_timedwait(pthread_cond_t* condition, pthread_mutex_t* mutex,
                           const timespec* until) {
  return pthread_cond_clockwait(condition, mutex, CLOCK_MONOTONIC, until);
}

int pthread_cond_clockwait(pthread_cond_t* condition, pthread_mutex_t* mutex, clockid_t clock,
                           const timespec* until) {
  return machine::await_notification(condition, mutex,
                                     casbook::base::to_ns(*until) - machine::find_epoch_ns(clock));
}

long syscall(long number, ...) noexcept {
  void* words[6];
  va_list arguments;
  va_start(arguments, number);
  for (void*& word : words) word = va_arg(arguments, void*);
  va_end(arguments);
  if (number == SYS_sched_setattr) return 0;
  // With a ring, later releases of libuv would bypass epoll_ctl().
  if (number == SYS_io_uring_setup) {
    errno = ENOSYS;
    return -1;
  }
  const auto operation = static_cast<int>(reinterpret_cast<uintptr_t>(words[1])) & FUTEX_CMD_MASK;
  if (!Scheduler::find() || number != SYS_futex ||
      (operation != FUTEX_WAIT && operation != FUTEX_WAIT_BITSET))
    return CASBOOK_REAL(syscall)(number, words[0], words[1], words[2], words[3], words[4],
                                 words[5]);
  const auto* const time = static_cast<const timespec*>(words[3]);
  const bool is_absolute = time && operation == FUTEX_WAIT_BITSET;
  if (machine::await_change(words[0], static_cast<uint32_t>(reinterpret_cast<uintptr_t>(words[2])),
                            is_absolute ? casbook::base::to_ns(*time) : machine::add_timeout(time)))
    return 0;
  errno = ETIMEDOUT;
  return -1;
}

int sigtimedwait(const sigset_t*, siginfo_t*, const timespec* timeout) {
  machine::Process& process = scheduler().own_process();
  scheduler().wait([&] { return process.has_sigterm; }, machine::add_timeout(timeout));
  errno = EAGAIN;
  return std::exchange(process.has_sigterm, false) ? SIGTERM : -1;
}

int sigpending(sigset_t* pending) noexcept {
  sigemptyset(pending);
  return scheduler().own_process().has_sigterm ? sigaddset(pending, SIGTERM) : 0;
}

}  // extern "C"
