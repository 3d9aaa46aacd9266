#include "client/wire/reply_reader.h"

#include "base/error.h"
#include "base/limits.h"
#include "support/words.h"

namespace casbook::client {

namespace {

std::string_view take_error_word(std::string_view& line) {
  const std::string_view word = line.substr(0, line.find(' '));
  line.remove_prefix(std::min(line.size(), word.size() + 1));
  return word;
}

// Reads the fields of an error up to the dash before its message.
void read_error_fields(std::string_view& line, GatewayError& into) {
  Error& error = into.error;
  for (std::string_view word; !line.empty() && (word = take_error_word(line)) != "-";) {
    const std::string_view name = word.substr(0, word.find('='));
    const std::string_view value = word.substr(word.find('=') + 1);
    if (name == "retry") into.is_transient = value == "now";
    if (name == "replayed") error.replayed = true;
    if (name == "position") error.position = parse_integer<uint64_t>(value).value_or(0);
    if (name == "payment") error.payment = parse_integer<uint32_t>(value);
    if (name == "posting") error.posting = parse_integer<uint32_t>(value);
    if (name == "reason") error.reason = base::find_reason(value);
    if (name == "amount") error.amount = parse_integer<int64_t>(value);
  }
  error.recorded = error.position != 0;
}

GatewayError parse_redis_error(std::string_view kind, std::string_view line) {
  const std::string text(line);
  if (kind == "CLUSTERDOWN" || kind == "TRYAGAIN" || line.starts_with("ERR max number of clients"))
    return {base::error_of(Code::io_error, text), true};
  if (kind == "NOAUTH")
    return {base::error_of(Code::no_permission,
                           "the gateway requires a login. Put the password into REDISCLI_AUTH")};
  if (kind == "WRONGPASS")
    return {
        base::error_of(Code::no_permission,
                       text + " The password is taken from the URL, or else from REDISCLI_AUTH")};
  if (kind == "CROSSSLOT") return {base::bad_argument(text)};
  if (line.starts_with("ERR unknown command"))
    return {base::error_of(Code::io_error, "the server is not a casbook gateway of this release")};
  return {base::error_of(Code::io_error, text)};
}

}  // namespace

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

Error malformed_reply() {
  return base::error_of(Code::io_error, "the gateway's reply is malformed");
}

std::optional<Code> find_code(std::string_view name) {
#define CASBOOK_CODE(word, number, final, text) Code::word,
  static constexpr Code kCodes[] = {CASBOOK_CODES(CASBOOK_CODE)};
#undef CASBOOK_CODE
  for (const Code code : kCodes)
    if (name == code_name(code)) return code;
  return std::nullopt;
}

Code read_outcome(const ReplyPart& outcome) {
  const auto refusal = find_code(outcome.text());
  outcome.expect(refusal || outcome.text() == "executed");
  return refusal.value_or(Code{});
}

GatewayError parse_gateway_error(std::string_view line) {
  std::string_view rest = line;
  const std::string_view kind = take_error_word(rest);
  if (kind != "CASBOOK" && kind != "NOPERM") return parse_redis_error(kind, line);
  const auto code = find_code(take_error_word(rest));
  GatewayError parsed{{.code = code.value_or(Code::io_error)}};
  read_error_fields(rest, parsed);
  const std::string opening = std::string(code_text(parsed.error.code)) + " (";
  if (rest.starts_with(opening) && rest.ends_with(')'))
    rest = rest.substr(opening.size(), rest.size() - opening.size() - 1);
  if (!code || rest != code_text(*code)) parsed.error.detail = code ? rest : line;
  return parsed;
}

}  // namespace casbook::client
