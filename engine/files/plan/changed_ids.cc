#include "files/plan/changed_ids.h"

#include <algorithm>
#include <array>

#include "base/quote.h"

namespace casbook::files {

namespace {

constexpr std::string_view kDigits = "0123456789";
constexpr size_t kDigitsKept = 15;  // of a number, by spreadsheets

// The appearance of an ID. The first four values are in the order in which they are reported.
enum class IdShape {
  error_value,
  shortened,
  with_zero_decimals,
  cut_to_zeros,
  with_decimals,
  long_number,
  ordinary
};
constexpr size_t kIdShapeCount = static_cast<size_t>(IdShape::ordinary) + 1;

constexpr const char* kCauses[] = {
    "is a spreadsheet's error value",
    "looks like a number that a spreadsheet or a script has rounded, so its last digits are lost",
    "looks like a whole number to which a spreadsheet or a script has added decimals",
    ("seems to have lost its last digits: a spreadsheet replaces all digits after the 15th with "
     "zeros")};

// Takes the digits that `text` begins with.
std::string_view take_digits(std::string_view& text) {
  const std::string_view digits = text.substr(0, text.find_first_not_of(kDigits));
  text.remove_prefix(digits.size());
  return digits;
}

bool is_zeros(std::string_view digits) { return digits.find_first_not_of('0') == digits.npos; }

// Recognises spreadsheet errors such as #NAME?, #DIV/0!, #N/A, #BEZUG! and a narrow column's ###.
bool is_error_value(std::string_view text) {
  constexpr std::string_view kNotAvailable[] = {"#N/A", "#N/D", "#N/B", "#I/T", "#NV"};
  if (text.size() < 3 || text[0] != '#') return false;
  if (text.find_first_not_of('#') == text.npos) return true;
  if (std::find(std::begin(kNotAvailable), std::end(kNotAvailable), text) !=
      std::end(kNotAvailable))
    return true;
  const bool is_upper =
      std::none_of(text.begin(), text.end(), [](char c) { return c >= 'a' && c <= 'z'; });
  const bool is_numbered = kDigits.find(text[1]) != kDigits.npos;  // "#12!" is an ordinary id
  return is_upper && !is_numbered && (text.back() == '!' || text.back() == '?');
}

// Recognises the exponents "E+14", "e+17" and Java's "E7". The last form needs four decimals,
// because 1.2E3 may be an ordinary ID.
bool is_exponent(std::string_view text, size_t decimals) {
  if (!text.starts_with('E') && !text.starts_with('e')) return false;
  text.remove_prefix(1);
  const bool has_sign = text.starts_with('+') || (decimals > 0 && text.starts_with('-'));
  if (has_sign) text.remove_prefix(1);
  const size_t digits = take_digits(text).size();
  if (!text.empty() || digits == 0 || digits > 3) return false;
  return digits > 1 ? has_sign || decimals > 0 : !has_sign && decimals >= 4;
}

IdShape classify_text(std::string_view text) {
  if (is_error_value(text)) return IdShape::error_value;
  const std::string_view whole = take_digits(text);
  const bool has_point = text.starts_with('.') || text.starts_with(',');
  if (whole.empty() || (whole.size() > 1 && whole[0] == '0')) return IdShape::ordinary;
  if (has_point) text.remove_prefix(1);
  const std::string_view decimals = has_point ? take_digits(text) : std::string_view();
  if (has_point && decimals.empty()) return IdShape::ordinary;
  if (has_point && text.empty())
    return is_zeros(decimals) ? IdShape::with_zero_decimals : IdShape::with_decimals;
  const bool is_short = whole.size() == 1 && is_exponent(text, decimals.size());
  return is_short ? IdShape::shortened : IdShape::ordinary;
}

// A time in milliseconds that is written in nanoseconds has 13 digits before its zeros, not 15.
IdShape classify_number(std::string_view digits) {
  if (digits.size() <= kDigitsKept) return IdShape::ordinary;
  if (!is_zeros(digits.substr(kDigitsKept))) return IdShape::long_number;
  return digits[kDigitsKept - 1] == '0' ? IdShape::ordinary : IdShape::cut_to_zeros;
}

IdShape look_at(const ExternalId& id) {
  if (id.kind() == ExternalId::Kind::text) return classify_text(id.text());
  return id.kind() == ExternalId::Kind::number ? classify_number(id.text()) : IdShape::ordinary;
}

Error changed(uint64_t line, const char* column, const ExternalId& id, IdShape look) {
  return {.code = Code::bad_argument,
          .detail = "line " + std::to_string(line) + ", column " + column + ": " +
                    base::quoted(id.text()) + " " + kCauses[static_cast<size_t>(look)] +
                    ". This run paid nothing. Export the file again with the IDs as text, and do "
                    "not save it in a spreadsheet. If the IDs are correct, pass --ids-as-written"};
}

}  // namespace

// Collects either the payment IDs or the account IDs of a file.
class ChangedIds::IdColumn {
 public:
  // Counts up to `zeros_per_id` zeros of each ID. Six in total occur by chance once in a million.
  explicit IdColumn(size_t zeros_per_id) : zeros_per_id_(zeros_per_id) {}

