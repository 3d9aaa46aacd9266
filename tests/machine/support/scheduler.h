// Runs the real threads of this program one at a time, in virtual time, in an order that a seed
// decides.
//
// A thread runs until it would block. thread_calls.cc turns each blocking call of the C library
// into wait(). Time advances only when every thread waits. A group of threads stands for a process,
// and a killed process never runs again.
//
// A simulation never ends, so it needs an operating-system process of its own (simulation.h).
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <set>
#include <string>
#include <vector>

#include <pthread.h>
#include <semaphore.h>

#include "base/clock.h"
#include "support/random.h"

namespace casbook::machine {

constexpr int64_t kMicrosecond = 1000;
constexpr int64_t kMillisecond = 1000 * kMicrosecond;
constexpr int64_t kSecond = 1000 * kMillisecond;
constexpr int64_t kDay = 86'400 * kSecond;
constexpr int64_t kNever = INT64_MAX;

struct Process {
  bool is_alive = true;
  bool has_sigterm = false;
  int64_t paused_until_ns = 0;  // None of its threads runs before this time.
};

class Scheduler {
 public:
  using Condition = std::function<bool()>;

  // The calling thread becomes the first one, which is the test's own.
  static void begin(uint64_t seed);
  // Returns null if this thread is not part of a simulation.
  static Scheduler* find();

  int64_t now_ns() const { return now_ns_; }
  test::Random& random() { return random_; }
  // A hash of all turns so far, which shows whether two runs were the same.
  uint64_t trace() const { return trace_; }

  // Lets any thread run until the condition holds or the time has come, and returns whether the
  // condition holds. Other threads evaluate it, so it must not block.
  bool wait(const Condition& condition, int64_t until_ns = kNever);
  void sleep(int64_t ns);
  // Advances the clocks without running any thread, as when a machine is suspended.
  void skip(int64_t ns);

  Process& start_process(const std::string& name, std::function<void()> main);
  Process& own_process() { return *running_->process; }
  bool is_test_running() const { return running_ == &threads_.front(); }
  // Releases its locks and sockets. A thread that kills its own process runs until its next wait.
  void kill(Process& process);

  // A job is a thread with a name, such as "spiller". A pause also holds the jobs that begin later,
  // but not one for whose end the daemon waits.
  void pause(const std::string& job) { paused_.insert(job); }
  void resume(const std::string& job) { paused_.erase(job); }
  // Lets a paused job run to its next disk write or other wait. Returns false if it has no work.
  bool step(const std::string& job);
  bool has_job(const std::string& job) const;

  // The rest is for the replaced functions of the C library.
  pthread_t start_thread(Process& process, std::function<void()> body);
  void join(pthread_t handle);
  void name_own_thread(const std::string& name);
  const std::string& own_name() const { return running_->name; }
  void count_own_mutexes(int change) { running_->mutexes += change; }
  // Gives a descriptor to the running process, and returns it.
  int own_descriptor(int fd);
  void forget_descriptor(int fd) { owners_.erase(fd); }
  // A LifeLock keeps its file locked through a mapped page, which also ends with its process.
  void own_page(void* page) { page_owners_[page] = &own_process(); }
  void forget_page(void* page) { page_owners_.erase(page); }
  // May let other threads run. It is called before each access to shared memory.
  void preempt();

 private:
  struct Thread {
    Scheduler* scheduler = nullptr;
    Process* process = nullptr;
    std::function<void()> body;
    std::string name;
    pthread_t handle{};
    sem_t turn{};
    const Condition* condition = nullptr;
    int64_t until_ns = 0;
    int mutexes = 0;
    bool is_joined = false;
  };

  explicit Scheduler(uint64_t seed) : random_(seed) {}
  Thread& add_thread(Process& process);
  void run(Thread& thread);
  Thread& choose_next();
  bool is_held(const Thread& thread) const;

  test::Random random_;
  int64_t& now_ns_ = base::injected_clock.virtual_ns;
  uint64_t trace_ = 0;
  uint64_t accesses_left_ = 0;  // until the next preemption
  bool is_choosing_ = false;
  std::list<Process> processes_;
  std::map<int, const Process*> owners_;  // of sockets, and of files with locks
  std::map<void*, const Process*> page_owners_;
  std::list<Thread> threads_;
  std::vector<Thread*> living_;
  Thread* running_ = nullptr;
  std::set<std::string> paused_;
  std::string stepping_;  // the paused job that may take one turn
};

// Precondition: a simulation has begun.
Scheduler& scheduler();

}  // namespace casbook::machine
