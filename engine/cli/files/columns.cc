#include "cli/files/columns.h"

#include <algorithm>

#include "base/error.h"
#include "base/quote.h"
#include "cli/files/csv.h"

namespace casbook::cli {

namespace {

struct KnownColumn {
  const char* name;
  OrderPart part;
  const char* other_names = "";
};

// The needed ones first.
constexpr KnownColumn kKnownColumns[] = {
    {"payment_id", &OrderText::payment_id,
     "id, payment, transaction id, transfer id, idempotency key"},
    {"debit_account", &OrderText::debit_account,
     "debit, from, from account, payer, debtor, debtor account, source account"},
    {"credit_account", &OrderText::credit_account,
     "credit, to, to account, payee, creditor, creditor account, beneficiary"},
    {"amount", &OrderText::amount, "sum, value, payment amount"},
    {"ledger", &OrderText::ledger, "currency, currency code, ccy"},
    {"code", &OrderText::code},
    {"time", &OrderText::time, "date, timestamp"},
    {"reference", &OrderText::reference, "remittance, remittance information"},
    {"execution_date", &OrderText::execution_date},
    {"payment_kind", &OrderText::payment_kind},
    {"related_id", &OrderText::related_id},
    {"hold_ttl", &OrderText::hold_ttl},
    {"link_id", &OrderText::link_id},
    {"postings", &OrderText::postings},
    {"user_data", &OrderText::user_data}};

// "Payment ID" is "payment_id".
std::string simplify_heading(std::string_view heading) {
  std::string simple;
  for (const unsigned char c : trim_blanks(heading))
    if (c >= 0x80 || std::isalnum(c)) simple += static_cast<char>(std::tolower(c));
  return simple;
}

std::vector<size_t> find_headings(std::span<const std::string> headings,
                                  const std::vector<std::string>& names) {
  std::vector<size_t> places;
  for (const std::string& name : names) {
    const std::string wanted = simplify_heading(name);
    for (size_t i = 0; i < headings.size() && !name.empty(); ++i)
      if (wanted.empty() ? headings[i] == name : simplify_heading(headings[i]) == wanted)
        places.push_back(i);
  }
  return places;
}

// A column's own name goes before its others.
std::vector<size_t> find_column(std::span<const std::string> headings, const KnownColumn& column) {
  auto places = find_headings(headings, {column.name});
  if (!places.empty()) return places;
  return find_headings(headings, split_line(column.other_names, ',').fields);
}

std::optional<std::string> find_choice(std::span<const std::string> chosen,
                                       const KnownColumn& column) {
  const std::string prefix = std::string(column.name) + "=";
  for (const std::string& choice : chosen)
    if (choice.starts_with(prefix)) return choice.substr(prefix.size());
  return {};
}

bool begins_as_rejects(std::span<const std::string> headings) {
  return headings.size() >= std::size(kRejectColumns) &&
         std::ranges::equal(headings.first(std::size(kRejectColumns)), kRejectColumns);
}

class HeaderParser {
 public:
  explicit HeaderParser(std::span<const std::string> headings)
      : free_(headings.begin(), headings.end()) {
    for (const std::string& heading : headings) header_.columns.push_back({heading});
    header_.is_of_rejects = begins_as_rejects(headings);
    header_.is_escaped =
        header_.is_of_rejects || find_headings(headings, {"payment_kind", "booked_at"}).size() == 2;
  }

