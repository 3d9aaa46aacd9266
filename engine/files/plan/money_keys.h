// The keys by which an order is recognised in another file. They cover the money that it moves, and
// nothing that a generator changes. The record of files stores them, so they may never change.
#pragma once

#include "files/plan/apply_step.h"

namespace casbook::files {

struct MoneyKeys {
  uint64_t by_text = 0;        // the payer, the payee, the amount and the text
  uint64_t by_end_to_end = 0;  // the payee, the amount and the EndToEndId, or 0 if it has none

  std::array<uint64_t, 2> all() const { return {by_text, by_end_to_end}; }
};

MoneyKeys make_money_keys(const FileHeader& header, const Step& step);
// Of the text it takes the accounts, the amount, the kind, the related ID and the reference.
MoneyKeys make_money_keys(const OrderText& text, std::string_view end_to_end_id);

}  // namespace casbook::files
