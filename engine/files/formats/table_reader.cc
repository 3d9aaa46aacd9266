#include "files/formats/table_reader.h"

#include <algorithm>
#include <format>
#include <ranges>

#include "base/error.h"
#include "base/quote.h"
#include "files/formats/foreign_formats.h"
#include "files/formats/packing.h"

namespace casbook::files {

namespace {

constexpr size_t kTitleLinesMax = 50;
constexpr size_t kTitleBytesMax = 32 << 10;  // with the header
constexpr size_t kRowBytesMax = 1 << 20;
constexpr uint64_t kEmptyRowsMax = 2'000'000;  // a spreadsheet may write all of its 1,048,576 rows
constexpr size_t kExamplesMax = 20;

bool is_empty_cell(const std::string& field) { return trim_blanks(field).empty(); }

}  // namespace

Error refuse_line(uint64_t line, const std::string& why) {
  return base::bad_argument("line " + std::to_string(line) + ": " + why);
}

TableReader::TableReader(InputFile& input, const FileOptions& options)
    : input_(input), options_(options), head_(input.text().substr(0, kTitleBytesMax)) {
  const size_t after_break = head_.find_first_not_of('\r', head_.find_first_of("\r\n"));
  if (after_break != head_.npos && head_[after_break] != '\n') dialect_.line_end = '\r';
}

void TableReader::take(size_t bytes) {
  line_ += std::ranges::count(input_.text().substr(0, bytes), dialect_.line_end);
  input_.take(bytes);
}

Result<std::vector<std::string>> TableReader::find_header(std::span<const KnownColumn> known) {
  const std::string separators =
      head_.starts_with("sep=") ? std::string(head_.substr(4, 1)) + ",;\t|" : ",;\t|";
  // It counts the needed columns, and one more for an amount.
  const auto count_columns = [&](const std::vector<std::string>& headings) {
    size_t count = 0;
    bool has_amounts = false;
    for (const KnownColumn& column : known) {
      if (!column.is_needed && column.cells != Cells::amount) continue;
      if (find_column(headings, column, options_.columns).empty()) continue;
      count += column.is_needed;
      has_amounts |= column.cells == Cells::amount;
    }
    return count + has_amounts;
  };
  const size_t complete = std::ranges::count_if(known, &KnownColumn::is_needed) + 1;
  size_t best = 0;
  CsvRecord record;
  for (size_t line = 0, begin = 0; line < kTitleLinesMax && best < complete; ++line) {
    for (const char separator : separators) {
      const size_t bytes = read_record(head_.substr(begin), {separator, dialect_.line_end}, record);
      const bool is_own = head_.substr(begin).starts_with(kRejectsHeader);
      const size_t count = is_own ? complete : count_columns(simplify_headings(record.fields));
      if (count <= best) continue;
      best = count;
      header_ = record;
      header_begin_ = begin;
      header_end_ = begin + bytes;
      dialect_.separator = separator;
    }
    begin = head_.find(dialect_.line_end, begin) + 1;
    if (begin == 0) break;
  }
  if (!options_.header.empty() && !head_.starts_with(kRejectsHeader)) {
    if (auto assumed = assume_header(); !assumed) return assumed.error();
    return header_.fields;
  }
  const std::string foreign = best + 1 < complete || best == 0 ? explain_foreign_file(head_) : "";
  if (!foreign.empty()) return base::bad_argument("FILE: " + foreign);
  if (best > 0) return header_.fields;
  if (head_.find_first_not_of(" \r\n") == head_.npos)
    return base::bad_argument("header: the file is empty");
  return base::bad_argument("header: the first 50 lines have no header with a column such as " +
                            known[0].name + ". If it has other headings, pass --column " +
                            known[0].name + "=HEADING. If it has none, pass --header");
}

Result<void> TableReader::assume_header() {
  header_ = split_line(options_.header, ',');
  header_.has_line_end = true;
  header_begin_ = 0;
  header_end_ = 0;
  for (size_t i = 0; i < header_.fields.size(); ++i)
    if (is_empty_cell(header_.fields[i]))
      header_.fields[i] = std::format("column {}{}", i + 1, kNotRead);
  CsvRecord first;
  for (const char separator : std::string_view(";\t|,")) {
    dialect_.separator = separator;
    read_record(head_, dialect_, first);
    if (first.fields.size() == header_.fields.size()) return {};
  }
  return base::bad_argument("--header: it names " + std::to_string(header_.fields.size()) +
                            " columns, but line 1 has another number of fields");
}

bool TableReader::has_amount(const CsvRecord& record) const {
  for (size_t i = 0; i < std::min(columns_.size(), record.fields.size()); ++i)
    if (columns_[i].has(Cells::amount) &&
        FormatSurvey(false, "").has_format(trim_blanks(record.fields[i])))
      return true;
  return false;
}

// A spreadsheet that was sorted with its header has rows above it.
Result<void> TableReader::skip_titles() {
  if (header_.is_in_quotes || header_end_ == kTitleBytesMax)
    return base::bad_argument(
        "header: the header row has no end. The file is truncated, or a closing quote is missing");
  const bool has_amounts =
      std::ranges::any_of(columns_, [](const auto& one) { return one.has(Cells::amount); });
  CsvRecord record;
  for (std::string_view titles = head_.substr(0, header_begin_); !titles.empty();) {
    const size_t bytes = read_record(titles, dialect_, record);
    size_t needed = 0;
    size_t filled = 0;
    for (size_t i = 0; i < columns_.size(); ++i) {
      if (!columns_[i].known || !columns_[i].known->is_needed) continue;
      ++needed;
      filled += i < record.fields.size() && !is_empty_cell(record.fields[i]);
    }
    // A hold or a posting has one account less.
    const bool is_row = filled + (needed > 4) >= needed &&
                        (has_amounts ? has_amount(record) : needed > 1 && filled == named_width_);
    if (is_row)
      return refuse_line(line_, "this row is above the header. Move the header to the top");
    titles.remove_prefix(bytes);
    take(bytes);
  }
  take(header_end_ - header_begin_);
  return {};
}

// Concatenated files repeat their header.
bool TableReader::is_header_again(const CsvRecord& record) const {
  return record.fields.size() == header_.fields.size() &&
         record.fields[0].ends_with(header_.fields[0]) &&
         std::equal(header_.fields.begin() + 1, header_.fields.end(), record.fields.begin() + 1);
}

// Some programs end each row with a separator. But a stray one, as in 1,480.25, can also push an
// empty field out. That is impossible if the last field is needed, and shows if a ledger follows.
bool TableReader::may_have_more_fields() const {
  const auto is_needed = [](const TableColumn& one) { return one.known && one.known->is_needed; };
  const auto last = std::find_if(columns_.rbegin(), columns_.rend(), [&](const TableColumn& one) {
    return is_needed(one) || one.has(Cells::amount) || (one.known && one.known->name == "ledger");
  });
  return is_needed(columns_[named_width_ - 1]) ||
         (last != columns_.rend() && last->known->name == "ledger");
}

Result<void> TableReader::check_fields(const CsvRecord& record) {
  if (record.problem) return base::bad_argument(record.problem);
  for (const size_t place : record.stray_quotes)
    if (place < columns_.size() && columns_[place].known && !columns_[place].has(Cells::text))
      return base::bad_argument("an unquoted field contains a quotation mark");
  const size_t width = record.fields.size();
  // A value without a heading may be the rest of an amount, as in 1,480.25.
  bool has_stray_value = false;
  for (size_t i = named_width_; i < width; ++i)
    has_stray_value |=
        !is_empty_cell(record.fields[i]) && (i >= columns_.size() || !columns_[i].is_ignored);
  const bool is_sound = width > columns_.size() ? !has_stray_value && may_have_more_fields()
                        : has_stray_value       ? !columns_[named_width_ - 1].has(Cells::amount)
                                                : width >= named_width_ || has_amount(record);
  return is_sound ? Result<void>() : base::bad_argument(explain_width(record));
}

std::string TableReader::explain_width(const CsvRecord& record) const {
  return std::format("expected {} fields, got {}{}", named_width_, record.fields.size(),
                     record.has_line_end ? "" : ". The file may be truncated");
}

Result<void> TableReader::note_values(const CsvRecord& record) {
  for (size_t i = 0; i < std::min(columns_.size(), record.fields.size()); ++i) {
    TableColumn& column = columns_[i];
    Values& values = values_[i];
    const bool needs_option = column.known ? column.has(Cells::status) : !column.is_ignored;
    if (!needs_option && !values.formats) continue;
    const std::string_view cell = trim_blanks(record.fields[i]);
    if (cell.empty()) continue;
    if (needs_option && values.examples.size() < kExamplesMax &&
        !std::ranges::contains(values.examples, cell))
      values.examples.emplace_back(cell);
    if (auto added = values.formats ? values.formats->add(cell, record.line) : Result<void>();
        !added)
      return base::bad_argument("column " + base::quoted(column.heading) + ": " +
                                added.error().detail);
  }
  return {};
}

Result<void> TableReader::spool_rows() {
  uint64_t rows = 0;
  uint64_t empty_rows = 0;
  CsvRecord record;
  std::string item;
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
    item.clear();
    Packer{item}(line_);
    item += input_.text().substr(0, bytes);
    take(bytes);
    if (record.is_blank() || is_header_again(record)) {
      if (++empty_rows <= kEmptyRowsMax + rows) continue;
      return refuse_line(record.line,
                         "expected at most 2,000,000 more empty rows and repeated headers than "
                         "other rows. This run paid nothing");
    }
    show_progress("reading", ++rows, 0);
    if (auto whole = check_fields(record); !whole)
      return refuse_line(record.line, whole.error().detail);
    auto done = options_.only_lists ? Result<void>() : note_values(record);
    if (done) done = rows_.add(item);
    if (!done) return done;
  }
  return rows_.flush();
}

