#include "files/formats/payment_file.h"

#include <algorithm>

#include "base/error.h"
#include "base/quote.h"
#include "files/formats/currency_signs.h"
#include "files/formats/foreign_formats.h"
#include "files/formats/headings.h"
#include "files/formats/pain.h"
#include "files/formats/supplied_columns.h"
#include "files/formats/table_reader.h"
#include "support/csv_cell.h"

namespace casbook::files {

namespace {

constexpr const char* kExpectedHeader =
    "the columns payment_id, debit_account, credit_account, amount and ledger are required";

class PaymentTable {
 public:
  PaymentTable(InputFile& input, const FileOptions& options, FileForm& form)
      : input_(input), options_(options), form_(form), supplied_(options) {}

  Result<void> read(const RowSink& sink) {
    if (auto found = read_header(); !found) return found;
    const bool lacks_keys = try_add_key_columns(form_.header);
    const bool has_keys = form_.header.is_of_rejects && form_.header.has_transfer_keys();
    TransferKeys keys;
    return table_.read_rows([&](CsvRecord& record) -> Result<void> {
      if (is_other_header(record))
        return refuse_line(record.line,
                           "this header differs from the first one. Split the file here, and apply "
                           "each part separately");
      if (form_.header.is_escaped)
        for (std::string& field : record.fields) field = unescape_cell(field);
      supplied_.add_fields(form_.header, record);
      if (auto completed = supplied_.complete_row(form_.header, record); !completed)
        return completed;
      if (lacks_keys)
        if (auto added = add_key_fields(form_.header, keys, record); !added) return added;
      if (has_keys) add_other_form(form_.header, record);
      return sink(record);
    });
  }

 private:
  // Detects a different header, below which payer and payee might be swapped.
  bool is_other_header(const CsvRecord& record) const {
    const size_t amount = form_.header.find(&OrderText::amount) - form_.header.supplied;
    if (amount < record.fields.size() &&
        record.fields[amount].find_first_of("0123456789") != std::string::npos)
      return false;
    // Its first heading may be spoilt by a byte-order mark.
    return supplied_.count_needed(record.fields) + 1 >=
           std::max<size_t>(supplied_.count_unsupplied(), 3);
  }

  // A rejects file keeps the mark, and so needs no option.
  Result<FileHeader> make_header() {
    std::vector<std::string> headings = table_.header().fields;
    for (const std::string& ignored : options_.ignored_columns) {
      bool is_found = begins_as_rejects(headings);
      for (size_t i = is_found ? std::size(kRejectColumns) : 0; i < headings.size(); ++i) {
        if (simplify_heading(table_.header().fields[i]) != simplify_heading(ignored)) continue;
        headings[i] = table_.header().fields[i] + std::string(kNotRead);
        is_found = true;
      }
      if (!is_found)
        return base::bad_argument("--ignore-column: the file has no column " +
                                  base::quoted(ignored));
    }
    return supplied_.make_header(headings);
  }

  // A spreadsheet that was sorted with its header has payments above it.
  Result<void> expect_title(CsvRecord& record) const {
    supplied_.add_fields(form_.header, record);
    const OrderText text = form_.header.text_of(record.fields);
    const bool has_generated_ids =
        form_.header.find(&OrderText::payment_id) < form_.header.supplied;
    const std::string_view name = has_generated_ids ? text.credit_account : text.payment_id;
    if (name.empty() || text.debit_account.empty() || text.ledger.empty() ||
        split_currency(text.amount).number.find_first_of("0123456789") != 0)
      return {};
    return refuse_line(record.line,
                       "this payment is above the header. Move the header to the top of the file");
  }

  Result<void> read_header() {
    if (table_.is_empty())
      return base::bad_argument(std::string("header: the file is empty, but ") + kExpectedHeader);
    size_t columns = table_.find_header(
        [this](auto headings) { return supplied_.count_needed(headings); }, kNeededColumns);
    if (!options_.header.empty() && !begins_as_rejects(table_.header().fields)) {
      if (auto given = table_.assume_header(options_.header); !given) return given;
      columns = kNeededColumns;
    }
    if (columns < supplied_.count_unsupplied())
      if (const std::string what = explain_foreign_file(input_.text()); !what.empty())
        return base::bad_argument("FILE: " + what);
    if (columns == 0)
      return base::bad_argument(std::string("header: the first 50 lines have no header, but ") +
                                kExpectedHeader +
                                ". If they have other headings, pass --column COLUMN=HEADING for "
                                "each. If the file has none, pass --header");
    auto header = make_header();
    if (!header)
      return base::bad_argument(header.error().detail +
                                (table_.header().has_line_end
                                     ? ""
                                     : " (the file ends in this line and may be truncated)"));
    form_.header = std::move(*header);
    return table_.read_titles([this](CsvRecord& record) { return expect_title(record); });
  }

  InputFile& input_;
  const FileOptions& options_;
  FileForm& form_;
  SuppliedColumns supplied_;
  TableReader table_{input_, options_, form_};
};

}  // namespace

Result<void> read_payment_file(const std::string& path, FileOptions options, FileForm& form,
                               const RowSink& sink) {
  if (options.bank_codes == "ignore")
    options.columns.insert(options.columns.end(), {"debit_bank=", "credit_bank="});
  auto input = InputFile::open(path, options.encoding);
  if (!input) return input.error();
  const size_t first = input->text().find_first_not_of(" \t\r\n");
  if (first != std::string::npos && input->text()[first] == '<') {
    if (!options.debit_account.empty() || !options.ledger.empty() || !options.batch.empty() ||
        !options.header.empty() || !options.ignored_columns.empty())
      return base::bad_argument(
          "--debit, --ledger, --batch, --header and --ignore-column work only with a table, but "
          "FILE is XML");
    input->take(first);
    return read_pain(*input, options, form, sink);
  }
  return PaymentTable(*input, options, form).read(sink);
}

}  // namespace casbook::files
