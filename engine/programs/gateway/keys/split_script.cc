#include "gateway/keys/split_script.h"

namespace casbook::gateway {

// Bounds the memory of the replies.
constexpr size_t kSplitCommandsMax = 2048;

Result<void> SplitScript::run(const std::function<Result<void>(const RunCommand&)>& script,
                              const RunCommand& run_command) {
  replies_.resize(committed_count_);
  command_count_ = 0;
  lock_count_ = 0;
  stop_ = Stop::none;
  auto ran =
      script([&](Words words, Reply& reply) { return take_command(words, reply, run_command); });
  if (stop_ == Stop::other_command) return base::error_for(base::Reason::step_too_large);
  return stop_ == Stop::step_is_full ? Result<void>() : ran;
}

SplitScript::Stop SplitScript::judge_command(Words words) {
  if (words.size() != 3 || replies_.size() >= kSplitCommandsMax) return Stop::other_command;
  if (is_keyword(words[0], "hexists")) {
    checked_key_ = words[1];
    return lock_count_++ < step_locks_max_ ? Stop::none : Stop::step_is_full;
  }
  const bool renews = is_keyword(words[0], "pexpire") && lock_count_ != 0 &&
                      words[1] == checked_key_ && parse_integer<int64_t>(words[2]).value_or(0) > 0;
  return renews ? Stop::none : Stop::other_command;
}

Result<void> SplitScript::take_command(Words words, Reply& reply, const RunCommand& run_command) {
  if (command_count_ < committed_count_) {
    reply = replies_[command_count_++];
    return {};
  }
  if (stop_ == Stop::none) stop_ = judge_command(words);
  if (stop_ != Stop::none) return base::error_for(base::Reason::step_too_large);
  auto ran = run_command(words, reply);
  // A script may catch the error and continue.
  if (ran)
    replies_.push_back(reply);
  else
    replies_.emplace_back().error(error_line(ran.error()));
  return ran;
}

bool SplitScript::finish_step() {
  committed_count_ = replies_.size();
  return stop_ == Stop::none;
}

bool SplitScript::shrink_steps() {
  step_locks_max_ /= 2;
  return step_locks_max_ != 0 && stop_ != Stop::other_command;
}

}  // namespace casbook::gateway
