// Reads the fields of a gateway's reply, and checks the type and range of each.
#pragma once

#include <optional>

#include <casbook/types.h>

#include "client/wire/gateway_request.h"
#include "client/wire/resp.h"

namespace casbook::client {

// A part of a reply. Reading a part that is missing or malformed clears the flag `is_sound`, and
// returns a harmless value. So a caller reads all that it needs, and then tests the flag once.
class ReplyPart {
 public:
  ReplyPart(const RespValue& value, bool& is_sound) : value_(&value), is_sound_(&is_sound) {}

  bool is_nil() const { return value_->type == RespValue::Type::nil; }
  bool is_list() const { return value_->type == RespValue::Type::list; }
  bool has(std::string_view field) const;
  ReplyPart operator[](std::string_view field) const;
  ReplyPart at(size_t index) const;
  std::vector<ReplyPart> items(size_t count_max = SIZE_MAX) const;

  const std::string& text(size_t bytes_max = SIZE_MAX) const;
  int64_t integer(int64_t min = INT64_MIN, int64_t max = INT64_MAX) const;
  bool flag() const { return integer(0, 1) != 0; }
  uint32_t count() const { return static_cast<uint32_t>(integer(0, UINT32_MAX)); }
  int64_t time_ms() const;
  // Reads a number that is sent as text.
  uint64_t number() const;
  Position position() const { return {number()}; }
  // An amount has exactly the decimals of its ledger, so its text also tells the scale.
  uint32_t scale() const;
  Amount amount(uint32_t scale) const;
  template <class Id>
  Id id() const {
    return parse_id<Id>(text());
  }
  // Parses a text that was read from this reply.
  template <class Id>
  Id parse_id(const std::string& word) const {
    const auto parsed = Id::parse(word);
    return expect(static_cast<bool>(parsed)) ? *parsed : Id{};
  }
  // Returns the value from `first` to `last` that `name_of` gives this text.
  template <class Enum>
  Enum named(const char* (*name_of)(Enum), Enum first, Enum last) const {
    for (auto i = static_cast<int>(first); i <= static_cast<int>(last); ++i)
      if (text() == name_of(static_cast<Enum>(i))) return static_cast<Enum>(i);
    expect(false);
    return first;
  }

  // Marks the reply as malformed unless `holds`, which it returns.
  bool expect(bool holds) const {
    *is_sound_ &= holds;
    return holds;
  }

 private:
  const RespValue* find(std::string_view field) const;
  ReplyPart part_or_nil(const RespValue* value) const;

  const RespValue* value_;
  bool* is_sound_;
};

// Reads the field `next` of a page, which is {} after the last page and otherwise follows `cursor`.
Position read_next_position(const ReplyPart& page, Position cursor);

// Returns what `read` makes of the reply. Errors: the reply's error; malformed_reply().
template <class Read>
auto read_reply(const Result<RespValue>& reply, Read read)
    -> Result<decltype(read(std::declval<ReplyPart>()))> {
  if (!reply) return reply.error();
  bool is_sound = true;
  auto value = read(ReplyPart(*reply, is_sound));
  if (!is_sound) return malformed_reply();
  return value;
}

// Reads the name of a refusal, or returns Code{} for `executed`.
Code read_outcome(const ReplyPart& outcome);

Paid read_paid(const ReplyPart& reply);
AccountView read_account_view(const ReplyPart& reply);
HoldView read_hold_view(const ReplyPart& reply);
PaymentView read_payment_view(const ReplyPart& reply);

}  // namespace casbook::client
