#include "files/plan/id_uses.h"

#include <algorithm>

namespace casbook::files {

IdUse use_of_answer(const service::StoredAnswer& answer) {
  const bool is_refused = !answer.executed && std::ranges::count(kRecordedRefusals, answer.refusal);
  return is_refused ? IdUse::refused : IdUse::taken;
}

Result<std::vector<IdUse>> find_id_uses(client::CommandBook& book, std::span<const PaymentId> ids) {
  std::vector<IdUse> uses;
  uses.reserve(ids.size());
  const auto answers = book.find_answers(ids);
  if (!answers) return answers.error();
  for (const std::optional<service::StoredAnswer>& answer : *answers)
    uses.push_back(answer ? use_of_answer(*answer) : IdUse::unused);
  return uses;
}

}  // namespace casbook::files
