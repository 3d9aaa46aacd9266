#include "files/formats/columns.h"

#include <algorithm>

#include "base/assert.h"
#include "base/error.h"
#include "base/quote.h"
#include "files/formats/csv.h"
#include "files/formats/headings.h"

namespace casbook::files {

namespace {

struct KnownColumn {
  const char* name;
  OrderPart part;
  const char* other_names = "";
  const char* option = nullptr;  // that stands in for the column
};

// The required columns come first.
constexpr KnownColumn kOwnColumns[] = {
    {"payment_id", &OrderText::payment_id,
     "id, payment, transaction id, transfer id, idempotency key", "--batch NAME"},
    {"debit_account", &OrderText::debit_account,
     "debit, from, from account, payer, debtor, debtor account, source account", "--debit ACCOUNT"},
    {"credit_account", &OrderText::credit_account,
     "credit, to, to account, payee, creditor, creditor account, beneficiary"},
    {"amount", &OrderText::amount, "sum, value, payment amount"},
    {"ledger", &OrderText::ledger, "currency, currency code, ccy", "--ledger NAME"},
    {"execution_date", &OrderText::execution_date},
    {"payment_kind", &OrderText::payment_kind},
    {"payment_options", &OrderText::payment_options},
    {"asked_amount", &OrderText::asked_amount},
    {"link_id", &OrderText::link_id},
    {"postings", &OrderText::postings},
    {"debit_bank", &OrderText::debit_bank},
    {"credit_bank", &OrderText::credit_bank},
    {"status", &OrderText::status, "payment status, transaction status, transfer status"}};

const std::vector<KnownColumn> kKnownColumns = [] {
  std::vector<KnownColumn> all(kOwnColumns, kOwnColumns + kNeededColumns);
  for (const service::RequestField& field : service::request_fields())
    if (field.cell && field.column) all.push_back({field.column, field.cell, field.other_headings});
  all.insert(all.end(), kOwnColumns + kNeededColumns, std::end(kOwnColumns));
  return all;
}();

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

// Prefers a column's own name to its aliases.
std::vector<size_t> find_column(std::span<const std::string> headings, const KnownColumn& column) {
  auto places = find_headings(headings, {column.name});
  if (!places.empty()) return places;
  if (column.part == &OrderText::debit_bank || column.part == &OrderText::credit_bank) {
    const Side side = column.part == &OrderText::debit_bank ? Side::debit : Side::credit;
    places = find_bank_headings(headings, side);
    places.resize(std::min<size_t>(places.size(), 1));  // a sort code and a BIC name the same bank
    return places;
  }
  return find_headings(headings, split_line(column.other_names, ',').fields);
}

std::optional<std::string> find_choice(std::span<const std::string> chosen,
                                       const KnownColumn& column) {
  const std::string prefix = std::string(column.name) + "=";
  for (const std::string& choice : chosen)
    if (choice.starts_with(prefix)) return choice.substr(prefix.size());
  return {};
}

class HeaderParser {
 public:
  explicit HeaderParser(std::span<const std::string> headings)
      : free_(headings.begin(), headings.end()) {
    for (const std::string& heading : headings) header_.columns.push_back({heading});
    header_.is_of_rejects = begins_as_rejects(headings);
    header_.is_export = find_headings(headings, {"payment_kind", "booked_at"}).size() == 2;
    header_.is_escaped = header_.is_of_rejects || header_.is_export;
  }

  Result<FileHeader> parse(std::vector<std::string> chosen) {
    if (header_.is_of_rejects && free_.size() == std::size(kRejectColumns)) return header_;
    if (header_.is_of_rejects)
      std::erase_if(chosen, [this](const std::string& choice) { return is_settled(choice); });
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
          "--column: expected COLUMN=HEADING, such as payment_id=Reference, at most once for each "
          "COLUMN. See casbook apply --help for the columns");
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
    for (const Side side : {Side::credit, Side::debit})
      if (auto single = expect_one_account_column(side); !single) return single.error();
    note_possible_columns(chosen);
    return header_;
  }

 private:
  static bool is_needed(const KnownColumn& column) {
    return &column < &kKnownColumns[kNeededColumns];
  }

  // A rejects file has the columns that were chosen for its original under their own names.
  bool is_settled(const std::string& choice) const {
    const size_t sign = choice.find('=');
    if (sign == choice.npos) return true;
    const std::string heading = choice.substr(sign + 1);
    return !heading.empty() && (!find_headings(free_, {choice.substr(0, sign)}).empty() ||
                                find_headings(free_, {heading}).empty());
  }

  const std::string& heading_of(Side side) const {
    const OrderPart part =
        side == Side::debit ? &OrderText::debit_account : &OrderText::credit_account;
    return header_.columns[header_.find(part)].name;
  }

