#include "support/time_text.h"

#include <chrono>
#include <cstdlib>
#include <format>

namespace casbook {

namespace {

using std::chrono::days;
using std::chrono::sys_days;
using std::chrono::year_month_day;

// Takes text off the front, piece by piece; the first piece that does not fit spoils the rest.
class Scanner {
 public:
  explicit Scanner(std::string_view text) : rest_(text) {}

  // A number of exactly `digits` digits.
  int number(size_t digits, int max) {
    int value = 0;
    if (rest_.size() < digits) good_ = false;
    for (size_t i = 0; good_ && i < digits; ++i) {
      good_ = rest_[i] >= '0' && rest_[i] <= '9';
      value = value * 10 + (rest_[i] - '0');
    }
    if (good_) rest_.remove_prefix(digits);
    good_ = good_ && value <= max;
    return value;
  }
  bool try_take(std::string_view any_of) {
    if (rest_.empty() || any_of.find(rest_[0]) == std::string_view::npos) return false;
    taken_ = rest_[0];
    rest_.remove_prefix(1);
    return true;
  }
  bool try_take_word(std::string_view word) {
    if (!rest_.starts_with(word)) return false;
    rest_.remove_prefix(word.size());
    return true;
  }
  void take(std::string_view any_of) { good_ = try_take(any_of) && good_; }
  char taken() const { return taken_; }
  bool is_whole() const { return good_ && rest_.empty(); }
  bool is_digit_next() const { return !rest_.empty() && rest_[0] >= '0' && rest_[0] <= '9'; }

 private:
  std::string_view rest_;
  char taken_ = 0;
  bool good_ = true;
};

int64_t scan_date_ms(Scanner& scanner, bool& is_in_calendar) {
  const int year = scanner.number(4, 9999);
  scanner.take("-");
  const int month = scanner.number(2, 12);
  scanner.take("-");
  const int day = scanner.number(2, 31);
  const year_month_day date{std::chrono::year(year),
                            std::chrono::month(static_cast<unsigned>(month)),
                            std::chrono::day(static_cast<unsigned>(day))};
  is_in_calendar = date.ok() && year >= 1970;
  return is_in_calendar ? sys_days(date).time_since_epoch().count() * kDayMs : 0;
}

int64_t scan_minutes_ms(Scanner& scanner) {
  const int hours = scanner.number(2, 23);
  scanner.take(":");
  const int minutes = scanner.number(2, 59);
  return (hours * 60 + minutes) * int64_t{60'000};
}

// Decimals of a second, as many as there are; those after the third change nothing.
int64_t scan_fraction_ms(Scanner& scanner) {
  int64_t ms = scanner.number(1, 9) * 100;
  for (int64_t weight = 10; scanner.is_digit_next(); weight /= 10)
    ms += scanner.number(1, 9) * weight;
  return ms;
}

// Returns how far the zone is ahead of UTC.
int64_t scan_zone_ms(Scanner& scanner) {
  scanner.try_take(" ");
  if (scanner.try_take("Zz")) return 0;
  if (!scanner.try_take_word("UTC")) scanner.try_take_word("GMT");
  if (!scanner.try_take("+-")) return 0;
  const int64_t minute_ms = scanner.taken() == '+' ? 60'000 : -60'000;
  const int hours = scanner.number(2, 23);
  const bool has_minutes = scanner.try_take(":") || scanner.is_digit_next();
  return (hours * 60 + (has_minutes ? scanner.number(2, 59) : 0)) * minute_ms;
}

}  // namespace

std::string in_words(std::chrono::milliseconds duration) {
  constexpr std::pair<int64_t, const char*> kUnits[] = {
      {kDayMs, " day"}, {3'600'000, " hour"}, {60'000, " minute"}, {1000, " second"}};
  const int64_t ms = std::abs(duration.count());
  const auto spell = [](int64_t count, const char* unit) {
    return std::to_string(count) + unit + (count == 1 ? "" : "s");
  };
  for (size_t i = ms < 2 * kDayMs ? 1 : 0; i < std::size(kUnits); ++i) {
    if (ms < kUnits[i].first) continue;
    const int64_t rest = i + 1 < std::size(kUnits) ? ms % kUnits[i].first / kUnits[i + 1].first : 0;
    return spell(duration.count() / kUnits[i].first, kUnits[i].second) +
           (rest ? " " + spell(rest, kUnits[i + 1].second) : "");
  }
  return std::to_string(duration.count()) + " ms";
}

std::string format_time(int64_t time_ms) {
  const auto whole_days = std::chrono::floor<days>(std::chrono::milliseconds(time_ms));
  const year_month_day date{sys_days(whole_days)};
  const int64_t ms = time_ms - whole_days.count() * kDayMs;
  // Formatting each field with the library would cost as much as reading a payment.
  const int year{date.year()};
  std::string text = year < 1000 ? std::format("{:04}", year) : std::to_string(year);
  text += "-00-00T00:00:00.000Z";
  auto end = text.end();
  for (int64_t field : {ms % 1000, ms / 1000 % 60, ms / 60'000 % 60, ms / 3'600'000,
                        int64_t{unsigned{date.day()}}, int64_t{unsigned{date.month()}}})
    for (--end; end[-1] == '0'; field /= 10) *--end = static_cast<char>('0' + field % 10);
  return text;
}

std::optional<int64_t> parse_time(std::string_view text) {
  Scanner scanner(text);
  bool is_in_calendar = false;
  int64_t ms = scan_date_ms(scanner, is_in_calendar);
  if (scanner.try_take("Tt ")) {
    ms += scan_minutes_ms(scanner);
    if (scanner.try_take(":")) ms += scanner.number(2, 59) * int64_t{1000};
    if (scanner.try_take(".,")) ms += scan_fraction_ms(scanner);
  }
  ms -= scan_zone_ms(scanner);
  if (!scanner.is_whole() || !is_in_calendar || ms < 0) return std::nullopt;
  return ms;
}

}  // namespace casbook
