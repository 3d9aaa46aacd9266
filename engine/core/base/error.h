// Errors as the layers above write them.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include <casbook/result.h>

namespace casbook::base {

// Tells apart the causes of one code. Code decides by this, and never by an error's detail.
enum class Reason : uint8_t {
  none,
  awaiting_growth,
  rest_of_payment,  // This one and the next two have Error::amount.
  rest_of_hold,
  captured_of_hold,
  other_user_data,
  hidden_account,  // It may exist in a ledger that the gateway's user cannot read.
  entry_absent,
  fetching_history,
  unknown_command,
  other_leader,
  no_leader,
  step_too_large,
  no_book_file,
  verbatim,  // The detail is a whole message, which must be passed on unchanged.
  stale_stamp,    // Error::amount is a new stamp.
  retry_useless,  // The client has found that the same request would end in the same way.
  no_file_record,  // The book cannot keep the record of payment files.
  other_protocol,  // The gateway and its client have different protocol numbers.
};

// What an error proves about the earlier attempts of the same request.
enum class Proof {
  nothing,
  unpaid_so_far,  // The book has looked the ID up, but a delayed attempt may still be executed.
  never_paid,
};
Proof proof_of(Code code);

// Returns an error with the reason's code, and with its message between the two texts.
Error error_for(Reason reason, std::string_view before = {}, std::string_view after = {});
Error error_for(Reason reason, int64_t amount);
// Returns the reason's name in a text protocol. It is empty if the reason stays in its process.
std::string_view reason_name(Reason reason);
// Returns Reason::none for an unknown name.
Reason find_reason(std::string_view name);
// Returns the message without the code's name, as a part of another message.
std::string cause_of(const Error& error);

inline Error error_of(Code code, std::string detail) {
  return {.code = code, .detail = std::move(detail)};
}

// Returns an error with another text, and with the code and errno of `cause`.
inline Error reword(const Error& cause, std::string detail) {
  return {.code = cause.code, .detail = std::move(detail), .error_number = cause.error_number};
}

/// What the caller gave cannot be taken: `detail` names the field and what was expected.
inline Error bad_argument(std::string detail) {
  return error_of(Code::bad_argument, std::move(detail));
}

}  // namespace casbook::base
