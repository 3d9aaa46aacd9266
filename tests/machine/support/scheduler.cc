#include "machine/support/scheduler.h"

#include <algorithm>
#include <cerrno>

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/assert.h"
#include "machine/support/real_call.h"
#include "machine/support/simulation.h"

namespace casbook::machine {

namespace {

constexpr uint64_t kAccessesBetweenPreemptionsMax = 20'000;

// The destructors of a thread's own variables run after its last turn, outside the simulation.
thread_local Scheduler* the_scheduler = nullptr;

void await_turn(sem_t& turn) {
  while (sem_wait(&turn) != 0) CASBOOK_ASSERT(errno == EINTR);
}

}  // namespace

void Scheduler::begin(uint64_t seed) {
  CASBOOK_ASSERT(the_scheduler == nullptr);
  base::injected_clock = {.wall_offset_ms = 1'800'000'000'000, .virtual_ns = 1000 * kSecond};
  auto* const made = new Scheduler(seed);
  made->running_ = &made->add_thread(made->processes_.emplace_back());
  made->running_->name = "test";
  the_scheduler = made;
}

Scheduler* Scheduler::find() { return the_scheduler; }

Scheduler& scheduler() {
  CASBOOK_ASSERT(the_scheduler != nullptr);
  return *the_scheduler;
}

Scheduler::Thread& Scheduler::add_thread(Process& process) {
  Thread& thread = threads_.emplace_back();
  thread.scheduler = this;
  thread.process = &process;
  sem_init(&thread.turn, 0, 0);
  living_.push_back(&thread);
  return thread;
}

bool Scheduler::is_held(const Thread& thread) const {
  return !paused_.empty() && paused_.contains(thread.name) && thread.name != stepping_ &&
         !thread.is_joined;
}

Scheduler::Thread& Scheduler::choose_next() {
  is_choosing_ = true;
  // The second round finds the thread to whose time the first one has advanced the clock.
  for (;;) {
    int64_t earliest_ns = kNever;
    const uint64_t first = random_.below(living_.size());
    for (uint64_t i = 0; i < living_.size(); ++i) {
      Thread& thread = *living_[(first + i) % living_.size()];
      if (is_held(thread)) continue;
      if (thread.process->paused_until_ns > now_ns_) {
        earliest_ns = std::min(earliest_ns, thread.process->paused_until_ns);
        continue;
      }
      earliest_ns = std::min(earliest_ns, thread.until_ns);
      if (thread.until_ns > now_ns_ && !(*thread.condition)()) continue;
      if (thread.name == stepping_) stepping_.clear();
      trace_ = test::Random(trace_ + first + i + static_cast<uint64_t>(now_ns_)).next();
      is_choosing_ = false;
      return thread;
    }
    require(earliest_ns != kNever, "all threads wait for each other");
    now_ns_ = earliest_ns;
  }
}

bool Scheduler::wait(const Condition& condition, int64_t until_ns) {
  CASBOOK_ASSERT(!is_choosing_);
  const int error_number = errno;
  Thread& own = *running_;
  own.condition = &condition;
  own.until_ns = until_ns;
  running_ = &choose_next();
  if (running_ != &own) {
    sem_post(&running_->turn);
    await_turn(own.turn);
  }
  const bool holds = now_ns_ < until_ns || condition();
  errno = error_number;
  return holds;
}

void Scheduler::sleep(int64_t ns) {
  wait([] { return false; }, now_ns_ + ns);
}

void Scheduler::skip(int64_t ns) {
  CASBOOK_ASSERT(ns >= 0);
  now_ns_ += ns;
}

// All processes share the program's global mutexes, which a killed thread must not keep.
void Scheduler::preempt() {
  if (is_choosing_ || is_test_running() || running_->mutexes != 0 || accesses_left_-- != 0) return;
  accesses_left_ = random_.below(kAccessesBetweenPreemptionsMax);
  sleep(static_cast<int64_t>(random_.below(kMillisecond)));
}

pthread_t Scheduler::start_thread(Process& process, std::function<void()> body) {
  Thread& thread = add_thread(process);
  thread.body = std::move(body);
  const auto enter = [](void* entered) -> void* {
    Thread& own = *static_cast<Thread*>(entered);
    own.scheduler->run(own);
    return nullptr;
  };
  require(CASBOOK_REAL(pthread_create)(&thread.handle, nullptr, enter, &thread) == 0,
          "the system refuses a thread");
  return thread.handle;
}

void Scheduler::run(Thread& thread) {
  await_turn(thread.turn);
  the_scheduler = this;
  thread.body();
  std::erase(living_, &thread);
  threads_.remove_if([&](const Thread& other) { return &other == &thread; });
  running_ = &choose_next();
  the_scheduler = nullptr;
  sem_post(&running_->turn);
}

void Scheduler::join(pthread_t handle) {
  for (Thread* thread : living_) thread->is_joined |= thread->handle == handle;
  wait([&] { return std::ranges::count(living_, handle, &Thread::handle) == 0; });
}

void Scheduler::name_own_thread(const std::string& name) {
  running_->name = name;
  if (paused_.contains(name)) sleep(0);
}

Process& Scheduler::start_process(const std::string& name, std::function<void()> main) {
  Process& process = processes_.emplace_back();
  pthread_detach(start_thread(process, [this, name, &process, main = std::move(main)] {
    name_own_thread(name);
    main();
    process.is_alive = false;
  }));
  return process;
}

void Scheduler::kill(Process& process) {
  CASBOOK_ASSERT(&process != &processes_.front());
  process.is_alive = false;
  std::erase_if(living_, [&](const Thread* thread) { return thread->process == &process; });
  // The numbers stay in use, because a global object may still close one of them.
  const int nothing = open("/dev/null", O_RDWR);
  for (const auto& [fd, owner] : owners_) {
    if (owner != &process) continue;
    const struct flock all{.l_type = F_UNLCK};
    CASBOOK_REAL(fcntl)(fd, F_OFD_SETLK, &all);
    dup2(nothing, fd);
  }
  close(nothing);
  for (const auto& [page, owner] : page_owners_)
    if (owner == &process)
      require(mmap(page, 1, PROT_NONE, MAP_FIXED | MAP_PRIVATE | MAP_ANONYMOUS, -1, 0) == page,
              "the page of a lock cannot be replaced");
}

int Scheduler::own_descriptor(int fd) {
  if (fd >= 0) owners_[fd] = &own_process();
  return fd;
}

bool Scheduler::has_job(const std::string& job) const {
  return std::ranges::count(living_, job, &Thread::name) != 0;
}

bool Scheduler::step(const std::string& job) {
  CASBOOK_ASSERT(paused_.contains(job));
  if (!has_job(job)) return false;
  stepping_ = job;
  wait([&] { return stepping_.empty() || !has_job(job); });
  stepping_.clear();
  return true;
}

}  // namespace casbook::machine
