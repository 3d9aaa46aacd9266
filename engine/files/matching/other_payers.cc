#include "files/matching/other_payers.h"

#include <set>

#include "base/error.h"
#include "files/plan/id_uses.h"

namespace casbook::files {

Result<void> reject_ids_of_other_payers(Plan& plan, client::CommandBook& book) {
  if (!book.is_sharded()) return {};
  std::vector<PaymentId> ids;
  std::vector<std::pair<uint64_t, uint32_t>> senders;  // the step and the slot of each ID
  std::set<uint64_t> conflicting;
  const auto look_up = [&]() -> Result<void> {
    const auto answers = book.find_answers(std::exchange(ids, {}));
    if (!answers) return answers.error();
    for (size_t i = 0; i < answers->size(); ++i) {
      // If several have used it, the row's payer may be among them, and the book decides.
      const uint32_t slot = (*answers)[i] ? (*answers)[i]->slot.value_or(kSlotCount) : kSlotCount;
      if (slot != kSlotCount && slot != senders[i].second) conflicting.insert(senders[i].first);
    }
    senders.clear();
    return {};
  };
  uint64_t place = 0;
  auto read = read_steps(plan, [&](const Step& step) -> Result<void> {
    ++place;
    std::vector<service::NamedRequest> requests;
    if (step.is_rejected() || !make_requests(step, plan.form.header, plan.ledgers, requests))
      return {};
    for (const service::NamedRequest& request : requests) {
      if (!request.find_slot()) continue;
      ids.push_back(request.id());
      senders.emplace_back(place, *request.find_slot());
    }
    return ids.size() < kIdsInQuery ? Result<void>() : look_up();
  });
  if (read) read = look_up();
  if (!read || conflicting.empty()) return read;
  place = 0;
  return rewrite_steps(plan, [&](Step& step) {
    if (conflicting.contains(++place))
      step.reject(base::error_of(Code::payment_conflict, "another payer has used this ID"));
  });
}

}  // namespace casbook::files
