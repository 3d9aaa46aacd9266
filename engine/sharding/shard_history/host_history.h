// Answers the requests of protocol/history_messages.h from this host's ring, journal and archive.
#pragma once

#include "shard_history/group_history.h"

namespace casbook::sharding {

// All answers concern what was durable at the first one. Blocking, and for one thread.
class HostHistory {
 public:
  // `timeout` limits each answer.
  HostHistory(std::shared_ptr<api::Core> core, std::chrono::milliseconds timeout)
      : core_(std::move(core)), timeout_(timeout) {}

  // Precondition: is_history_request().
  Result<Answer> answer(const Request& request);

 private:
  template <class Question>
  Result<Answer> answer_question(const Question& question);

  const std::shared_ptr<api::Core> core_;
  const std::chrono::milliseconds timeout_;
  std::optional<history::BookHistory> history_;
};

}  // namespace casbook::sharding
