// Which column of a file is which part of an order.
#pragma once

#include "cli/order.h"

namespace casbook::cli {

using OrderPart = std::string_view OrderText::*;

// What a rejects file begins with.
constexpr std::string_view kRejectColumns[] = {"line", "payment_id", "reason", "detail", "final"};

struct FileColumn {
  std::string name;          // under which it is read the same way without --column
  OrderPart part = nullptr;  // null: not read
};

struct FileHeader {
  std::vector<FileColumn> columns;
  std::optional<size_t> date_beside_time;  // read where the time is one of day
  bool is_of_rejects = false;
  bool is_escaped = false;  // casbook wrote it: cli/csv_cell.h

  // Returns the number of columns if there is no such.
  size_t find(OrderPart part) const;
  bool has(OrderPart part) const { return find(part) < columns.size(); }
  // Returns the number of columns without those at the end that have no name.
  size_t count_named() const;
  OrderText text_of(std::span<const std::string> fields) const;
};

// `chosen`: each COLUMN=HEADING of --column. bad_argument: a column is missing, or two may be it.
Result<FileHeader> parse_header(std::span<const std::string> headings,
                                std::span<const std::string> chosen);
// Counts the needed columns that these headings name.
size_t count_needed_columns(std::span<const std::string> headings,
                            std::span<const std::string> chosen);
constexpr size_t kNeededColumns = 5;
// Returns the lines of the help: each column, and its other names.
std::string describe_columns();

}  // namespace casbook::cli
