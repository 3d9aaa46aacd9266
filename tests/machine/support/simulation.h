// Runs one simulation in a child process, and brings back what it found.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include <casbook/result.h>

namespace casbook::machine {

using Counts = std::map<std::string, uint64_t>;

struct Outcome {
  std::string violation;  // empty if there was none
  Counts counts;
  uint64_t trace = 0;
};

// `scene` gets an empty directory in shared memory. A failed assertion is a violation too.
Outcome simulate(uint64_t seed, const std::function<void(const std::string& directory)>& scene);

// The functions below are for any thread of a simulation.

// Counts an event. With CASBOOK_SIM_TRACE=1 it is also printed.
void note(const std::string& event);
bool is_traced();
[[noreturn]] void fail(const std::string& violation);

inline void require(bool holds, const std::string& violation) {
  if (!holds) fail(violation);
}

// Returns the value of a call that must succeed.
template <class Value>
// NOLINTNEXTLINE(performance-unnecessary-value-param): only a void has nothing to move
Value must(Result<Value> result, const std::string& call) {
  if (!result) fail(call + ": " + result.error().message());
  if constexpr (!std::is_void_v<Value>) return std::move(*result);
}

// As must(), for a client's outcome, whose type is derived from Result.
template <class T>
T must_succeed(const Result<T>& outcome, const std::string& call) {
  return must(outcome, call);
}

}  // namespace casbook::machine
