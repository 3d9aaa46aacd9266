// Runs a script that renews more locks than one step can hold, as Redisson's watchdog does.
//
// Such a script calls HEXISTS for each lock, and then perhaps PEXPIRE for the same lock. Each of
// these pairs is atomic, but the whole script is not. It runs once for each step: the commands of
// earlier steps get their first replies again, and the run is abandoned when the step is full.
#pragma once

#include <functional>
#include <vector>

#include "gateway/protocol/reply.h"
#include "gateway/protocol/request_reader.h"

namespace casbook::gateway {

class SplitScript {
 public:
  using RunCommand = std::function<Result<void>(Words, Reply&)>;

  // Calls `script` with the function that its commands must use, which passes this step's ones
  // to `run_command`. Errors: the script's own, and Reason::step_too_large for any other command.
  Result<void> run(const std::function<Result<void>(const RunCommand&)>& script,
                   const RunCommand& run_command);
  // Notes that the step of the last run has committed. Returns whether the script has ended.
  bool finish_step();
  // Puts fewer locks into each step from now on. Returns false if that cannot help.
  bool shrink_steps();

 private:
  enum class Stop { none, step_is_full, other_command };

  Result<void> take_command(Words words, Reply& reply, const RunCommand& run_command);
  Stop judge_command(Words words);

  std::vector<Reply> replies_;  // of the committed steps, and then of the last run
  size_t committed_count_ = 0;
  uint32_t step_locks_max_ = 8;

  // Of the last run.
  size_t command_count_ = 0;
  uint32_t lock_count_ = 0;
  std::string checked_key_;
  Stop stop_ = Stop::none;
};

}  // namespace casbook::gateway
