// Sends a group's questions to whichever group has the answer, which may be itself. Blocking.
#pragma once

#include "base/error.h"
#include "protocol/inheritance.h"

namespace casbook::sharding {

struct GroupReader {
  const api::Core& core;
  Link& link;
  std::chrono::milliseconds timeout;
  std::function<Result<Answer>(const Request&)> answer_here;
  std::function<Result<void>(uint32_t group)> check_reachable;

  uint32_t own_group() const { return book::SlotTable(core.store).own_group(); }

  // Returns all groups whose history some group has, beginning with this one.
  std::vector<uint32_t> list_groups() const {
    std::vector<uint32_t> groups{own_group()};
    for (uint32_t group = 1; group <= kGroupsMax; ++group)
      if (group != groups[0] && find_keeper(book::SlotTable(core.store), group) != 0)
        groups.push_back(group);
    return groups;
  }

  // Errors of another group: group_unavailable, past_missing, payment_too_old, slot_moving.
  template <class Question>
  Result<typename Question::Answer> ask(uint32_t group, const Question& question) const {
    const book::SlotTable table(core.store);
    const uint32_t keeper = find_keeper(table, group);
    if (keeper == 0)
      return base::error_of(
          table.hosts(group).revision == 0 ? Code::group_unavailable : Code::past_missing,
          "no group is known to have the history of group " + std::to_string(group));
    if (keeper == own_group()) {
      auto own = answer_here(question);
      if (!own) return own.error();
      return std::get<typename Question::Answer>(std::move(*own));
    }
    if (auto reachable = check_reachable(keeper); !reachable) return reachable.error();
    auto answer = link.ask(core, keeper, question, timeout);
    if (answer) return answer;
    const Code code = answer.error().code;
    const bool is_of_history =
        code == Code::past_missing || code == Code::payment_too_old || code == Code::slot_moving;
    return base::error_of(is_of_history ? code : Code::group_unavailable, answer.error().detail);
  }

  template <class Question>
  Result<typename Question::Answer> ask(const Question& question) const {
    return ask(question.group, question);
  }
};

}  // namespace casbook::sharding
