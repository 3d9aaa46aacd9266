#include "machine/support/simulation.h"

#include <cstring>
#include <fstream>
#include <iostream>

#include <gtest/gtest.h>
#include <malloc.h>
#include <sched.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/probe.h"
#include "machine/support/scheduler.h"
#include "support/run_settings.h"
#include "support/scratch_directory.h"

namespace casbook::machine {

namespace {

// These are the child's.
std::string outcome_path;
Counts counted_events;

[[noreturn]] void end_simulation(const std::string& violation) {
  std::ofstream file(outcome_path);
  file << scheduler().trace() << ' ' << counted_events.size() << '\n';
  for (const auto& [event, count] : counted_events) file << count << ' ' << event << '\n';
  file << violation << std::flush;
  std::fflush(nullptr);
  _exit(0);
}

Outcome read_outcome(const std::string& path) {
  Outcome outcome;
  std::ifstream file(path);
  size_t events = 0;
  if (!(file >> outcome.trace >> events)) return {.violation = "the simulation left no outcome"};
  for (uint64_t count = 0; events-- > 0 && file >> count;) {
    std::string event;
    std::getline(file >> std::ws, event);
    outcome.counts[event] = count;
  }
  std::getline(file >> std::ws, outcome.violation, '\0');
  return outcome;
}

std::string read_last_errors(const std::string& log_path) {
  constexpr size_t kBytesMax = 1500;
  std::string text;
  std::getline(std::ifstream(log_path), text, '\0');
  return text.substr(text.size() - std::min(text.size(), kBytesMax));
}

void prepare_child(uint64_t seed) {
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  // On one processor a turn is handed over several times as fast.
  cpu_set_t processors{};
  CPU_SET(sched_getcpu(), &processors);
  const bool is_pinned = sched_setaffinity(0, sizeof processors, &processors) == 0;
  CASBOOK_ASSERT(is_pinned);
  // Killed processes keep their descriptors.
  rlimit files{};
  getrlimit(RLIMIT_NOFILE, &files);
  files.rlim_cur = files.rlim_max;
  setrlimit(RLIMIT_NOFILE, &files);
  // Mapping the daemon's large buffers again and again would take most of the time.
  mallopt(M_ARENA_MAX, 1);
  mallopt(M_MMAP_MAX, 0);
  mallopt(M_TRIM_THRESHOLD, -1);
  setenv("CASBOOK_HASH_SEED", std::to_string(seed).c_str(), 1);
  base::tuning.file_size_divisor = 128;
  base::probes.access = [](const void*) { scheduler().preempt(); };
  Scheduler::begin(seed);
}

}  // namespace

Outcome simulate(uint64_t seed, const std::function<void(const std::string&)>& scene) {
  const test_support::ScratchDirectory directory;
  const std::string log_path = directory.path() + "/log";
  outcome_path = directory.path() + "/outcome";
  std::fflush(nullptr);
  const pid_t child = fork();
  CASBOOK_ASSERT(child >= 0);
  if (child == 0) {
    if (!is_traced() && std::freopen(log_path.c_str(), "w", stderr))
      std::setvbuf(stderr, nullptr, _IONBF, 0);
    prepare_child(seed);
    const bool had_failure = testing::Test::HasFailure();
    try {
      scene(directory.path());
    } catch (const std::exception& exception) {
      fail(exception.what());
    }
    require(had_failure || !testing::Test::HasFailure(), "an expectation of the scene has failed");
    end_simulation({});
  }
  int status = 0;
  waitpid(child, &status, 0);
  Outcome outcome = read_outcome(outcome_path);
  if (WIFSIGNALED(status)) outcome.violation = strsignal(WTERMSIG(status));
  if (!outcome.violation.empty())
    outcome.violation = "seed " + std::to_string(seed) + ": " + outcome.violation +
                        "\nThe daemon's log ends with:\n" + read_last_errors(log_path);
  return outcome;
}

bool is_traced() { return test_support::number_from("CASBOOK_SIM_TRACE", 0) != 0; }

void note(const std::string& event) {
  ++counted_events[event];
  if (is_traced()) std::cerr << "[" << scheduler().own_name() << "] " << event << '\n';
}

void fail(const std::string& violation) {
  CASBOOK_ASSERT(!violation.empty());
  end_simulation(violation);
}

}  // namespace casbook::machine
