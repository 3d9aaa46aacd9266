// Maps the columns of a file to the fields of an order.
#pragma once

#include "files/formats/order.h"

namespace casbook::files {

using OrderPart = std::string_view OrderText::*;

// The first columns of a rejects file.
constexpr std::string_view kRejectColumns[] = {"line", "payment_id", "reason", "detail", "final"};

// Ends the heading of a column that the caller chose not to read.
constexpr std::string_view kNotRead = " (not read)";
// The column in which a pain.001 and its rejects have the user data: pain.h.
constexpr std::string_view kTransferKeyColumn = "transfer_key";
// The column by which a row of such a rejects file names its order, even after it is edited.
constexpr std::string_view kOrderKeyColumn = "order_key";
// The column in which the rows of --batch and their rejects have its name: files/plan/batch_ids.h.
constexpr std::string_view kBatchColumn = "batch_of_generated_id";

// These convert between a part and the standard name of its column, which is "" for null.
std::string name_of_part(OrderPart part);
OrderPart find_part(std::string_view name);

struct FileColumn {
  std::string name;          // under which it is read the same way without --column
  OrderPart part = nullptr;  // null: not read

  template <class Self>
  static void members(auto& io, Self& of) {
    std::string standard = name_of_part(of.part);
    io(of.name, standard);
    if constexpr (!std::is_const_v<Self>) of.part = find_part(standard);
  }
};

struct FileHeader {
  std::vector<FileColumn> columns;
  std::optional<size_t> date_beside_time;  // read where the time is one of day
  // Columns that may say that a row is not to be paid now, though their headings leave it open.
  std::vector<size_t> possible_due_dates, possible_statuses;
  size_t supplied = 0;  // the first columns come from options: supplied_columns.h
  bool is_of_rejects = false;
  bool is_export = false;   // or the rejects of one
  bool is_escaped = false;  // casbook wrote it: support/csv_cell.h

  // Returns the index of the part's column, or the number of columns if it has none.
  size_t find(OrderPart part) const;
  bool has(OrderPart part) const { return find(part) < columns.size(); }
  bool has_transfer_keys() const {
    return has(&OrderText::user_data) &&
           columns[find(&OrderText::user_data)].name == kTransferKeyColumn;
  }
  // Returns whether rows may belong together or refer to each other, and so must keep their order.
  bool has_steps() const {
    return has(&OrderText::link_id) || has(&OrderText::postings) || has(&OrderText::payment_kind) ||
           has(&OrderText::payment_options);
  }
  // Returns the number of columns without those at the end that have no name.
  size_t count_named() const;
  OrderText text_of(std::span<const std::string> fields) const;
  // Returns the field under this heading, whether or not it is read, or "".
  std::string_view find_cell(std::string_view heading, std::span<const std::string> fields) const;

  static void members(auto& io, auto& of) { io(of.columns, of.is_of_rejects, of.is_escaped); }
};

// `chosen` has the values of --column. Errors: bad_argument for a missing or ambiguous column.
Result<FileHeader> parse_header(std::span<const std::string> headings,
                                std::span<const std::string> chosen);
// Counts the needed columns that these headings name.
size_t count_needed_columns(std::span<const std::string> headings,
                            std::span<const std::string> chosen);
// Returns the heading that would be read as `column`, which is a standard name such as "ledger".
std::optional<std::string> find_heading(std::span<const std::string> headings,
                                        std::span<const std::string> chosen,
                                        std::string_view column);
bool begins_as_rejects(std::span<const std::string> headings);
constexpr size_t kNeededColumns = 5;
// Returns help text that lists each column with its aliases.
std::string describe_columns();

}  // namespace casbook::files
