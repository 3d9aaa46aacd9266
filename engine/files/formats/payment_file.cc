#include "files/formats/payment_file.h"

#include <algorithm>

#include "base/error.h"
#include "base/quote.h"
#include "base/visible_text.h"
#include "files/formats/currency_signs.h"
#include "files/formats/foreign.h"
#include "files/formats/headings.h"
#include "files/formats/pain.h"
#include "files/formats/supplied_columns.h"
#include "support/csv_cell.h"

namespace casbook::files {

namespace {

constexpr size_t kTitleLinesMax = 50;
constexpr size_t kTitleBytesMax = 32 << 10;  // with the header
constexpr size_t kRowBytesMax = 1 << 20;
constexpr uint64_t kEmptyRowsMax = 2'000'000;  // a spreadsheet may write all of its 1,048,576 rows
constexpr const char* kExpectedHeader =
    "the columns payment_id, debit_account, credit_account, amount and ledger are required";

class TableReader {
 public:
  TableReader(InputFile& input, const FileOptions& options, FileForm& form)
      : input_(input), options_(options), form_(form), supplied_(options) {}

  Result<void> read(const RowSink& sink) {
    if (auto found = read_header(); !found) return found;
    const bool lacks_keys = try_add_key_columns(form_.header);
    const bool has_keys = form_.header.is_of_rejects && form_.header.has_transfer_keys();
    TransferKeys keys;
    CsvRecord record;
    // Progress: each round takes a row or reads a piece.
    while (!input_.text().empty() || !input_.is_at_end()) {
      const size_t bytes = read_record(input_.text(), dialect_, record);
      record.line = line_;
      if (bytes > kRowBytesMax || (record.is_in_quotes && input_.is_at_end()))
        return refuse_line(line_,
                           record.is_in_quotes
                               ? "a quoted field has no closing quote. The file may be truncated"
                               : "expected a row of at most 1 MiB");
      if (!record.has_line_end && !input_.is_at_end()) {
        if (auto more = input_.read_more(); !more) return more;
        continue;
      }
      decode(record);
      take(bytes);
      if (record.is_blank() || is_header_again(record)) {
        if (++empty_rows_ <= kEmptyRowsMax + rows_) continue;
        return refuse_line(record.line,
                           "expected at most 2,000,000 more empty rows and repeated headers than "
                           "payments. This run paid nothing");
      }
      ++rows_;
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
      if (auto taken = sink(record); !taken) return taken;
    }
    return {};
  }

 private:
  static Error refuse_line(uint64_t line, const char* why) {
    return base::bad_argument("line " + std::to_string(line) + ": " + why);
  }

  void take(size_t bytes) {
    line_ += std::ranges::count(input_.text().substr(0, bytes), dialect_.line_end);
    input_.take(bytes);
  }

  // Concatenated files repeat their header.
  bool is_header_again(const CsvRecord& record) const {
    return record.fields.size() == header_.fields.size() &&
           record.fields[0].ends_with(header_.fields[0]) &&
           std::equal(header_.fields.begin() + 1, header_.fields.end(), record.fields.begin() + 1);
  }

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

  void decode(CsvRecord& record) {
    for (std::string& field : record.fields) {
      if (base::is_utf8(field)) continue;
      if (!form_.code_page) form_.code_page = CodePage::guess(input_.text());
      if (auto text = form_.code_page->decode(field))
        field = std::move(*text);
      else
        record.problem =
            "the row has bytes that are invalid in the detected code page. Pass the file's "
            "encoding with --encoding";
      if (form_.first_decoded.empty()) form_.first_decoded = field.substr(0, 64);
    }
  }

  struct Candidate {
    size_t columns = 0, begin = 0, end = 0;
  };
  // Finds the first line that names most of the needed columns, and its separator.
  Candidate find_header(std::string_view head) {
    const std::string separators =
        head.starts_with("sep=") ? std::string(head.substr(4, 1)) + ",;\t|" : ",;\t|";
    Candidate best;
    CsvRecord record;
    for (size_t line = 0, begin = 0; line < kTitleLinesMax && best.columns < kNeededColumns;
         ++line) {
      for (const char separator : separators) {
        const size_t bytes =
            read_record(head.substr(begin), {separator, dialect_.line_end}, record);
        decode(record);
        const size_t columns = supplied_.count_needed(record.fields);
        if (columns <= best.columns) continue;
        best = {columns, begin, begin + bytes};
        header_ = record, dialect_.separator = separator;
      }
      begin = head.find(dialect_.line_end, begin) + 1;
      if (begin == 0) break;
    }
    return best;
  }

