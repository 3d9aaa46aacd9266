#include "journal/resize_order.h"

#include <cstring>

namespace casbook::journal {

namespace {

constexpr uint32_t kOrderNotes = sizeof(ResizeOrder) / sizeof(uint64_t);
constexpr uint32_t kOrderWords =
    log::kRecordHeadWords + sizeof(log::Change) / sizeof(uint64_t) + kOrderNotes;
constexpr commit::Unit kUnitOfNoBook = (uint64_t{1} << 40) - 1;

}  // namespace

std::vector<std::byte> encode_resize_order(const ResizeOrder& order, Position position) {
  log::Record record;
  record.position = position, record.time_ms = order.date_ms, record.kind = kResizeKind;
  record.change_count = 1, record.note_count = kOrderNotes;
  record.changes[0] = {commit::make_where(kUnitOfNoBook, 0, commit::Mode::set), 0, 0, 0};
  std::memcpy(record.notes, &order, sizeof order);
  log::EncodedRecord encoded;
  log::encode(log::image_of(record), encoded);
  const auto bytes = std::as_bytes(encoded.span());
  return {bytes.begin(), bytes.end()};
}

std::optional<ResizeOrder> decode_resize_order(std::span<const std::byte> body) {
  uint64_t words[kOrderWords];
  if (body.size() != sizeof words) return std::nullopt;
  std::memcpy(words, body.data(), sizeof words);
  log::Record record;
  if (!log::decode(words, kOrderWords, record) || record.kind != kResizeKind ||
      record.note_count != kOrderNotes)
    return std::nullopt;
  ResizeOrder order{};
  std::memcpy(&order, record.notes, sizeof order);
  return order;
}

}  // namespace casbook::journal
