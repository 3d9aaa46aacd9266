#include "files/matching/order_cells.h"

#include <algorithm>

#include "base/quote.h"
#include "files/formats/headings.h"
#include "files/formats/regional_formats.h"
#include "files/plan/due_rows.h"
#include "support/time_text.h"

namespace casbook::files {

namespace {

std::string_view strip_mark(std::string_view heading) {
  return heading.substr(0, heading.find(kNotRead));
}

bool is_beside_payment(const FileColumn& column) {
  if (column.part)
    return column.part == &OrderText::debit_bank || column.part == &OrderText::credit_bank ||
           column.part == &OrderText::execution_date;
  const std::string_view name = strip_mark(column.name);
  return name != kBatchColumn && name != kTransferKeyColumn && name != kOrderKeyColumn;
}

// A spreadsheet rewrites dates and whole numbers.
std::string normalise_cell(std::string_view cell) {
  const auto time = cell.size() >= std::size("1.1.200") ? to_iso_time(cell, "") : std::string();
  if (time && parse_time(*time)) return *time;
  const size_t end = std::min(cell.find_first_not_of("0123456789"), cell.size());
  const std::string_view rest = cell.substr(end);
  if (end == 0 || !(rest.empty() || rest == ".0" || rest == ".00")) return std::string(cell);
  const size_t begin = std::min(cell.find_first_not_of('0'), end - 1);
  return std::string(cell.substr(begin, end - begin));
}

}  // namespace

OrderCells::OrderCells(const FileHeader& header) : header_(header) {
  for (size_t i = header.is_of_rejects ? std::size(kRejectColumns) : 0; i < header.columns.size();
       ++i) {
    const FileColumn& column = header.columns[i];
    if (!is_beside_payment(column)) continue;
    std::string heading =
        simplify_heading(column.part ? name_of_part(column.part) : strip_mark(column.name));
    while (!places_.try_emplace(heading, i).second) heading += '+';
  }
  for (const auto& [heading, place] : places_) headings_.push_back(heading);
}

std::vector<std::string> OrderCells::list_shared_headings(const OrderCells& other) const {
  std::vector<std::string> shared;
  std::ranges::set_intersection(headings_, other.headings_, std::back_inserter(shared));
  // The due days stand for the execution date, whose form may differ.
  std::erase_if(shared, [](const std::string& heading) {
    return heading == "executiondate" || is_row_number_heading(heading) ||
           find_heading({&heading, 1}, {}, "payment_id").has_value();
  });
  return shared;
}

std::string_view OrderCells::find(const PlannedRow& row, const std::string& heading) const {
  const auto place = places_.find(heading);
  if (place == places_.end() || place->second >= row.fields.size()) return {};
  const std::string_view cell = trim_blanks(row.fields[place->second]);
  return is_state_heading(heading) && is_known_status(cell) ? "" : cell;
}

uint64_t OrderCells::hash(const Step& step, std::span<const std::string> headings) const {
  uint64_t sum = 0;
  for (const PlannedRow& row : step.rows) sum += hash_row(row, headings);
  return sum;
}

uint64_t OrderCells::hash_row(const PlannedRow& row, std::span<const std::string> headings) const {
  const OrderText text = header_.text_of(row.fields);
  const std::string code = normalise_cell(text.code);
  uint64_t hash = hash_texts(
      {text.debit_account, text.credit_account, row.shortest_amount(), text.reference,
       code == "0" ? "" : code, row.time, text.payment_kind == "payment" ? "" : text.payment_kind,
       text.related_id, header_.has_transfer_keys() ? "" : text.user_data},
      row.ledger);
  for (const std::string& day : row.due_days) hash = hash_texts({day}, hash);
  for (const std::string& heading : headings)
    if (const std::string_view cell = find(row, heading); !cell.empty())
      hash = hash_texts({heading, normalise_cell(cell)}, hash);
  return hash;
}

std::string OrderCells::describe_differences(const Step& step, const OrderCells& others,
                                             const Step& other) const {
  std::string text;
  for (size_t i = 0; text.empty() && i < std::min(step.rows.size(), other.rows.size()); ++i)
    text = describe_row(step.rows[i], others, other.rows[i]);
  return text;
}

std::string OrderCells::describe_row(const PlannedRow& row, const OrderCells& others,
                                     const PlannedRow& other) const {
  std::string text;
  const auto add = [&text](std::string_view heading, std::string_view theirs,
                           std::string_view ours) {
    text.append(text.empty() ? "" : ", and ").append(strip_mark(heading));
    text += " is " + base::quoted(theirs) + " instead of " + base::quoted(ours);
  };
  const OrderText own = header_.text_of(row.fields);
  const OrderText paid = others.header_.text_of(other.fields);
  for (const OrderPart part : {&OrderText::debit_account, &OrderText::credit_account})
    if (key_of(own.*part) != key_of(paid.*part)) add(name_of_part(part), paid.*part, own.*part);
  if (row.shortest_amount() != other.shortest_amount()) add("amount", other.amount, row.amount);
  // A column that only one file has may have been renamed, or be read with another option.
  const auto has_value = [](const PlannedRow& in, std::string_view value) {
    return std::ranges::count(in.fields, value, trim_blanks) > 0 || value.empty();
  };
  for (const auto& [heading, place] : places_) {
    const std::string_view ours = find(row, heading);
    const std::string_view theirs = others.find(other, heading);
    if (others.places_.contains(heading) ? normalise_cell(ours) != normalise_cell(theirs)
                                         : !has_value(other, ours))
      add(header_.columns[place].name, theirs, ours);
  }
  for (const auto& [heading, place] : others.places_)
    if (!places_.contains(heading) && !has_value(row, others.find(other, heading)))
      add(others.header_.columns[place].name, others.find(other, heading), "");
  return text;
}

}  // namespace casbook::files
