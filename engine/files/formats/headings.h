// Maps the headings of a table to the columns that a command knows.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "files/formats/regional_formats.h"

namespace casbook::files {

// Ends the heading of an ignored column in a rejects file.
constexpr std::string_view kNotRead = " (not read)";

// Returns a heading in lower case without punctuation, so "Payment ID" equals "payment_id".
std::string simplify_heading(std::string_view heading);
// Simplifies each heading of a list such as "id, payment id".
std::vector<std::string> list_spellings(std::string_view list);

// Of a column of banks, the first spelling that a table has is read. Any other kind must be unique.
enum class Cells : uint8_t { name, bank, text, amount, date, status };

struct KnownColumn {
  std::string name;
  std::vector<std::string> spellings{};  // They count unless a heading is the name itself.
  Cells cells = Cells::name;
  bool is_needed = false;
  const char* option = nullptr;  // that stands in for the column
};

struct TableColumn {
  std::string heading;
  const KnownColumn* known = nullptr;
  bool is_ignored = false;
  CellFormat format{};

  bool has(Cells cells) const { return known && known->cells == cells; }
};

// Returns the places of the headings that would be read as the column. `chosen` has the values of
// --column, and the headings are simplified.
std::vector<size_t> find_column(std::span<const std::string> headings, const KnownColumn& column,
                                std::span<const std::string> chosen);
// Simplifies them for find_column().
std::vector<std::string> simplify_headings(std::span<const std::string> headings);

// The result points into `known`. Errors: bad_argument for a missing or ambiguous column.
Result<std::vector<TableColumn>> map_columns(std::span<const std::string> headings,
                                             std::span<const KnownColumn> known,
                                             std::span<const std::string> chosen,
                                             std::span<const std::string> ignored);

}  // namespace casbook::files
