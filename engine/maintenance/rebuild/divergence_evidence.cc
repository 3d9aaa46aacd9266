#include "maintenance/rebuild/divergence_evidence.h"

#include <algorithm>
#include <cerrno>
#include <ctime>
#include <filesystem>
#include <vector>

#include <fcntl.h>

#include "arena/os_file.h"
#include "arena/sparse_file.h"
#include "base/assert.h"
#include "base/clock.h"
#include "base/error.h"
#include "journal/checkpoint.h"
#include "journal/directory_storage.h"
#include "journal/synced_file.h"
#include "maintenance/host/troubles.h"

namespace casbook::daemon {

namespace {

// Each portion is synced, so that the journal's syncs never wait behind much of the copy.
constexpr size_t kEvidencePortionBytes = 4 << 20;

std::string make_evidence_path(const journal::Storage& journal) {
  return journal.describe() + "/diverged";
}

size_t count_evidence_cases(const journal::Storage& journal) {
  size_t count = 0;
  std::error_code failure;
  for (std::filesystem::directory_iterator entry(make_evidence_path(journal), failure), end;
       !failure && entry != end; entry.increment(failure))
    ++count;
  return count;
}

// Returns a name such as 20260131T235959.123Z.
std::string name_evidence_case() {
  const int64_t now_ms = base::wall_clock_ms();
  const time_t seconds = now_ms / 1000;
  tm utc{};
  gmtime_r(&seconds, &utc);
  char text[32];
  const size_t length = strftime(text, sizeof text, "%Y%m%dT%H%M%S.", &utc);
  return std::string(text, length) + std::to_string(1000 + now_ms % 1000).substr(1) + "Z";
}

Result<void> copy_diverged_book(const arena::Mapping& book, const std::string& path,
                                const EvidenceRequest& request) {
  const arena::OsFile source(open(book.path().c_str(), O_RDONLY | O_CLOEXEC));
  if (!source.is_open()) return journal::disk_error(errno, "open", book.path());
  // The copy has all balances, so only the daemon's user may read it.
  const auto target = journal::create_new_file(path, 0600);
  if (!target) return target.error();
  // One size is for the copy, and one for the next checkpoint.
  const uint64_t needed_bytes = 2 * arena::count_used_bytes(book) + request.spare_bytes;
  std::error_code failure;
  const auto space = std::filesystem::space(path, failure);
  if (failure || space.available < needed_bytes)
    return base::error_of(Code::no_space, "the journal needs the free space of its disk");
  std::vector<char> portion(kEvidencePortionBytes);
  for (const auto [offset, bytes] : arena::list_used_ranges(book.header(), book.doublings())) {
    if (lseek(target->fd(), static_cast<off_t>(offset), SEEK_SET) < 0)
      return journal::disk_error(errno, "seek", path);
    for (uint64_t done = 0; done < bytes;) {
      if (request.must_stop()) return Code::wait_cancelled;
      const ssize_t count =
          pread(source.fd(), portion.data(), std::min(portion.size(), bytes - done),
                static_cast<off_t>(offset + done));
      if (count <= 0) return journal::disk_error(count < 0 ? errno : EIO, "read", book.path());
      auto written =
          journal::write_and_sync(*target, {portion.data(), static_cast<size_t>(count)}, path);
      if (!written) return written;
      done += static_cast<uint64_t>(count);
    }
  }
  return {};
}

Result<void> link_checkpoints(const journal::Storage& journal, const std::string& directory) {
  const auto names = journal::list_checkpoints(journal);
  if (!names) return names.error();
  for (const std::string& name : *names) {
    const std::string path = std::filesystem::path(directory) / name;
    if (link((journal.describe() + "/" + name).c_str(), path.c_str()) != 0)
      return journal::disk_error(errno, "link", path);
  }
  return {};
}

Result<void> fill_evidence_case(const journal::Storage& journal, const arena::Mapping& book,
                                const EvidenceRequest& request, const std::string& directory) {
  const std::string report_path = directory + "/report.txt";
  const auto report = journal::create_new_file(report_path);
  if (!report) return report.error();
  if (auto written = journal::write_and_sync(*report, request.report, report_path); !written)
    return written;
  if (request.keeps_checkpoints)
    if (auto linked = link_checkpoints(journal, directory); !linked) return linked;
  const std::string copy_path = directory / std::filesystem::path(book.path()).filename();
  auto copied = copy_diverged_book(book, copy_path, request);
  if (copied) return {};
  unlink(copy_path.c_str());
  if (copied.error().code == Code::wait_cancelled) return copied;
  const std::string note = "book not copied: " + copied.error().message() + "\n";
  return journal::write_and_sync(*report, note, report_path);
}

}  // namespace

Result<std::string> save_evidence(const journal::Storage& journal, const arena::Mapping& book,
                                  const EvidenceRequest& request) {
  CASBOOK_ASSERT(!request.report.empty() && request.must_stop);
  const std::string parent = make_evidence_path(journal);
  if (count_evidence_cases(journal) >= kDivergenceCasesMax)
    return base::error_of(Code::book_exists, "this host has diverged too often, as " + parent +
                                                 " shows. Test its memory");
  if (mkdir(parent.c_str(), 0700) != 0 && errno != EEXIST)
    return journal::disk_error(errno, "create", parent);
  const std::string directory = parent + "/" + name_evidence_case();
  if (mkdir(directory.c_str(), 0700) != 0) return journal::disk_error(errno, "create", directory);
  const auto filled = fill_evidence_case(journal, book, request, directory);
  report_evidence(journal);
  if (!filled) return filled.error();
  for (const std::string& path : {directory, parent, journal.describe()})
    if (auto synced = journal::DirectoryStorage::at(path).sync_directory(); !synced)
      return synced.error();
  return directory;
}

void report_evidence(const journal::Storage& journal) {
  if (count_evidence_cases(journal) == 0) return clear_troubles("divergence_evidence");
  raise_trouble({.name = "divergence_evidence",
                 .severity = Severity::warn,
                 .text = "this host's book has diverged, and the evidence is in " +
                         make_evidence_path(journal) +
                         ". Test the host's memory, then move that directory away. See 'A diverged "
                         "book' in runbook.md"});
}

}  // namespace casbook::daemon
