// The table of a request's fields. The gateway's keywords, the command's options and the columns of
// a file come from it.
#pragma once

#include <casbook/client_requests.h>

#include "service/requests/named_request.h"

namespace casbook::service {

using Words = std::span<const std::string_view>;

// The fields as a file or the command has them. An empty text is not given.
struct RequestText {
  std::string_view code, time, user_data, reference, related_id, hold_ttl, position;
  std::string_view payment_options;  // the names of the flags, separated by blanks
};

struct RequestField {
  uint32_t kinds = UINT32_MAX;  // has a bit for each PaymentKind that takes the field

  // At the gateway.
  std::string_view keyword{};
  size_t value_count = 0;
  bool may_repeat = false;
  Result<void> (*take)(NamedRequest&, Words values) = nullptr;

  // In the command and in a file. A flag has `is_set` and no `cell`, and `column` is its name.
  const char* option = nullptr;
  const char* value_name = nullptr;
  const char* help = nullptr;
  const char* column = nullptr;
  const char* other_headings = "";
  std::string_view RequestText::* cell = nullptr;
  Result<void> (*parse)(NamedRequest&, std::string_view text) = nullptr;
  bool (*is_set)(const PaymentTerms&) = nullptr;

  bool is_of(PaymentKind kind) const { return kinds >> static_cast<int>(kind) & 1; }
};

// Has at most 32 rows.
std::span<const RequestField> request_fields();

// Returns the kind of the member of a linked list that this keyword begins.
std::optional<PaymentKind> find_member_kind(std::string_view keyword);
// Returns the request as the client has it. Precondition: each guard has a token.
client::Transfer make_transfer(const NamedRequest& request);

// Reads the fields into a request that has its kind. Errors: bad_argument, which names the field.
Result<void> parse_fields(const RequestText& text, NamedRequest& into);
// Returns the text of RequestText::payment_options.
std::string format_flags(const PaymentTerms& terms);
// Returns the time in user data, or "" if it is zero. Returns nothing if it is not a time.
std::optional<std::string> format_order_time(const std::array<uint64_t, 2>& user_data);

}  // namespace casbook::service
