// Completes a table that lacks the payer, the ledger or payment IDs, as payout templates do.
//
// The columns from --debit, --ledger and --batch are put before the file's own. A rejects file
// therefore has them, and needs none of these options.
#pragma once

#include "files/formats/payment_file.h"

namespace casbook::files {

class SuppliedColumns {
 public:
  explicit SuppliedColumns(const FileOptions& options) : options_(options) {}

  // Returns how many of the needed columns the file itself must have.
  size_t count_unsupplied() const;
  // Returns how many of the needed columns these headings name.
  size_t count_needed(std::span<const std::string> headings) const;
  // Returns the header with the supplied columns. Errors: bad_argument from parse_header(), or if
  // an option contradicts the file.
  Result<FileHeader> make_header(std::span<const std::string> headings);
  // Adds the supplied fields. Precondition: `header` is from make_header().
  void add_fields(const FileHeader& header, CsvRecord& record) const;
  // Fills an empty ledger cell. bad_argument, which refuses the whole file: the row's ledger is
  // from
  // --ledger, and another column names a different currency. Precondition: add_fields() is done.
  Result<void> complete_row(const FileHeader& header, CsvRecord& record) const;

 private:
  std::vector<std::string> choose_columns(std::span<const std::string> headings) const;
  Result<void> expect_no_column(std::span<const std::string> headings, const std::string& column,
                                const char* option) const;

  const FileOptions& options_;
  std::vector<std::string> values_;      // of the supplied columns
  std::vector<size_t> currency_places_;  // of the columns that are not read and may have a currency
};

}  // namespace casbook::files
