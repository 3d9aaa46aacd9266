#include "files/formats/columns.h"

#include <algorithm>

#include "files/formats/csv.h"

namespace casbook::files {

namespace {

struct PaymentColumn {
  const char* name;
  OrderPart part;
  Cells cells = Cells::name;
  const char* spellings = "";
  const char* party_words = "";  // They count with a word for the payer or the payee.
  // These count only with --debit. Without it, "IBAN" could be the payer's, and a file that was
  // paid without its reference would no longer be the same payments.
  const char* payout_spellings = "";
};

constexpr const char* kPayerWords = "debit, debtor, payer, sender, from, source, originator";
constexpr const char* kPayeeWords =
    "credit, creditor, beneficiary, payee, recipient, receiver, to, target, destination, "
    "counterparty";
constexpr const char* kAccountWords =
    "iban, account, account number, account no, account id, account iban, bank account number, "
    "bank account, acct, acct no";
// A national code comes before a BIC, which names the same bank.
constexpr const char* kBankWords =
    "sort code, routing number, routing, aba, bsb, clearing number, blz, bank code, bank id, bic, "
    "swift, swift code, swift bic, bic swift";
constexpr const char* kBranchWords = "branch, branch code, branch id, branch number";
constexpr const char* kDueHeadings =
    "payment date, pay date, value date, due date, requested date, requested execution date, "
    "scheduled date, schedule date, effective date, transfer date, payout date, send date, "
    "transaction date, settlement date, processing date, booking date, posting date, "
    "date of payment, date of transfer, date of transaction, date due";

// The required columns come first.
constexpr size_t kNeededColumns = 5;
constexpr PaymentColumn kOwnColumns[] = {
    {"payment_id", &OrderText::payment_id, Cells::name,
     "id, payment, transaction id, transfer id, idempotency key"},
    {"debit_account", &OrderText::debit_account, Cells::name, "debit, from, payer, debtor",
     kAccountWords},
    {"credit_account", &OrderText::credit_account, Cells::name,
     "credit, to, payee, creditor, beneficiary", kAccountWords,
     "iban, account number, account no, account id, account iban, bank account number, "
     "bank account, acct, acct no, email phone, recipient email, recipient id, recipient, "
     "destination"},
    {"amount", &OrderText::amount, Cells::amount, "sum, value, payment amount"},
    {"ledger", &OrderText::ledger, Cells::name, "currency, currency code, ccy"},
    {"execution_date", &OrderText::execution_date, Cells::date, kDueHeadings},
    {"date", &OrderText::date, Cells::date},  // beside a column of times of day
    {"status", &OrderText::status, Cells::status,
     "payment status, transaction status, transfer status"},
    {"debit_bank", &OrderText::debit_bank, Cells::bank, "", kBankWords},
    {"credit_bank", &OrderText::credit_bank, Cells::bank, kBankWords, kBankWords},
    {"debit_branch", &OrderText::debit_branch, Cells::name, "", kBranchWords},
    {"credit_branch", &OrderText::credit_branch, Cells::name, kBranchWords, kBranchWords},
    {"payment_kind", &OrderText::payment_kind},
    {"payment_options", &OrderText::payment_options},
    {"asked_amount", &OrderText::asked_amount},
    {"link_id", &OrderText::link_id},
    {"postings", &OrderText::postings}};

constexpr std::string_view kExportColumns[] = {"position", "booked_at", "user", "retry_of"};
constexpr std::string_view kKeyColumns[] = {"end_to_end_id", kOrderKeyColumn, kBatchColumn};

const std::vector<PaymentColumn> kPaymentColumns = [] {
  std::vector<PaymentColumn> all(kOwnColumns, kOwnColumns + kNeededColumns);
  for (const service::RequestField& field : service::request_fields()) {
    if (!field.cell || !field.column) continue;
    PaymentColumn column{field.column, field.cell, Cells::name, field.other_headings};
    if (column.part == &OrderText::time) column.cells = Cells::date;
    if (column.part == &OrderText::reference) {
      column.cells = Cells::text;
      column.payout_spellings = "payment reference, note to recipient";
    }
    all.push_back(column);
  }
  all.insert(all.end(), kOwnColumns + kNeededColumns, std::end(kOwnColumns));
  return all;
}();

std::vector<std::string> list_all_spellings(const PaymentColumn& column, bool is_payout) {
  const bool is_of_payer = std::string_view(column.name).starts_with("debit");
  const auto parties = list_spellings(is_of_payer ? kPayerWords : kPayeeWords);
  std::vector<std::string> all = list_spellings(column.spellings);
  if (column.cells == Cells::bank) all.clear();
  for (const std::string& word : list_spellings(column.party_words)) {
    if (column.cells == Cells::bank && !is_of_payer) all.push_back(word);
    for (const std::string& party : word.empty() ? std::span<const std::string>() : parties)
      all.insert(all.end(), {party + word, word + party, (word + "of").append(party)});
  }
  if (is_payout) all.append_range(list_spellings(column.payout_spellings));
  return all;
}

}  // namespace

bool FileHeader::is_recorded(size_t place) const {
  const auto is_key = [](const FileColumn& one) {
    return one.name.starts_with(kTransferKeyColumn);
  };
  const FileColumn& column = columns[place];
  // The IDs of a batch are made from its dates, even from ignored ones.
  if (std::ranges::contains(columns, kBatchColumn, &FileColumn::name) &&
      is_due_heading(column.name))
    return true;
  // A transfer's generated ID and key are needed even if an option has replaced them.
  return column.part || std::ranges::contains(kKeyColumns, column.name) ||
         column.name == "retry_of" || is_key(column) ||
         (column.name.starts_with("payment_id") && std::ranges::any_of(columns, is_key));
}

size_t FileHeader::find(OrderPart part) const {
  return static_cast<size_t>(std::ranges::find(columns, part, &FileColumn::part) - columns.begin());
}

OrderText FileHeader::text_of(std::span<const std::string> fields) const {
  OrderText text;
  for (size_t i = 0; i < std::min(fields.size(), columns.size()); ++i) {
    const OrderPart part = columns[i].part;
    // The book ignores the blanks around an ID by itself.
    const bool is_exact = part == &OrderText::payment_id || part == &OrderText::debit_account ||
                          part == &OrderText::credit_account ||
                          (part == &OrderText::reference && is_escaped);
    if (part) text.*part = is_exact ? fields[i] : trim_blanks(fields[i]);
  }
  return text;
}

std::vector<KnownColumn> list_payment_columns(std::span<const std::string> headings,
                                              const FileOptions& options) {
  const bool is_of_rejects = begins_as_rejects(headings);
  const bool is_payout = !options.debit_account.empty() && !is_of_rejects;
  std::vector<KnownColumn> known;
  known.reserve(kPaymentColumns.size());
  for (const PaymentColumn& column : kPaymentColumns)
    known.push_back({column.name, list_all_spellings(column, is_payout), column.cells,
                     known.size() < kNeededColumns});
  const auto allow = [&](size_t place, const char* option, const std::string& value) {
    known[place].option = option;
    known[place].is_needed = value.empty() || is_of_rejects;
  };
  allow(0, "--batch NAME", options.batch);
  allow(1, "--debit ACCOUNT", options.debit_account);
  allow(4, "--ledger NAME", options.ledger);
  const auto add_own = [&](std::span<const std::string_view> names) {
    for (const std::string_view name : names)
      if (name != "payment_id") known.push_back({std::string(name), {}, Cells::text});
  };
  if (is_of_rejects) add_own(kRejectColumns);
  if (is_of_rejects) add_own(kKeyColumns);
  if (begins_as_export(headings)) add_own(kExportColumns);
  return known;
}

FileHeader make_header(std::span<const TableColumn> columns) {
  const std::vector<KnownColumn> plain = list_payment_columns({}, {});
  FileHeader header;
  std::vector<std::string> headings;
  for (const TableColumn& column : columns) {
    FileColumn& made = header.columns.emplace_back(column.heading, nullptr, column.format);
    headings.push_back(column.heading);
    if (column.is_ignored && !made.name.ends_with(kNotRead)) made.name += kNotRead;
    if (!column.known || !(made.part = find_part(column.known->name))) continue;
    const KnownColumn& usual = *std::ranges::find(plain, column.known->name, &KnownColumn::name);
    if (find_column(simplify_headings({&made.name, 1}), usual, {}).empty()) made.name = usual.name;
  }
  header.is_of_rejects = begins_as_rejects(headings);
  header.is_export = begins_as_export(headings);
  header.is_escaped = header.is_of_rejects || header.is_export;
  return header;
}

Result<FileHeader> parse_header(std::span<const std::string> headings,
                                std::span<const std::string> chosen) {
  const std::vector<KnownColumn> known = list_payment_columns({}, {});
  auto columns = map_columns(headings, known, chosen, {});
  if (!columns) return columns.error();
  for (TableColumn& column : *columns) {
    const auto replaces = [&](const KnownColumn& one) {
      return !find_column(simplify_headings({&column.heading, 1}), one, {}).empty();
    };
    column.is_ignored |= !column.known && std::ranges::any_of(known, replaces);
  }
  return make_header(*columns);
}

bool begins_as_rejects(std::span<const std::string> headings) {
  return headings.size() >= std::size(kRejectColumns) &&
         std::ranges::equal(headings.first(std::size(kRejectColumns)), kRejectColumns);
}

bool begins_as_export(std::span<const std::string> headings) {
  return std::ranges::contains(headings, "payment_kind") &&
         std::ranges::contains(headings, "booked_at");
}

bool is_due_heading(std::string_view heading) {
  static const std::vector<std::string> all =
      list_spellings(std::string(kDueHeadings) + ", execution date, date, timestamp");
  return std::ranges::contains(all, simplify_heading(heading.substr(0, heading.find(kNotRead))));
}

std::string describe_columns() {
  std::string lines;
  for (const PaymentColumn& column : kPaymentColumns) {
    std::string name = column.name;
    name.resize(16, ' ');
    const std::string_view all = column.spellings;
    if (!all.empty())
      lines += "  " + name + "Also called: " + std::string(all.substr(0, all.find(',', 45))) + "\n";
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
  const auto known = std::ranges::find(kPaymentColumns, part, &PaymentColumn::part);
  return known == kPaymentColumns.end() ? "" : known->name;
}

OrderPart find_part(std::string_view name) {
  const auto known = std::ranges::find(kPaymentColumns, name, &PaymentColumn::name);
  return known == kPaymentColumns.end() ? nullptr : known->part;
}

}  // namespace casbook::files
