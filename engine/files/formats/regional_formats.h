// Reads amounts and dates in regional formats. All cells of a column have the same one.
#pragma once

#include <array>

#include "files/formats/csv.h"
#include "files/formats/order.h"

namespace casbook::files {

struct CellFormat {
  std::string name{};      // as for --decimal or --dates
  std::string currency{};  // that the heading names
  bool is_in_minor_units = false;
};

// Returns whether the amount could be an integer or have three decimals, like 1.234 and 1,234.
bool has_two_readings(std::string_view amount);
// Returns the amount's decimal mark, '.' or ',', or 0 if it has none.
char find_decimal_mark(std::string_view amount);
// "1.480,2500" with the mark ',' becomes "1480.25": zeros beyond the scale are dropped.
std::optional<std::string> to_plain_amount(std::string_view amount, char mark, uint32_t scale);
// Returns the amount as -1480.25. Errors: bad_argument, also for another currency.
Result<std::string> read_amount(std::string_view cell, const CellFormat& format,
                                const LedgerInfo& ledger);

// Returns whether the amount cannot be a number of minor units. Scripts write those as 50025.0 too.
bool shows_major_units(std::string_view cell, const CellFormat& format, uint32_t scale);

// Rewrites 31.01.2027, 1/31/2027 9:15 AM, 2027/01/31 and 20270131T091500Z as ISO 8601. Other text
// is returned unchanged, and so is 03/04/2026 without an order. The IDs of batches depend on this.
std::string to_iso_time(std::string_view time, std::string_view order);
// Also reads 5 March 2027 and 5.3.27. The result is one that parse_time() takes.
std::optional<std::string> read_date(std::string_view cell, std::string_view order);

// Tries each format on all cells of a column.
class FormatSurvey {
 public:
  // `stated` is the value of the option, or empty. It must outlive the survey.
  FormatSurvey(bool has_dates, std::string_view stated);

  // Passes over a cell that has no format. Errors: bad_argument if no format fits all the others.
  Result<void> add(std::string_view cell, uint64_t line);
  bool has_format(std::string_view cell) const;
  // Returns a format that fits. Errors: bad_argument if another that fits gives other values.
  Result<std::string_view> settle() const;

 private:
  static constexpr size_t kFormatsMax = 3;
  using Formats = std::array<std::string_view, kFormatsMax>;

  std::optional<std::string> read(std::string_view cell, std::string_view format) const;

  bool has_dates_;
  bool is_stated_;
  Formats formats_;
  Formats fitting_;       // One that does not fit is empty.
  std::string deciding_;  // the last cell that excluded one
  // The first cell that a format and the next one read differently.
  std::array<std::string, kFormatsMax> conflicts_;
};

}  // namespace casbook::files