  // A heading like "Beneficiary" may be above the names of people, beside "Beneficiary IBAN".
  Result<void> expect_one_account_column(Side side) const {
    const auto names_an_account = [this](Side of) {
      return simplify_heading(heading_of(of)).find("account") != std::string::npos;
    };
    if (names_an_account(side)) return {};
    const auto rivals = find_account_headings(free_, side, side == Side::credit);
    if (rivals.empty()) return {};
    const std::string column = side == Side::debit ? "debit_account" : "credit_account";
    return base::bad_argument("header: both " + base::quoted(heading_of(side)) + " and " +
                              base::quoted(free_[rivals[0]]) + " may hold the " + column +
                              ". This run paid nothing. Choose one with --column " + column +
                              "=HEADING");
  }

  // Choosing `execution_date` or `status`, even as no column, settles the question. The headings
  // then change so that the rejects file needs no option.
  void note_possible_columns(std::span<const std::string> chosen) {
    const auto is_chosen = [&](std::string_view prefix) {
      return std::ranges::any_of(chosen, [&](const auto& one) { return one.starts_with(prefix); });
    };
    for (size_t i = 0; i < header_.columns.size(); ++i) {
      FileColumn& column = header_.columns[i];
      if (!column.part && is_state_heading(column.name)) {
        if (is_chosen("status="))
          column.name += kNotRead;
        else
          header_.possible_statuses.push_back(i);
      }
      if ((column.part && column.part != &OrderText::time) ||
          header_.has(&OrderText::execution_date) || !is_payment_date_heading(column.name))
        continue;
      if (!is_chosen("execution_date="))
        header_.possible_due_dates.push_back(i);
      else if (column.part)
        column.name = "time";
      else if (i != header_.date_beside_time)
        column.name += kNotRead;
    }
  }

  void mark_unread(const KnownColumn& column) {
    for (size_t i = 0; i < free_.size(); ++i)
      if (!find_column({&free_[i], 1}, column).empty()) header_.columns[i].name += kNotRead;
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
    return base::bad_argument(
        "header: column " + base::quoted(name) +
        (places.empty() ? " is missing" : " occurs twice") +
        (others.empty()
             ? ""
             : ". Pass --column " + std::string(column.name) + "=HEADING with one of: " + others) +
        (places.empty() && column.option
             ? std::string(". If the file has no such column, pass ") + column.option
             : ""));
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
  return HeaderParser(headings).parse({chosen.begin(), chosen.end()});
}

size_t count_needed_columns(std::span<const std::string> headings,
                            std::span<const std::string> chosen) {
  if (begins_as_rejects(headings)) return kNeededColumns;
  return std::count_if(kOwnColumns, kOwnColumns + kNeededColumns, [&](const KnownColumn& column) {
    return find_heading(headings, chosen, column.name).has_value();
  });
}

bool begins_as_rejects(std::span<const std::string> headings) {
  return headings.size() >= std::size(kRejectColumns) &&
         std::ranges::equal(headings.first(std::size(kRejectColumns)), kRejectColumns);
}

std::optional<std::string> find_heading(std::span<const std::string> headings,
                                        std::span<const std::string> chosen,
                                        std::string_view column) {
  const auto known = std::ranges::find(kKnownColumns, column, &KnownColumn::name);
  CASBOOK_ASSERT(known != std::end(kKnownColumns));
  const auto choice = find_choice(chosen, *known);
  const auto places = choice ? find_headings(headings, {*choice}) : find_column(headings, *known);
  if (places.empty()) return {};
  return headings[places[0]];
}

std::string describe_columns() {
  std::string lines;
  for (const KnownColumn& column : kKnownColumns) {
    std::string name = column.name;
    name.resize(16, ' ');
    if (*column.other_names) lines += "  " + name + "Also called: " + column.other_names + "\n";
  }
  return lines;
}

std::string_view FileHeader::find_cell(std::string_view heading,
                                       std::span<const std::string> fields) const {
  const auto strip = [](std::string_view name) { return name.substr(0, name.find(kNotRead)); };
  for (size_t i = 0; i < std::min(fields.size(), columns.size()); ++i)
    if (strip(columns[i].name) == strip(heading)) return fields[i];
  return {};
}

std::string name_of_part(OrderPart part) {
  const auto known = std::ranges::find(kKnownColumns, part, &KnownColumn::part);
  return known == kKnownColumns.end() ? "" : known->name;
}

OrderPart find_part(std::string_view name) {
  const auto known = std::ranges::find(kKnownColumns, name, &KnownColumn::name);
  return known == kKnownColumns.end() ? nullptr : known->part;
}

}  // namespace casbook::files
