// Maps the columns of a file to the fields of an order.
#pragma once

#include "files/formats/file_options.h"
#include "files/formats/headings.h"

namespace casbook::files {

using OrderPart = std::string_view OrderText::*;

// The first columns of a rejects file.
constexpr std::string_view kRejectColumns[] = {"line", "payment_id", "reason", "detail", "final"};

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
  CellFormat format{};

  template <class Self>
  static void members(auto& io, Self& of) {
    std::string standard = name_of_part(of.part);
    io(of.name, standard);
    if constexpr (!std::is_const_v<Self>) of.part = find_part(standard);
  }
};

struct FileHeader {
  std::vector<FileColumn> columns;
  size_t supplied = 0;  // The first columns come from options.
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
  // The book records only what is read, and what casbook needs to recognise an order.
  bool is_recorded(size_t place) const;
  OrderText text_of(std::span<const std::string> fields) const;
  // Returns the field under this heading, whether or not it is read, or "".
  std::string_view find_cell(std::string_view heading, std::span<const std::string> fields) const;

  static void members(auto& io, auto& of) { io(of.columns, of.is_of_rejects, of.is_escaped); }
};

// Returns the columns that a payment file with these headings and options may have.
std::vector<KnownColumn> list_payment_columns(std::span<const std::string> headings,
                                              const FileOptions& options);
FileHeader make_header(std::span<const TableColumn> columns);
// Maps headings that casbook itself has made. Errors: bad_argument for a value of --column.
Result<FileHeader> parse_header(std::span<const std::string> headings,
                                std::span<const std::string> chosen);
bool begins_as_rejects(std::span<const std::string> headings);
bool begins_as_export(std::span<const std::string> headings);
// Returns whether the heading is a usual one for the day on which a row is to be paid.
bool is_due_heading(std::string_view heading);
// Returns help text that lists each column with its aliases.
std::string describe_columns();

}  // namespace casbook::files
