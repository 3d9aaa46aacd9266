// What each element of a pain.001 means for its transfers.
#pragma once

#include <cstdint>
#include <string_view>

namespace casbook::files {

enum class PainElement : uint8_t {
  unknown,   // It may change a transfer, so it refuses the file unless the user ignores it.
  harmless,  // It changes neither the accounts, nor the amount, nor whether and when to pay.
  id,
  count,
  sum,
  date,
  approval,
  method,
  instruction_id,
  end_to_end_id,
  amount,
  transfer_currency,
  text,
  structured_text,
  creditor_reference,
  document_number,
  // The others belong to the payer or to the payee.
  account,
  account_currency,
  scheme,
  member_id,
  bic,
  other_bank_id,
  branch,
  account_type,
  clearing_system,
  bank_name,
};

// `path` begins below the message, like /PmtInf/CdtTrfTxInf/Amt/InstdAmt.
PainElement classify_element(std::string_view path);

}  // namespace casbook::files
