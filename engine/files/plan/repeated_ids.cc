#include "files/plan/repeated_ids.h"

#include <algorithm>

namespace casbook::files {

void RepeatedIds::add(const FileHeader& header, const Step& step, uint64_t id, uint64_t payment) {
  ids_.push_back({id, step.rows[0].line, payment});
  for (const PlannedRow& row : std::span(step.rows).subspan(1))
    ids_.push_back({hash_id_text(row.own_id(header)), step.rows[0].line, payment});
}

std::vector<RepeatedIds::Lines> RepeatedIds::list() {
  std::ranges::sort(ids_);
  std::vector<Lines> repeated;
  for (size_t i = 1; i < ids_.size(); ++i) {
    const auto& [id, line, payment] = ids_[i - 1];
    if (id == ids_[i][0] && line != ids_[i][1])
      repeated.push_back({line, ids_[i][1], payment == ids_[i][2]});
  }
  std::ranges::sort(repeated, {}, &Lines::later);
  return repeated;
}

}  // namespace casbook::files
