#include "files/formats/headings.h"

#include <algorithm>

#include "base/error.h"
#include "base/quote.h"
#include "files/formats/currency_signs.h"

namespace casbook::files {

namespace {

std::optional<std::string> find_choice(std::span<const std::string> chosen,
                                       const KnownColumn& column) {
  const std::string prefix = column.name + "=";
  for (const std::string& choice : chosen)
    if (choice.starts_with(prefix)) return choice.substr(prefix.size());
  return {};
}

// A heading such as "#" has nothing to simplify, and an amount's may end in its currency.
std::string to_heading_key(std::string_view heading) {
  const auto [name, currency] = split_heading_currency(heading);
  const std::string key = simplify_heading(name);
  if (key.empty()) return std::string(trim_blanks(heading));
  return currency.empty() ? key : key + '\n' + simplify_heading(currency);
}

std::vector<size_t> find_keys(std::span<const std::string> headings,
                              std::span<const std::string> keys, bool may_name_currency = false) {
  std::vector<size_t> places;
  for (const std::string& key : keys)
    for (size_t i = 0; i < headings.size() && !key.empty(); ++i)
      if (headings[i] == key || (may_name_currency && headings[i].starts_with(key + '\n')))
        if (!std::ranges::contains(places, i)) places.push_back(i);
  return places;
}

Error refuse_header(const KnownColumn& column, const std::string& wanted,
                    std::span<const size_t> places, std::span<const TableColumn> columns) {
  std::string others;
  for (size_t i = 0; i < columns.size() && others.size() < 200; ++i) {
    const bool is_free = !columns[i].known && !columns[i].is_ignored;
    if (places.empty() ? is_free : std::ranges::contains(places, i))
      others += (others.empty() ? "" : ", ") + columns[i].heading.substr(0, base::kQuoteBytesMax);
  }
  std::string text = "header: column " + base::quoted(wanted);
  text += places.empty() ? " is missing" : " occurs twice";
  if (!others.empty()) text += ". Pass --column " + column.name + "=HEADING with one of: " + others;
  if (places.empty() && column.option)
    text += std::string(". If the file has no such column, pass ") + column.option;
  return base::bad_argument(text);
}

}  // namespace

std::string simplify_heading(std::string_view heading) {
  std::string simple(trim_blanks(heading));
  for (char& c : simple)
    if (c >= 'A' && c <= 'Z') c += 'a' - 'A';
  std::erase_if(simple, [](unsigned char c) {
    return c < 0x80 && (c < 'a' || c > 'z') && (c < '0' || c > '9') && c != '$' && c != '%';
  });
  return simple;
}

std::vector<std::string> simplify_headings(std::span<const std::string> headings) {
  std::vector<std::string> keys(headings.size());
  std::ranges::transform(headings, keys.begin(), to_heading_key);
  return keys;
}

std::vector<std::string> list_spellings(std::string_view list) {
  return simplify_headings(split_line(list, ',').fields);
}

std::vector<size_t> find_column(std::span<const std::string> headings, const KnownColumn& column,
                                std::span<const std::string> chosen) {
  const auto choice = find_choice(chosen, column);
  const bool is_amount = column.cells == Cells::amount && !choice;
  auto places = find_keys(headings, {{to_heading_key(choice.value_or(column.name))}}, is_amount);
  if (places.empty() && !choice) places = find_keys(headings, column.spellings, is_amount);
  if (column.cells == Cells::bank && places.size() > 1 &&
      headings[places[0]] != headings[places[1]])
    places.resize(1);
  return places;
}

Result<std::vector<TableColumn>> map_columns(std::span<const std::string> headings,
                                             std::span<const KnownColumn> known,
                                             std::span<const std::string> chosen,
                                             std::span<const std::string> ignored) {
  for (const std::string& choice : chosen) {
    const std::string name = choice.substr(0, choice.find('='));
    const auto column = std::ranges::find(known, name, &KnownColumn::name);
    if (column == known.end() || name + "=" + find_choice(chosen, *column).value_or("") != choice)
      return base::bad_argument(
          "--column: expected COLUMN=HEADING with a COLUMN from --help, at most once for each, "
          "got " +
          base::quoted(choice));
  }
  std::vector<TableColumn> columns(headings.size());
  std::vector<std::string> free = simplify_headings(headings);  // A heading is emptied when taken.
  const auto ignore = [&](size_t place) {
    columns[place].is_ignored = true;
    free[place].clear();
  };
  for (size_t i = 0; i < headings.size(); ++i) {
    columns[i].heading = headings[i];
    if (headings[i].ends_with(kNotRead)) ignore(i);
  }
  for (const size_t place : find_keys(free, simplify_headings(ignored))) ignore(place);
  // The headings that the user has chosen are taken first.
  for (const bool is_chosen : {true, false})
    for (const KnownColumn& column : known) {
      const auto choice = find_choice(chosen, column);
      if (!choice.value_or("").empty() != is_chosen) continue;
      if (choice == "" && !column.is_needed) {
        for (const size_t place : find_column(free, column, {})) ignore(place);
        for (const size_t place : find_keys(free, column.spellings)) ignore(place);
        continue;
      }
      const auto places = find_column(free, column, chosen);
      if (places.empty() && !is_chosen && !column.is_needed) continue;
      if (places.size() != 1)
        return refuse_header(column, is_chosen ? *choice : column.name, places, columns);
      columns[places[0]].known = &column;
      columns[places[0]].format.currency = split_heading_currency(headings[places[0]]).currency;
      free[places[0]].clear();
    }
  return columns;
}

}  // namespace casbook::files
