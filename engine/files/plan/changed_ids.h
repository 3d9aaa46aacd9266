// Ids that a spreadsheet or a script took for numbers and wrote back as others. Paid under such an
// id, a payment is paid again when its file comes with the right ones.
#pragma once

#include "files/formats/order.h"
#include "service/ledger_service.h"

namespace casbook::files {

// bad_argument, naming line, column and cause, for the first payment id or account that is
//
//  #NAME?              what a spreadsheet writes for a value that it could not work out
//  7.30048E+14         a number shown short, also with a comma
//  7300481.0           where no id of the kind has other decimals, as numbers of versions have
//  730048123456789000  where all long numbers end in zeros behind the 15th digit
//
// Only rows that would be sent are looked at. An account that `book` has under that name is meant.
class ChangedIds {
 public:
  explicit ChangedIds(service::LedgerService& book);
  ~ChangedIds();
  void add(uint64_t line, const service::NamedRequest& order);
  Result<void> check() const;

 private:
  class IdColumn;

  service::LedgerService& book_;
  const std::unique_ptr<IdColumn> payments_, accounts_;
};

}  // namespace casbook::files
