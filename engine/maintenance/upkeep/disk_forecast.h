// Forecasts when the book's history will fill a disk, and warns 30 days before.
//
// The rate comes from the dates and sizes of the archive's files. It therefore survives a restart,
// and neither segments, checkpoints nor other programs' files can distort it. Those only lessen the
// free space. The index and the ID runs are taken to grow in proportion to the archive.
#pragma once

#include <chrono>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "history/stored_records.h"

namespace casbook::daemon {

// A disk that lasts longer, or has no forecast, is reported with this time.
constexpr std::chrono::seconds kForecastMax = std::chrono::days(365);

// Bytes that were added between two times, both included.
struct DatedBytes {
  int64_t first_ms = 0;
  int64_t last_ms = 0;
  uint64_t bytes = 0;
};

// Returns the highest of the rates of the last day, week and four weeks, in bytes a second. A
// period counts only if the history covers it. Each leaves out its busiest seventh, so that a
// single burst is not taken for a rate.
double estimate_growth(std::span<const DatedBytes> history, int64_t now_ms);

struct GrowingFolder {
  std::string path;
  double bytes_per_second = 0;
};

// Returns the folders of a journal in which its history grows. Blocks while it measures them.
std::vector<GrowingFolder> list_growing_folders(const std::string& journal_directory,
                                                const history::StoredRecords& stored,
                                                int64_t now_ms);

struct DiskForecast {
  std::string path{};  // a folder on the disk that fills first; empty if none does
  std::chrono::seconds full_in = kForecastMax;
};

// Adds up the folders that share a disk, and skips those that do not exist.
DiskForecast forecast_disks(std::span<const GrowingFolder> folders);

// Raises or clears the trouble `disk_filling`, and keeps the time for the metric. Like the
// troubles, that time belongs to the process. Both functions are thread-safe.
void publish_disk_forecast(const DiskForecast& forecast);
std::chrono::seconds read_published_disk_forecast();

}  // namespace casbook::daemon
