#include "journal/lost_segments.h"

#include <algorithm>

#include "base/error.h"
#include "journal/resize_note.h"
#include "journal/state_file.h"

namespace casbook::journal {

// What cannot be read here is reported by whoever needs it.
Result<void> expect_segments(const Storage& storage) {
  const auto is_segment = [](const std::string& name) { return segment_number(name).has_value(); };
  const auto names = storage.list();
  if (!names || std::ranges::any_of(*names, is_segment) ||
      std::ranges::count(*names, "install") != 0)
    return {};
  const auto state = read_state(storage);
  const auto checkpoints = list_checkpoints(storage);
  if (!state || state->cluster != 0 || !checkpoints || checkpoints->empty()) return {};
  const auto header = read_checkpoint_header(storage, checkpoints->front());
  const auto notes = list_resize_notes(storage);
  if (!header || !notes) return {};
  const Position position{header->position};
  if ((header->shape.is_restored() && header->shape.restored_after == position.value) ||
      std::ranges::count(*notes, position, &ResizeNote::after) != 0)
    return {};
  return base::error_of(Code::damaged, storage.describe() +
                                           " has lost its segments, and with them any records "
                                           "after LSN " +
                                           std::to_string(position.lsn()));
}

}  // namespace casbook::journal
