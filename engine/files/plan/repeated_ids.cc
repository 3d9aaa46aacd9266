#include "files/plan/repeated_ids.h"

#include <algorithm>

namespace casbook::files {

void RepeatedIds::add(const FileHeader& header, const Step& step) {
  for (const PlannedRow& row : step.rows) {
    const OrderText text = row.text(header);
    const bool ends_hold = text.related_id.empty() && text.payment_kind.starts_with("hold_");
    // The rows of a rejected payment with several postings are separate steps.
    if (ends_hold || (step.is_rejected() && !text.postings.empty())) continue;
    if (const std::string id = key_of(text.payment_id); !id.empty())
      ids_.push_back({hash_texts({id}), hash_texts({id}, 1), step.rows[0].line,
                      step.rows[0].hash_payment(header)});
  }
}

std::vector<RepeatedIds::Lines> RepeatedIds::list() {
  std::ranges::sort(ids_);
  std::vector<Lines> repeated;
  for (size_t i = 1; i < ids_.size(); ++i) {
    const auto& [low, high, line, payment] = ids_[i - 1];
    if (low == ids_[i][0] && high == ids_[i][1] && line != ids_[i][2])
      repeated.push_back({line, ids_[i][2], payment == ids_[i][3]});
  }
  std::ranges::sort(repeated, {}, &Lines::later);
  return repeated;
}

}  // namespace casbook::files
