#include "history/archive_frames.h"

#include <utility>

#include "base/assert.h"
#include "history/selection.h"

namespace casbook::history {

namespace {

// A lookup decompresses one frame, which has about 50 payments.
constexpr uint64_t kFrameBytes = 4 << 10;

}  // namespace

// A body refuses a record if it is full, or has records of another term.
template <class TryAdd>
void FrameMaker::add_to_body(const TryAdd& try_add) {
  if (body_ && try_add(*body_)) return;
  end_frame();
  const size_t words = journal::room_after(kFrameBytes) / sizeof(uint64_t);
  frame_.memory = std::make_unique_for_overwrite<uint64_t[]>(words);
  const auto room = std::as_writable_bytes(std::span(frame_.memory.get(), words));
  frame_.body = room;
  const bool is_added = try_add(body_.emplace(paid_, room));
  CASBOOK_ASSERT(is_added);  // An empty frame has room for any record.
}

void FrameMaker::note_record(Position position, int64_t time_ms, uint64_t record_bytes) {
  frame_.last = position;
  frame_.dates.add(position.lsn(), time_ms);
  frame_.record_bytes += record_bytes;
}

void FrameMaker::add(std::span<const uint64_t> record) {
  const Position position = position_in(record);
  commit::PaymentImage payment;
  const bool is_payment = log::find_payment_words(paid_, record, payment);
  add_to_body([&](journal::BodyWriter& body) {
    return is_payment ? body.add(payment, position.lsn(), kFrameBytes)
                      : body.add(record, kFrameBytes);
  });
  frame_.has_only_copied_items = false;
  note_record(position, date_in(record), record.size_bytes());
}

void FrameMaker::copy(const journal::BodyRecord& record, int64_t time_ms, uint64_t record_bytes) {
  add_to_body([&](journal::BodyWriter& body) { return body.copy(record, kFrameBytes); });
  note_record(record.position, time_ms, record_bytes);
}

void FrameMaker::end_frame() {
  if (!body_) return;
  frame_.first = body_->first();
  frame_.body = frame_.body.first(body_->finish());
  body_.reset();
  ended_.push_back(std::exchange(frame_, {}));
}

}  // namespace casbook::history
