// Detects IDs that a spreadsheet or script has altered by treating them as numbers. A payment made
// under such an ID would be made again when the file arrives with the correct IDs.
#pragma once

#include "client/direct/command_book.h"
#include "files/formats/order.h"

namespace casbook::files {

// Reports bad_argument, with line, column and cause, for the first payment or account ID like
//
//  #NAME?              what a spreadsheet writes for a value that it could not work out
//  7.30048E+14         a number shown short, also with a comma
//  7300481.0           where no id of the kind has other decimals, as numbers of versions have
//  730048123456789000  where all long numbers end in zeros behind the 15th digit
//
// Only rows that would be sent are checked. An account that exists in `book` is accepted.
class ChangedIds {
 public:
  explicit ChangedIds(client::CommandBook& book);
  ~ChangedIds();
  void add(uint64_t line, const service::NamedRequest& order);
  void add_account(uint64_t line, const char* column, const AccountId& id);
  Result<void> check() const;

 private:
  class IdColumn;

  client::CommandBook& book_;
  const std::unique_ptr<IdColumn> payments_, accounts_;
};

}  // namespace casbook::files