  // Takes the header from --header, and the separator that gives the first row as many fields.
  Result<Candidate> take_given_header(std::string_view head) {
    header_ = split_line(options_.header, ',');
    header_.has_line_end = true;
    for (size_t i = 0; i < header_.fields.size(); ++i)
      if (trim_blanks(header_.fields[i]).empty())
        header_.fields[i] = "column " + std::to_string(i + 1);
    CsvRecord first;
    for (const char separator : std::string_view(";\t|,")) {
      dialect_.separator = separator;
      read_record(head, dialect_, first);
      if (first.fields.size() == header_.fields.size()) return Candidate{kNeededColumns};
    }
    return base::bad_argument("--header: it names " + std::to_string(header_.fields.size()) +
                              " columns, but line 1 has another number of fields");
  }

  // A rejects file keeps the mark, and so needs no option.
  Result<FileHeader> make_header() {
    std::vector<std::string> headings = header_.fields;
    for (const std::string& ignored : options_.ignored_columns) {
      bool is_found = begins_as_rejects(headings);
      for (size_t i = is_found ? std::size(kRejectColumns) : 0; i < headings.size(); ++i) {
        if (simplify_heading(header_.fields[i]) != simplify_heading(ignored)) continue;
        headings[i] = header_.fields[i] + std::string(kNotRead);
        is_found = true;
      }
      if (!is_found)
        return base::bad_argument("--ignore-column: the file has no column " +
                                  base::quoted(ignored));
    }
    return supplied_.make_header(headings);
  }

  // A spreadsheet that was sorted with its header has payments above it.
  Result<void> skip_titles(std::string_view titles) {
    CsvRecord record;
    for (size_t bytes = 0; !titles.empty(); titles.remove_prefix(bytes), take(bytes)) {
      bytes = read_record(titles, dialect_, record);
      supplied_.add_fields(form_.header, record);
      const OrderText text = form_.header.text_of(record.fields);
      const bool has_generated_ids =
          form_.header.find(&OrderText::payment_id) < form_.header.supplied;
      const std::string_view name = has_generated_ids ? text.credit_account : text.payment_id;
      if (!name.empty() && !text.debit_account.empty() && !text.ledger.empty() &&
          split_currency(text.amount).number.find_first_of("0123456789") == 0)
        return refuse_line(
            line_, "this payment is above the header. Move the header to the top of the file");
    }
    return {};
  }

  Result<void> read_header() {
    const std::string_view head = input_.text().substr(0, kTitleBytesMax);
    if (head.find_first_not_of(" \r\n") == head.npos)
      return base::bad_argument(std::string("header: the file is empty, but ") + kExpectedHeader);
    const size_t after_break = head.find_first_not_of('\r', head.find_first_of("\r\n"));
    if (after_break != head.npos && head[after_break] != '\n') dialect_.line_end = '\r';
    Candidate found = find_header(head);
    if (!options_.header.empty() && !begins_as_rejects(header_.fields)) {
      const auto given = take_given_header(head);
      if (!given) return given.error();
      found = *given;
    }
    if (found.columns < supplied_.count_unsupplied())
      if (const std::string what = explain_foreign_file(input_.text()); !what.empty())
        return base::bad_argument("FILE: " + what);
    if (found.columns == 0)
      return base::bad_argument(std::string("header: the first 50 lines have no header, but ") +
                                kExpectedHeader +
                                ". If they have other headings, pass --column COLUMN=HEADING for "
                                "each. If the file has none, pass --header");
    auto header = make_header();
    if (!header)
      return base::bad_argument(
          header.error().detail +
          (header_.has_line_end ? "" : " (the file ends in this line and may be truncated)"));
    if (header_.is_in_quotes || found.end == kTitleBytesMax)
      return base::bad_argument(
          "header: the header row has no end. The file is truncated, or a closing quote is "
          "missing");
    form_.header = std::move(*header), form_.separator = dialect_.separator;
    if (auto skipped = skip_titles(head.substr(0, found.begin)); !skipped) return skipped;
    take(found.end - found.begin);
    return {};
  }

  InputFile& input_;
  const FileOptions& options_;
  FileForm& form_;
  SuppliedColumns supplied_;
  CsvDialect dialect_;
  CsvRecord header_;
  uint64_t line_ = 1;
  uint64_t rows_ = 0, empty_rows_ = 0;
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
  if (!options.encoding.empty()) form.code_page.emplace(options.encoding);
  if (!options.decimal.empty()) form.decimal_mark = options.decimal == "comma" ? ',' : '.';
  return TableReader(*input, options, form).read(sink);
}

}  // namespace casbook::files
