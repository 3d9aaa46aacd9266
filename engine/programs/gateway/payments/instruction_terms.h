// What an instruction does beside its postings, once the user's right to that has been checked.
#pragma once

#include "gateway/payments/instruction.h"

namespace casbook::gateway {

struct CheckedTerms {
  PaymentTerms terms;
  // Of the retry of a refund in a sharded deployment, which this book could not recognise by
  // itself.
  std::optional<Result<Receipt>> first_answer{};
};

// Reads the hold or the payment that the instruction relates to, for which the request may be
// postponed. Precondition: complete_payment() has succeeded.
Result<CheckedTerms> check_terms(Instruction& sent);

// Gives the terms the instruction's AMOUNT, if it has one.
Result<void> parse_own_amount(const Instruction& sent, PaymentTerms& into);
Error refuse_ledger_of_amount(const Instruction& sent, const std::string& credited_in);

// Claims the room for the new holds among the instructions of one request.
Result<void> check_hold_quota(Call& call, std::span<const Instruction> instructions);

}  // namespace casbook::gateway
