#include "maintenance/upkeep/disk_forecast.h"

#include <algorithm>
#include <array>
#include <map>
#include <numeric>

#include <sys/stat.h>

#include "base/atomic.h"
#include "book/spill/run_format.h"
#include "history/index/index_files.h"
#include "journal/directory_storage.h"
#include "maintenance/host/troubles.h"

namespace casbook::daemon {

namespace {

// The trouble is raised below the first time, and cleared from the second on.
constexpr std::chrono::days kDiskWarningBelow{30}, kDiskCalmFrom{35};

// Counted back from kForecastMax, so that the initial zero means that there is no forecast.
base::PrivateAtomic<int64_t> published_seconds_below_max;

// A burst may straddle two slices, so the busiest pair of neighbours is left out.
double estimate_growth_in(std::span<const DatedBytes> history, int64_t begin_ms, int64_t end_ms) {
  constexpr int64_t kSlices = 14;
  const auto bound_ms = [&](int64_t slice) {
    return begin_ms + (end_ms - begin_ms) * slice / kSlices;
  };
  std::array<double, kSlices> slices{};
  for (const DatedBytes& part : history) {
    if (part.last_ms < begin_ms || part.first_ms >= end_ms) continue;
    const double bytes_per_ms =
        static_cast<double>(part.bytes) / (static_cast<double>(part.last_ms - part.first_ms) + 1);
    for (int64_t slice = 0; slice < kSlices; ++slice) {
      const int64_t shared_ms = std::min(part.last_ms, bound_ms(slice + 1) - 1) -
                                std::max(part.first_ms, bound_ms(slice)) + 1;
      if (shared_ms > 0) slices[slice] += bytes_per_ms * static_cast<double>(shared_ms);
    }
  }
  int64_t busiest = 0;
  for (int64_t slice = 1; slice + 1 < kSlices; ++slice)
    if (slices[slice] + slices[slice + 1] > slices[busiest] + slices[busiest + 1]) busiest = slice;
  slices[busiest] = slices[busiest + 1] = 0;
  return std::accumulate(slices.begin(), slices.end(), 0.0) * 1000 /
         static_cast<double>(bound_ms(kSlices - 2) - begin_ms);
}

// Files may come and go meanwhile. They are not opened, which could evict them from the page cache.
double count_folder_bytes(const std::string& path) {
  const std::string folder = path + "/";
  double bytes = 0;
  if (const auto names = journal::DirectoryStorage::at(path).list())
    for (const std::string& name : *names)
      if (struct stat status{}; stat((folder + name).c_str(), &status) == 0)
        bytes += static_cast<double>(status.st_size);
  return bytes;
}

}  // namespace

double estimate_growth(std::span<const DatedBytes> history, int64_t now_ms) {
  if (history.empty()) return 0;
  const int64_t oldest_ms = std::ranges::min(history, {}, &DatedBytes::first_ms).first_ms;
  double highest = 0;
  for (const int days : {1, 7, 28}) {
    const int64_t begin_ms = now_ms - std::chrono::milliseconds(std::chrono::days(days)).count();
    if (oldest_ms <= begin_ms)
      highest = std::max(highest, estimate_growth_in(history, begin_ms, now_ms));
  }
  return highest;
}

std::vector<GrowingFolder> list_growing_folders(const std::string& journal_directory,
                                                const history::StoredRecords& stored,
                                                int64_t now_ms) {
  std::vector<DatedBytes> files;
  double bytes = 0;
  uint64_t last_lsn = 0;
  bool has_cold_files = false;
  for (const history::Extent& extent : stored.files()) {
    const history::ArchiveHeader& file = *extent.file;
    // While files are merged or moved, two of them have the same records.
    if (file.last.lsn() <= std::max(last_lsn, stored.dropped_lsn())) continue;
    last_lsn = file.last.lsn();
    bytes += static_cast<double>(file.file_bytes);
    has_cold_files |= extent.storage == stored.cold();
    if (file.dates.count != 0)
      files.push_back({file.dates.min_ms, file.dates.max_ms, file.file_bytes});
  }
  const double rate = estimate_growth(files, now_ms);
  if (rate == 0) return {};
  const auto beside = [&](const std::string& path, double share) {
    return GrowingFolder{path, rate * share * count_folder_bytes(path) / bytes};
  };
  // The ID runs also have the IDs of dropped records.
  const double kept_share =
      1 - static_cast<double>(stored.dropped_lsn()) / static_cast<double>(last_lsn);
  // Once files move to the cold directory, the archive's own keeps its size.
  return {
      {has_cold_files ? stored.cold()->describe() : history::archive_path(journal_directory), rate},
      beside(history::index_path(journal_directory), 1),
      beside(book::id_runs_path(journal_directory), kept_share)};
}

DiskForecast forecast_disks(std::span<const GrowingFolder> folders) {
  std::map<dev_t, GrowingFolder> disks;
  for (const GrowingFolder& folder : folders)
    if (struct stat status{};
        folder.bytes_per_second > 0 && stat(folder.path.c_str(), &status) == 0)
      disks.try_emplace(status.st_dev, GrowingFolder{folder.path}).first->second.bytes_per_second +=
          folder.bytes_per_second;
  DiskForecast first;
  for (const auto& [device, disk] : disks) {
    const auto free_bytes = journal::DirectoryStorage::at(disk.path).find_free_bytes();
    if (!free_bytes) continue;
    const std::chrono::duration<double> left(static_cast<double>(*free_bytes) /
                                             disk.bytes_per_second);
    if (left < first.full_in) first = {disk.path, std::chrono::floor<std::chrono::seconds>(left)};
  }
  return first;
}

void publish_disk_forecast(const DiskForecast& forecast) {
  published_seconds_below_max.store_relaxed((kForecastMax - forecast.full_in).count());
  if (forecast.full_in >= kDiskCalmFrom) clear_trouble("disk_filling");
  if (forecast.full_in >= kDiskWarningBelow) return;
  raise_trouble({.name = "disk_filling",
                 .severity = Severity::warn,
                 .text = "at the book's recent growth, the disk of " + forecast.path +
                         " will be full within 30 days. Enlarge the disk, move old history with "
                         "journal.cold_directory, or run `casbook journal drop-history`"},
                {{"days", static_cast<int64_t>(
                              std::chrono::floor<std::chrono::days>(forecast.full_in).count())}});
}

std::chrono::seconds read_published_disk_forecast() {
  return kForecastMax - std::chrono::seconds(published_seconds_below_max.load_relaxed());
}

}  // namespace casbook::daemon