  Result<FileHeader> parse(std::span<const std::string> chosen) {
    if (header_.is_of_rejects && free_.size() == std::size(kRejectColumns)) return header_;
    if (header_.is_of_rejects) chosen = {};  // it has them under their own names
    size_t understood = 0;
    for (const KnownColumn& column : kKnownColumns) {
      const auto choice = find_choice(chosen, column);
      understood += choice.has_value();
      if (!choice || (choice->empty() && !is_needed(column))) continue;
      const auto places = find_headings(free_, {*choice});
      if (auto taken = take(column, places, *choice); !taken) return taken.error();
      header_.columns[places[0]].name = column.name;
    }
    if (understood < chosen.size())
      return base::bad_argument(
          "--column: expected COLUMN=HEADING, like payment_id=Reference, once "
          "for a column that casbook apply --help lists");
    for (const KnownColumn& column : kKnownColumns) {
      const auto places = find_column(free_, column);
      if (find_choice(chosen, column))
        mark_unread(column);
      else if (auto taken = places.empty() && !is_needed(column)
                                ? Result<void>()
                                : take(column, places, column.name);
               !taken)
        return taken.error();
    }
    if (const auto dates = find_headings(free_, {"date"}); dates.size() == 1)
      header_.date_beside_time = dates[0];
    return header_;
  }

 private:
  static bool is_needed(const KnownColumn& column) {
    return &column < kKnownColumns + kNeededColumns;
  }

  void mark_unread(const KnownColumn& column) {
    for (size_t i = 0; i < free_.size(); ++i)
      if (!find_column({&free_[i], 1}, column).empty()) header_.columns[i].name += " (not read)";
  }

  Result<void> take(const KnownColumn& column, const std::vector<size_t>& places,
                    const std::string& name) {
    if (places.size() == 1) {
      header_.columns[places[0]].part = column.part;
      free_[places[0]].clear();
      return {};
    }
    std::string others;
    for (size_t i = 0; i < free_.size() && others.size() < 200; ++i)
      if (places.empty() ? !free_[i].empty() : std::ranges::count(places, i) != 0)
        others += (others.empty() ? "" : ", ") + free_[i].substr(0, base::kQuoteBytesMax);
    return base::bad_argument("header: column " + base::quoted(name) +
                              (places.empty() ? " is missing" : " occurs twice") +
                              (others.empty() ? ""
                                              : "; --column " + std::string(column.name) +
                                                    "=HEADING takes one of: " + others));
  }

  std::vector<std::string> free_;  // the headings; emptied when taken
  FileHeader header_;
};

}  // namespace

size_t FileHeader::find(OrderPart part) const {
  return static_cast<size_t>(std::ranges::find(columns, part, &FileColumn::part) - columns.begin());
}

size_t FileHeader::count_named() const {
  size_t count = columns.size();
  while (count > 0 && trim_blanks(columns[count - 1].name).empty()) --count;
  return count;
}

OrderText FileHeader::text_of(std::span<const std::string> fields) const {
  OrderText text;
  for (size_t i = 0; i < std::min(fields.size(), columns.size()); ++i) {
    const OrderPart part = columns[i].part;
    // Release 0.1 stored ids with their blanks, and the book looks for those.
    const bool is_exact = part == &OrderText::payment_id || part == &OrderText::debit_account ||
                          part == &OrderText::credit_account ||
                          (part == &OrderText::reference && is_escaped);
    if (part) text.*part = is_exact ? fields[i] : trim_blanks(fields[i]);
  }
  return text;
}

Result<FileHeader> parse_header(std::span<const std::string> headings,
                                std::span<const std::string> chosen) {
  return HeaderParser(headings).parse(chosen);
}

size_t count_needed_columns(std::span<const std::string> headings,
                            std::span<const std::string> chosen) {
  if (begins_as_rejects(headings)) return kNeededColumns;
  return std::count_if(
      kKnownColumns, kKnownColumns + kNeededColumns, [&](const KnownColumn& column) {
        const auto choice = find_choice(chosen, column);
        return !(choice ? find_headings(headings, {*choice}) : find_column(headings, column))
                    .empty();
      });
}

std::string describe_columns() {
  std::string lines;
  for (const KnownColumn& column : kKnownColumns) {
    std::string name = column.name;
    name.resize(16, ' ');
    if (*column.other_names) lines += "  " + name + "or: " + column.other_names + "\n";
  }
  return lines;
}

}  // namespace casbook::cli
