// Escapes the bytes of an answer that are not UTF-8, as \xe4.
#pragma once

#include <casbook/client_answers.h>

namespace casbook::service {

// Escapes all IDs of the payment and its reference if one of them needs it, and then returns true.
bool escape_together(client::PaymentView& payment);

// Makes all texts of the answer UTF-8.
void make_printable(client::AnyAnswer& answer);

}  // namespace casbook::service
