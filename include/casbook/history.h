// Paging through the payments of an account, with Book::statement().
#pragma once

#include <chrono>
#include <optional>
#include <vector>

#include <casbook/audit.h>

namespace casbook {

constexpr uint32_t kStatementLinesMax = 1000;

struct StatementOptions {
  // The period, in milliseconds since 1970. It includes `from_ms` and excludes `to_ms`.
  std::optional<int64_t> from_ms{};
  std::optional<int64_t> to_ms{};
  bool newest_first = false;
  // `next` of the previous page, or {} for the first page.
  Position cursor{};
  // From 1 to kStatementLinesMax. A page is longer if it would otherwise split linked payments.
  uint32_t count_max = 100;
  std::chrono::milliseconds timeout{5000};
};

struct StatementPage {
  std::vector<HistoryLine> lines{};
  // The cursor for the next page, which may turn out to be empty. It is {} after the last page.
  Position next{};
};

}  // namespace casbook
