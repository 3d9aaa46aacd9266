#include "client/service/reply_reader.h"

#include "base/error.h"
#include "base/limits.h"
#include "client/wire/tls_tunnel.h"
#include "support/words.h"

namespace casbook::client {

const RespValue* ReplyPart::find(std::string_view field) const {
  const std::vector<RespValue>& items = value_->items;
  for (size_t i = 0; i + 1 < items.size(); i += 2)
    if (items[i].text == field) return &items[i + 1];
  return nullptr;
}

ReplyPart ReplyPart::part_or_nil(const RespValue* value) const {
  static const RespValue nil;
  return {expect(value != nullptr) ? *value : nil, *is_sound_};
}

bool ReplyPart::has(std::string_view field) const { return find(field) != nullptr; }

ReplyPart ReplyPart::operator[](std::string_view field) const { return part_or_nil(find(field)); }

ReplyPart ReplyPart::at(size_t index) const {
  return part_or_nil(index < value_->items.size() ? &value_->items[index] : nullptr);
}

std::vector<ReplyPart> ReplyPart::items(size_t count_max) const {
  std::vector<ReplyPart> parts;
  if (!expect(is_list() && value_->items.size() <= count_max)) return parts;
  for (const RespValue& item : value_->items) parts.emplace_back(item, *is_sound_);
  return parts;
}

const std::string& ReplyPart::text(size_t bytes_max) const {
  static const std::string none;
  const bool is_text = value_->type == RespValue::Type::text;
  return expect(is_text && value_->text.size() <= bytes_max) ? value_->text : none;
}

int64_t ReplyPart::integer(int64_t min, int64_t max) const {
  const int64_t number = value_->integer;
  const bool is_integer = value_->type == RespValue::Type::integer;
  return expect(is_integer && number >= min && number <= max) ? number : min;
}

int64_t ReplyPart::time_ms() const { return integer(0, int64_t{1} << 48); }

uint64_t ReplyPart::number() const {
  const auto parsed = parse_integer<uint64_t>(text());
  expect(parsed.has_value());
  return parsed.value_or(0);
}

uint32_t ReplyPart::scale() const {
  const size_t point = text().find('.');
  const size_t decimals = point == std::string::npos ? 0 : text().size() - point - 1;
  return expect(decimals <= kScaleMax) ? static_cast<uint32_t>(decimals) : 0;
}

Amount ReplyPart::amount(uint32_t scale) const {
  const auto parsed = parse_signed_amount(text(), scale);
  return expect(static_cast<bool>(parsed)) ? *parsed : 0;
}

Position read_next_position(const ReplyPart& page, Position cursor) {
  const Position next = page["next"].position();
  page.expect(next == Position{} || next > cursor);
  return next;
}

Code read_outcome(const ReplyPart& outcome) {
  const auto refusal = find_code(outcome.text());
  outcome.expect(refusal || outcome.text() == "executed");
  return refusal.value_or(Code{});
}

}  // namespace casbook::client
