#include "files/plan/money_keys.h"

#include "files/formats/remittance.h"

namespace casbook::files {

namespace {

// A file may give an account number with or without its bank, and an IBAN with or without spaces.
std::string simplify_account(std::string_view account) {
  constexpr size_t kNumberDigitsMin = 5;
  const std::string_view last = account.substr(account.rfind('/') + 1);
  const bool is_number =
      last.size() >= kNumberDigitsMin && last.find_first_not_of("0123456789") == last.npos;
  return simplify_heading(is_number ? last : account);
}

}  // namespace

MoneyKeys make_money_keys(const OrderText& text, std::string_view end_to_end_id) {
  const bool is_plain = text.payment_kind.empty() || text.payment_kind == "payment";
  const uint64_t credit =
      hash_texts({simplify_account(text.credit_account), shorten_amount(text.amount)});
  const std::string words =
      text.reference == end_to_end_id ? "" : simplify_heading(drop_end_to_end_id(text.reference));
  MoneyKeys keys{hash_texts({simplify_account(text.debit_account), words}, credit)};
  if (!is_plain) keys.by_text = hash_texts({text.payment_kind, text.related_id}, keys.by_text);
  if (!end_to_end_id.empty() && end_to_end_id != "NOTPROVIDED")
    keys.by_end_to_end = hash_texts({end_to_end_id}, credit);
  return keys;
}

MoneyKeys make_money_keys(const FileHeader& header, const Step& step) {
  MoneyKeys sum;
  for (const PlannedRow& row : step.rows) {
    OrderText text = header.text_of(row.fields);
    text.amount = row.amount;
    std::string_view own = row.names.end_to_end;
    if (header.is_of_rejects) own = header.find_cell("end_to_end_id", row.fields);
    const MoneyKeys keys = make_money_keys(text, own);
    sum.by_text += keys.by_text;
    sum.by_end_to_end += keys.by_end_to_end;
  }
  return sum;
}

}  // namespace casbook::files
