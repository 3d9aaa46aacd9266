// Cuts records into the frames of an archive file, before their compression. A frame depends on no
// other, so several threads can each make those of their own records.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "history/calendar.h"
#include "journal/record_body.h"

namespace casbook::history {

// A packed body of records.
struct ArchiveFrame {
  Position first{};
  Position last{};
  Dates dates{};
  uint64_t record_bytes = 0;  // before packing
  bool has_only_copied_items = true;
  std::unique_ptr<uint64_t[]> memory{};
  std::span<const std::byte> body{};  // in `memory`
};

class FrameMaker {
 public:
  // `paid` is the layout of the book whose records these are.
  explicit FrameMaker(const commit::PaidCells& paid) : paid_(paid) {}

  // Precondition of both: the record follows the last one.
  void add(std::span<const uint64_t> record);
  // Saves packing the record again. Precondition: it has an item from a body of this layout.
  void copy(const journal::BodyRecord& record, int64_t time_ms, uint64_t record_bytes);
  // Ends the frame that is being filled, if there is one.
  void end_frame();
  // Returns the frames that have ended since the last call.
  std::vector<ArchiveFrame> take_frames() { return std::move(ended_); }

 private:
  template <class TryAdd>
  void add_to_body(const TryAdd& try_add);
  void note_record(Position position, int64_t time_ms, uint64_t record_bytes);

  const commit::PaidCells paid_;
  ArchiveFrame frame_;
  std::optional<journal::BodyWriter> body_;  // in the memory of `frame_`
  std::vector<ArchiveFrame> ended_;
};

}  // namespace casbook::history
