// The fixed names of the record of payment files: its lease, and the series that have fixed
// numbers. files/README.md has their content.
#pragma once

#include <cstdint>
#include <string_view>

namespace casbook::book {

// A run that gives its orders their IDs holds this lease, whose token guards its payments.
constexpr std::string_view kMessageLease = "casbook.apply.pain.001";
// So does a strict table or an import. Its IDs are its own, so the lease's value contains this
// text.
constexpr std::string_view kOwnIdsMark = "with its own IDs";

constexpr uint64_t kCatalogSeries = 1;
constexpr uint64_t kOlderFilesSeries = 2;
constexpr uint64_t kUnrecordedSeries = 3;
constexpr uint64_t kFirstWithdrawalSeries = 256;
constexpr uint64_t kWithdrawalSeriesCount = 64;
// Any other series is named by a hash. It is a blob if it begins as a zstd frame does.
constexpr uint64_t kFirstHashedSeries = kFirstWithdrawalSeries + kWithdrawalSeriesCount;
constexpr std::string_view kBlobMagic = "\x28\xb5\x2f\xfd";

constexpr bool is_withdrawal_series(uint64_t series) {
  return series - kFirstWithdrawalSeries < kWithdrawalSeriesCount;
}

}  // namespace casbook::book
