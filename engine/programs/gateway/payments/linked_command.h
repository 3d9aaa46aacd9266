// The members of CASBOOK.PAYLINKED.
#pragma once

#include <optional>
#include <string_view>

#include <casbook/payment.h>

namespace casbook::gateway {

// Returns the kind of the member that this keyword begins, or nothing for any other word.
std::optional<PaymentKind> find_member_kind(std::string_view word);

}  // namespace casbook::gateway