  void add(uint64_t line, const char* column, const ExternalId& id, IdShape look) {
    if (!has(look)) first_[static_cast<size_t>(look)] = {line, column, id};
    if (look != IdShape::cut_to_zeros || zeros_ >= kZerosMin) return;
    zeros_ += std::min(id.text().size() - kDigitsKept, zeros_per_id_);
    counted_.push_back(id);
  }
  bool has_counted(const ExternalId& id) const { return std::ranges::count(counted_, id) != 0; }
  Result<void> check() const {
    const IdShape look = judge();
    if (look == IdShape::ordinary) return {};
    const First& first = first_[static_cast<size_t>(look)];
    return changed(first.line, first.column, first.id, look);
  }

 private:
  static constexpr size_t kZerosMin = 6;
  struct First {
    uint64_t line = 0;
    const char* column = nullptr;
    ExternalId id;
  };

  // Returns how the IDs were changed, or IdShape::ordinary if they were not.
  IdShape judge() const {
    if (has(IdShape::error_value)) return IdShape::error_value;
    if (has(IdShape::shortened)) return IdShape::shortened;
    if (has(IdShape::with_zero_decimals) && !has(IdShape::with_decimals))
      return IdShape::with_zero_decimals;
    if (zeros_ >= kZerosMin && !has(IdShape::long_number)) return IdShape::cut_to_zeros;
    return IdShape::ordinary;
  }
  bool has(IdShape look) const { return first_[static_cast<size_t>(look)].column; }

  size_t zeros_per_id_, zeros_ = 0;
  std::array<First, kIdShapeCount> first_{};
  std::vector<ExternalId> counted_;
};

// Many account numbers are filled with zeros at their end.
ChangedIds::ChangedIds(client::CommandBook& book)
    : book_(book),
      payments_(std::make_unique<IdColumn>(3)),
      accounts_(std::make_unique<IdColumn>(1)) {}
ChangedIds::~ChangedIds() = default;

void ChangedIds::add(uint64_t line, const service::NamedRequest& order) {
  payments_->add(line, "payment_id", order.id().value, look_at(order.id().value));
  for (const service::NamedPosting& posting : order.postings)
    add_account(line, posting.side == Side::debit ? "debit_account" : "credit_account",
                posting.account);
}

void ChangedIds::add_account(uint64_t line, const char* column, const AccountId& id) {
  const IdShape look = look_at(id.value);
  if (look > IdShape::cut_to_zeros ||
      (!accounts_->has_counted(id.value) && !book_.find_account(id)))
    accounts_->add(line, column, id.value, look);
}

Result<void> ChangedIds::check() const {
  if (auto unchanged = payments_->check(); !unchanged) return unchanged;
  return accounts_->check();
}

}  // namespace casbook::files
