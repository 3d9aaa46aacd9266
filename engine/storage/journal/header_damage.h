// Reports the damage in segment headers that readers correct, because it shows a failing disk.
#pragma once

#include <algorithm>
#include <span>

#include "journal/entry_reader.h"

namespace casbook::journal {

// Errors: damaged.
inline Result<void> check_headers(std::span<const Segment> segments) {
  const auto flipped = std::ranges::find_if(segments, &Segment::has_flipped_bit);
  if (flipped == segments.end()) return {};
  return Error{.code = Code::damaged,
               .detail = "the header of " + segment_name(flipped->number) +
                         " has a flipped bit, which every reader corrects"};
}

}  // namespace casbook::journal
