#include "files/formats/csv.h"

#include <algorithm>

namespace casbook::files {

namespace {

std::string_view take_bare(std::string_view& rest, CsvDialect dialect) {
  size_t end = 0;
  while (end < rest.size() && rest[end] != dialect.separator && rest[end] != dialect.line_end)
    ++end;
  std::string_view field = rest.substr(0, end);
  rest.remove_prefix(end);
  while (rest.starts_with('\n') && field.ends_with('\r')) field.remove_suffix(1);
  return field;
}

// `rest` begins after the opening quote.
void take_quoted(std::string_view& rest, std::string& field, CsvRecord& record) {
  for (field.clear();; field += '"', rest.remove_prefix(1)) {
    const size_t quote = rest.find('"');
    field += rest.substr(0, quote);
    record.is_in_quotes = quote == rest.npos;
    if (record.is_in_quotes) record.problem = "a quoted field has no closing quote";
    rest.remove_prefix(record.is_in_quotes ? rest.size() : quote + 1);
    if (!rest.starts_with('"')) return;
  }
}

}  // namespace

bool CsvRecord::is_blank() const {
  constexpr std::string_view kEndOfDosFile = "\x1a";
  return std::ranges::all_of(fields, [&](const std::string& field) {
    return trim_blanks(field).empty() || field == kEndOfDosFile;
  });
}

size_t read_record(std::string_view text, CsvDialect dialect, CsvRecord& record) {
  record.problem = nullptr, record.is_in_quotes = false;
  record.stray_quotes.clear();
  std::string_view rest = text;
  for (size_t count = 1;; ++count, rest.remove_prefix(1)) {
    if (record.fields.size() < count) record.fields.emplace_back();
    std::string& field = record.fields[count - 1];
    size_t first = rest.find_first_not_of(' ');
    if (rest.starts_with("=\"")) first = 1;  // how exports keep a spreadsheet from seeing a number
    record.is_last_field_quoted = first != rest.npos && rest[first] == '"';
    if (record.is_last_field_quoted) {
      const char* const begin = rest.data();
      rest.remove_prefix(first + 1);
      take_quoted(rest, field, record);
      if (const std::string_view behind = take_bare(rest, dialect); !trim_blanks(behind).empty()) {
        record.problem = "a field has text after its closing quote";
        field.assign(begin, behind.data() + behind.size());  // a part would look right
      }
    } else {
      field = take_bare(rest, dialect);
      if (field.find('"') != field.npos) record.stray_quotes.push_back(count - 1);
    }
    if (rest.starts_with(dialect.separator)) continue;
    record.fields.resize(count);
    record.has_line_end = !rest.empty();
    return text.size() - rest.size() + record.has_line_end;
  }
}

CsvRecord split_line(std::string_view line, char separator) {
  CsvRecord record;
  if (read_record(line, {separator}, record) < line.size())
    record.problem = "expected a single line";
  return record;
}

std::string_view trim_blanks(std::string_view text) {
  constexpr std::string_view kNoBreakSpace = "\xc2\xa0";
  while (text.starts_with(' ') || text.starts_with('\t') || text.starts_with(kNoBreakSpace))
    text.remove_prefix(text.starts_with(kNoBreakSpace) ? 2 : 1);
  while (text.ends_with(' ') || text.ends_with('\t') || text.ends_with(kNoBreakSpace))
    text.remove_suffix(text.ends_with(kNoBreakSpace) ? 2 : 1);
  return text;
}

}  // namespace casbook::files
