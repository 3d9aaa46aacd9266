// The fixed names of the record of payment files: its lease, and the series that have fixed
// numbers. files/README.md has their content.
#pragma once

#include <cstdint>
#include <string_view>

namespace casbook::book {

// A run that gives its orders their IDs holds this lease, whose token guards its payments.
constexpr std::string_view kMessageLease = "casbook.apply.pain.001";

constexpr uint64_t kCatalogSeries = 1;
constexpr uint64_t kOlderFilesSeries = 2;
constexpr uint64_t kUnrecordedSeries = 3;
constexpr uint64_t kFirstWithdrawalSeries = 256;
constexpr uint64_t kWithdrawalSeriesCount = 64;

constexpr bool is_withdrawal_series(uint64_t series) {
  return series - kFirstWithdrawalSeries < kWithdrawalSeriesCount;
}

}  // namespace casbook::book
