#include "files/formats/table_reader.h"

#include <algorithm>

#include "base/error.h"
#include "base/visible_text.h"

namespace casbook::files {

namespace {

constexpr size_t kTitleLinesMax = 50;
constexpr size_t kTitleBytesMax = 32 << 10;  // with the header
constexpr size_t kRowBytesMax = 1 << 20;
constexpr uint64_t kEmptyRowsMax = 2'000'000;  // a spreadsheet may write all of its 1,048,576 rows

}  // namespace

Error refuse_line(uint64_t line, const std::string& why) {
  return base::bad_argument("line " + std::to_string(line) + ": " + why);
}

TableReader::TableReader(InputFile& input, const FileOptions& options, FileForm& form)
    : input_(input), form_(form), head_(input.text().substr(0, kTitleBytesMax)) {
  if (!options.encoding.empty()) form.code_page.emplace(options.encoding);
  if (!options.decimal.empty()) form.decimal_mark = options.decimal == "comma" ? ',' : '.';
  const size_t after_break = head_.find_first_not_of('\r', head_.find_first_of("\r\n"));
  if (after_break != head_.npos && head_[after_break] != '\n') dialect_.line_end = '\r';
}

void TableReader::take(size_t bytes) {
  line_ += std::ranges::count(input_.text().substr(0, bytes), dialect_.line_end);
  input_.take(bytes);
}

// Concatenated files repeat their header.
bool TableReader::is_header_again(const CsvRecord& record) const {
  return record.fields.size() == header_.fields.size() &&
         record.fields[0].ends_with(header_.fields[0]) &&
         std::equal(header_.fields.begin() + 1, header_.fields.end(), record.fields.begin() + 1);
}

void TableReader::decode(CsvRecord& record) {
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

size_t TableReader::find_header(const HeadingCount& count_needed, size_t needed) {
  const std::string separators =
      head_.starts_with("sep=") ? std::string(head_.substr(4, 1)) + ",;\t|" : ",;\t|";
  size_t best = 0;
  CsvRecord record;
  for (size_t line = 0, begin = 0; line < kTitleLinesMax && best < needed; ++line) {
    for (const char separator : separators) {
      const size_t bytes = read_record(head_.substr(begin), {separator, dialect_.line_end}, record);
      decode(record);
      const size_t columns = count_needed(record.fields);
      if (columns <= best) continue;
      best = columns;
      header_ = record;
      header_begin_ = begin;
      header_end_ = begin + bytes;
      dialect_.separator = separator;
    }
    begin = head_.find(dialect_.line_end, begin) + 1;
    if (begin == 0) break;
  }
  return best;
}

Result<void> TableReader::assume_header(const std::string& list) {
  header_ = split_line(list, ',');
  header_.has_line_end = true;
  header_begin_ = 0;
  header_end_ = 0;
  for (size_t i = 0; i < header_.fields.size(); ++i)
    if (trim_blanks(header_.fields[i]).empty())
      header_.fields[i] = "column " + std::to_string(i + 1);
  CsvRecord first;
  for (const char separator : std::string_view(";\t|,")) {
    dialect_.separator = separator;
    read_record(head_, dialect_, first);
    if (first.fields.size() == header_.fields.size()) return {};
  }
  return base::bad_argument("--header: it names " + std::to_string(header_.fields.size()) +
                            " columns, but line 1 has another number of fields");
}

Result<void> TableReader::read_titles(const RecordSink& sink) {
  if (header_.is_in_quotes || header_end_ == kTitleBytesMax)
    return base::bad_argument(
        "header: the header row has no end. The file is truncated, or a closing quote is missing");
  form_.separator = dialect_.separator;
  CsvRecord record;
  for (std::string_view titles = head_.substr(0, header_begin_); !titles.empty();) {
    const size_t bytes = read_record(titles, dialect_, record);
    record.line = line_;
    if (auto taken = sink(record); !taken) return taken;
    titles.remove_prefix(bytes);
    take(bytes);
  }
  take(header_end_ - header_begin_);
  return {};
}

Result<void> TableReader::read_rows(const RecordSink& sink) {
  uint64_t rows = 0;
  uint64_t empty_rows = 0;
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
      if (++empty_rows <= kEmptyRowsMax + rows) continue;
      return refuse_line(record.line,
                         "expected at most 2,000,000 more empty rows and repeated headers than "
                         "other rows. This run paid nothing");
    }
    ++rows;
    if (auto taken = sink(record); !taken) return taken;
  }
  return {};
}

}  // namespace casbook::files
