#include "files/plan/batch_ids.h"

#include <algorithm>
#include <cctype>
#include <cinttypes>
#include <cstdio>

#include "base/assert.h"
#include "base/error.h"
#include "base/hash.h"
#include "base/quote.h"
#include "base/shell_word.h"
#include "book/ids/file_payment_ids.h"

namespace casbook::files {

namespace {

// With a prefix of this length, an ID fits the 40 bytes within which it can name its file.
constexpr size_t kBatchHashDigits = 16;

std::string hash_to_digits(std::string_view text) {
  char digits[kBatchHashDigits + 1];
  std::snprintf(digits, sizeof digits, "%016" PRIx64, base::hash_bytes(text.data(), text.size()));
  return digits;
}

size_t find_batch_column(const FileHeader& header) {
  return static_cast<size_t>(std::ranges::find(header.columns, kBatchColumn, &FileColumn::name) -
                             header.columns.begin());
}

// A date counts even if --column execution_date= ignores it, so that this option changes no ID.
bool is_due_date_column(const FileColumn& column) {
  if (!column.part) return is_due_heading(column.name);
  return column.part == &OrderText::execution_date || column.part == &OrderText::date;
}

}  // namespace

BatchIds::BatchIds(const FileHeader& header)
    : header_(header), batch_place_(find_batch_column(header)) {
  CASBOOK_ASSERT(has_batch_ids(header));
  for (size_t place = 0; place < header.columns.size(); ++place)
    if (is_due_date_column(header.columns[place])) date_places_.push_back(place);
}

std::string BatchIds::hash_row(const PlannedRow& row, const service::NamedRequest& order,
                               const LedgerInfo& ledger) const {
  std::vector<std::string> dates;
  for (const size_t place : date_places_) {
    const std::string_view date = trim_blanks(row.fields[place]);
    if (!date.empty()) dates.push_back(to_iso_time(date, ""));
  }
  std::ranges::sort(dates);
  std::string content;
  const auto add = [&content](std::string_view part) { content.append(part).append(1, '\0'); };
  for (const service::NamedPosting& posting : order.postings)
    add(posting.account.value.canonical().text());
  const std::string& amount = service::decimal_of(order.postings[0].amount);
  add(std::to_string(*order.parse_units(amount, ledger.scale)));
  add(ledger.name);
  add(order.payment.reference());
  add(std::to_string(order.payment.code()));
  for (const uint64_t word : order.payment.user_data()) add(std::to_string(word));
  for (const std::string& date : dates) add(date);
  return hash_to_digits(content);
}

Result<void> BatchIds::assign(PlannedRow& row, service::NamedRequest& order,
                              const LedgerInfo& ledger) {
  CASBOOK_ASSERT(order.postings.size() == 2);
  const std::string& batch = row.fields[batch_place_];
  const std::string stem = prefix_of_batch(batch) + "/" + hash_row(row, order, ledger) + "-";
  std::string& id = row.fields[header_.find(&OrderText::payment_id)];
  if (header_.is_of_rejects) {
    const auto kept = PaymentId::parse(id);
    if (!kept || !id.starts_with(stem) || !parse_integer<uint64_t>(id.substr(stem.size())))
      return base::bad_argument(
          "payment_id: this row has no generated ID, or was changed. Correct it in the original "
          "file, and apply that file again with --batch " +
          base::shell_word(batch));
    order.payment = book::head_of(order.payment, *kept);
    return {};
  }
  const auto before = counts_.find(stem);
  if (!before) return before.error();
  const uint64_t number = before->value_or(SpoolMap::Value{})[0] + 1;
  id = stem + std::to_string(number);
  order.payment = book::head_of(order.payment, *PaymentId::parse(id));
  return counts_.put(stem, {number});
}

bool has_batch_ids(const FileHeader& header) {
  const size_t place = find_batch_column(header);
  return place < header.supplied ||
         (header.is_of_rejects && place < header.columns.size() && !header.has_steps());
}

uint64_t tag_of_batch(std::string_view batch) {
  return book::tag_of_file(prefix_of_batch(batch) + "/");
}

std::string prefix_of_batch(std::string_view batch) {
  const bool is_plain =
      batch.size() <= kBatchHashDigits && std::ranges::all_of(batch, [](unsigned char c) {
        return c < 0x80 && (std::isalnum(c) || c == '-' || c == '_' || c == '.');
      });
  return is_plain ? std::string(batch) : hash_to_digits(batch);
}

}  // namespace casbook::files