Result<void> TableReader::expect_understood() const {
  MoreOptions more;
  std::string unknown;
  std::string text;
  for (size_t i = 0; i < columns_.size(); ++i) {
    const std::vector<std::string>& examples = values_[i].examples;
    const std::string heading = base::quoted(columns_[i].heading);
    if (examples.empty()) continue;
    if (!columns_[i].known) {
      unknown += (unknown.empty() ? "" : ", ") + heading + " (" + base::quoted(examples[0]);
      for (const std::string& other : examples | std::views::take(4) | std::views::drop(1))
        unknown += ", " + base::quoted(other);
      unknown += ")";
      more.emplace_back("ignore-column", columns_[i].heading);
    } else if (options_.payable_statuses.empty()) {
      text = "the column " + heading + " has the statuses ";
      for (const std::string& status : examples) text += base::quoted(status) + ", ";
      text += "and only you know which to pay. Pass --pay-status for each, in place of STATUS. ";
      more.emplace_back("pay-status", "STATUS");
    }
  }
  if (more.empty()) return {};
  if (!unknown.empty())
    text += "These columns have values, but are neither read nor ignored: " + unknown +
            ". If one matters, read it with --column COLUMN=HEADING. Otherwise ignore them. ";
  return base::bad_argument("header: " + text + options_.propose(more));
}

