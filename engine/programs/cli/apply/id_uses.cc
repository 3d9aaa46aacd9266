#include "cli/apply/id_uses.h"

#include <algorithm>

namespace casbook::cli {

namespace {

IdUse use_of_answer(const PaymentInfo& answer) {
  const bool is_refused = !answer.executed && std::ranges::count(kRecordedRefusals, answer.refusal);
  return is_refused ? IdUse::refused : IdUse::taken;
}

}  // namespace

Result<std::vector<IdUse>> find_id_uses(const ApplyTarget& target, BookClient& book,
                                        std::span<const PaymentId> ids) {
  std::vector<IdUse> uses;
  uses.reserve(ids.size());
  if (target.remote()) {
    const auto answers = target.remote()->find_answers(ids);
    if (!answers) return answers.error();
    for (const std::optional<RemoteAnswer>& answer : *answers)
      uses.push_back(answer ? use_of_answer(answer->payment) : IdUse::unused);
    return uses;
  }
  for (const PaymentId& id : ids) {
    const auto answer = book.lookup(id);
    if (answer.is_unknown()) return answer.error();
    uses.push_back(answer.is_found() ? use_of_answer(*answer) : IdUse::unused);
  }
  return uses;
}

}  // namespace casbook::cli
