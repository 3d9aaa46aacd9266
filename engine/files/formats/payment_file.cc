#include "files/formats/payment_file.h"

#include <algorithm>

#include "base/error.h"
#include "base/quote.h"
#include "files/formats/pain.h"
#include "files/formats/table_reader.h"
#include "support/csv_cell.h"

namespace casbook::files {

namespace {

// A rejects file has the columns that were chosen for its original under their own names.
bool is_settled_choice(const std::string& choice, std::span<const std::string> headings) {
  const std::vector<std::string> keys = simplify_headings(headings);
  const size_t sign = choice.find('=');
  const auto has = [&](const std::string& name) { return !find_column(keys, {name}, {}).empty(); };
  if (choice == "payment_id=" || choice == "debit_account=" || choice == "ledger=") return true;
  return sign + 1 != choice.size() &&
         (has(choice.substr(0, sign)) || !has(choice.substr(sign + 1)));
}

// Puts the columns from --batch, --debit and --ledger before the file's own, and returns their
// values. A rejects file therefore has them, and needs none of these options.
Result<std::vector<std::string>> supply_columns(const FileOptions& options, FileHeader& header) {
  std::vector<std::string> values;
  const auto supply = [&](std::string_view name, const std::string& value) {
    header.columns.insert(header.columns.begin() + std::ssize(values),
                          {std::string(name), find_part(name)});
    values.push_back(value);
    header.supplied = values.size();
  };
  const auto refuse_own = [&](const std::string& option, const std::string& column) {
    return base::bad_argument(option + ": the file has its own " + column + " in the column " +
                              base::quoted(header.columns[header.find(find_part(column))].name) +
                              ". Leave out " + option + ", or ignore that column with --column " +
                              column + "=");
  };
  if (header.is_of_rejects) return values;
  if (!options.batch.empty()) {
    if (header.has(&OrderText::payment_id)) return refuse_own("--batch", "payment_id");
    if (header.has_steps())
      return base::bad_argument(
          "--batch: a file with a column payment_kind, link_id or postings needs its own payment "
          "IDs");
    supply("payment_id", "");
    supply(kBatchColumn, options.batch);
  }
  if (!options.debit_account.empty()) {
    if (header.has(&OrderText::debit_account)) return refuse_own("--debit", "debit_account");
    supply("debit_account", options.debit_account);
  }
  if (!header.has(&OrderText::ledger)) supply("ledger", options.ledger);
  return values;
}

void complete_row(const FileOptions& options, const FileHeader& header, CsvRecord& record) {
  // A rejects file is read with the blanks of its references, and must give the same IDs.
  if (!options.batch.empty() && header.has(&OrderText::reference)) {
    std::string& reference = record.fields[header.find(&OrderText::reference)];
    reference = std::string(trim_blanks(reference));
  }
  if (options.ledger.empty()) return;
  const size_t ledger = header.find(&OrderText::ledger);
  // At the very end of the file, an empty cell may be a truncated one.
  const bool may_be_cut =
      !record.has_line_end && ledger + 1 == record.fields.size() && !record.is_last_field_quoted;
  if (!may_be_cut && trim_blanks(record.fields[ledger]).empty())
    record.fields[ledger] = options.ledger;
}

Result<void> read_table(InputFile& input, FileOptions options, FileForm& form,
                        const RowSink& sink) {
  TableReader table(input, options);
  const auto headings = table.find_header(list_payment_columns({}, options));
  if (!headings) return headings.error();
  const bool is_of_rejects = begins_as_rejects(*headings);
  std::vector<KnownColumn> known = list_payment_columns(*headings, options);
  if (is_of_rejects)
    std::erase_if(options.columns,
                  [&](const auto& one) { return is_settled_choice(one, *headings); });
  const bool lists_only_ids = is_of_rejects && headings->size() == std::size(kRejectColumns);
  for (KnownColumn& column : known) column.is_needed &= !lists_only_ids;
  const auto columns =
      table.survey(map_columns(*headings, known, options.columns, options.ignored_columns),
                   is_of_rejects || begins_as_export(*headings));
  if (!columns) return columns.error();
  form.separator = table.separator();
  FileHeader& header = form.header = make_header(*columns);
  const auto supplied = supply_columns(options, header);
  if (!supplied) return supplied.error();
  if (!options.payable_statuses.empty() && !header.has(&OrderText::status) && !lists_only_ids)
    return base::bad_argument(
        "--pay-status: the file has no status column. Choose one with --column status=HEADING");
  const bool lacks_keys = try_add_key_columns(header);
  const bool has_keys = is_of_rejects && header.has_transfer_keys();
  TransferKeys keys;
  return table.read_rows([&](CsvRecord& record) -> Result<void> {
    if (lists_only_ids && !options.only_lists)
      return refuse_line(record.line,
                         "this rejects file lists only payment IDs. Apply the original file");
    if (header.is_escaped)
      for (std::string& field : record.fields) field = unescape_cell(field);
    record.fields.insert_range(record.fields.begin(), *supplied);
    complete_row(options, header, record);
    if (lacks_keys)
      if (auto added = add_key_fields(header, keys, record); !added) return added;
    if (has_keys) add_other_form(header, record);
    return sink(record);
  });
}

}  // namespace

Result<void> read_payment_file(const std::string& path, FileOptions options, FileForm& form,
                               const RowSink& sink) {
  if (options.bank_codes == "ignore")
    options.columns.insert(options.columns.end(),
                           {"debit_bank=", "credit_bank=", "debit_branch=", "credit_branch="});
  auto input = InputFile::open(path, options.encoding);
  if (!input) return input.error();
  form.encoding = input->encoding();
  const size_t first = input->text().find_first_not_of(" \t\r\n");
  if (first == std::string::npos || input->text()[first] != '<')
    return read_table(*input, std::move(options), form, sink);
  const bool has_table_option = !options.debit_account.empty() || !options.ledger.empty() ||
                                !options.batch.empty() || !options.header.empty() ||
                                !options.payable_statuses.empty() || options.units == "minor";
  if (has_table_option)
    return base::bad_argument(
        "--debit, --ledger, --batch, --header, --pay-status and --units work only with a table, "
        "but FILE is XML");
  input->take(first);
  return read_pain(*input, options, form, sink);
}

}  // namespace casbook::files