Result<std::vector<TableColumn>> TableReader::survey(Result<std::vector<TableColumn>> mapped,
                                                     bool is_own) {
  if (!mapped && header_.has_line_end) return mapped;
  if (!mapped)
    return base::bad_argument(mapped.error().detail +
                              " (the file ends in this line and may be truncated)");
  columns_ = std::move(*mapped);
  values_.resize(columns_.size());
  // An export has decimal points, unless a spreadsheet has also changed its separator.
  const bool has_points = is_own && dialect_.separator == ',' && options_.decimal.empty() &&
                          !head_.starts_with(kRejectsHeader);
  for (size_t i = 0; i < columns_.size(); ++i) {
    TableColumn& column = columns_[i];
    if (!is_empty_cell(column.heading)) named_width_ = i + 1;
    if (is_empty_cell(column.heading)) column.heading = "column " + std::to_string(i + 1);
    column.is_ignored |=
        !column.known && std::ranges::contains(options_.ignored_columns, column.heading);
    if (column.has(Cells::date)) values_[i].formats.emplace(true, options_.dates);
    if (column.has(Cells::amount))
      values_[i].formats.emplace(false, has_points ? "point" : std::string_view(options_.decimal));
    column.format.is_in_minor_units = options_.units == "minor" && !is_own;
  }
  auto done = skip_titles();
  if (done) done = spool_rows();
  if (!done) return done.error();
  for (size_t i = 0; i < columns_.size(); ++i) {
    const auto format = values_[i].formats ? values_[i].formats->settle() : std::string_view();
    if (!format)
      return base::bad_argument("column " + base::quoted(columns_[i].heading) + ": " +
                                format.error().detail);
    columns_[i].format.name = *format;
  }
  done = expect_understood();
  return done ? Result(columns_) : done.error();
}

Result<void> TableReader::read_rows(const RecordSink& sink) {
  CsvRecord record;
  for (SpoolReader rows(rows_.file(), 0, rows_.bytes()); !rows.is_at_end();) {
    const auto item = rows.next();
    if (!item) return item.error();
    show_progress("reading", rows.offset(), rows_.bytes());
    Unpacker read{*item};
    read(record.line);
    read_record(read.rest, dialect_, record);
    if (!record.has_line_end && read.rest.ends_with('\r'))
      record.problem = "the file ends inside a line end, so it is truncated";
    const std::string shortness = record.fields.size() < named_width_ ? explain_width(record) : "";
    if (!shortness.empty()) record.problem = shortness.c_str();
    // A last field is complete if a separator follows it.
    record.has_line_end |= record.fields.size() > named_width_;
    record.fields.resize(columns_.size());
    if (auto taken = sink(record); !taken) return taken;
  }
  return {};
}

}  // namespace casbook::files
