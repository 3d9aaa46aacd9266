#include "spill/run_copy.h"

#include <algorithm>

#include "arena/local_socket.h"
#include "base/clock.h"
#include "base/error.h"
#include "journal/directory_storage.h"

namespace casbook::spill {

namespace {

constexpr uint64_t kPagesInCopy = 128;
constexpr int64_t kPageTimeoutNs = 2'000'000'000;

// These are relative to the journal's directory.
std::string own_run_name(SpillRange range) { return book::id_runs_path(".") + "/" + range.name(); }
std::string received_run_name(SpillRange range) {
  return received_runs_path(".") + "/" + range.name();
}

}  // namespace

Result<void> send_run(const book::RunReader& run, const PageSink& sink) {
  std::vector<book::RunPage> pages;
  for (uint64_t first = 0; first <= run.header().pages; first += pages.size()) {
    pages.resize(std::min(kPagesInCopy, run.header().pages + 1 - first));
    if (auto read = run.read(first, pages); !read) return read;
    if (auto sent = sink(pages); !sent) return sent;
  }
  return {};
}

Result<void> RunReceiver::take(std::span<const book::RunPage> pages) {
  Error damaged = base::error_of(Code::damaged, "the copy of " + range_.name());
  if (pages.empty() || is_whole()) return damaged;
  if (next_page_ == 0) {
    const auto header = book::decode_run_header(pages.front(), range_);
    if (!header) return header.error();
    header_ = *header;
  }
  if (pages.size() > header_.pages + 1 - next_page_) return damaged;
  for (uint64_t i = next_page_ == 0 ? 1 : 0; i < pages.size(); ++i)
    if (!pages[i].is_sound(header_, next_page_ + i)) return damaged;
  if (auto written = file_.write(next_page_, pages); !written) return written;
  next_page_ += pages.size();
  return is_whole() ? file_.take_name(range_) : Result<void>();
}

std::string received_runs_path(const std::string& journal_directory) {
  return book::id_runs_path(journal_directory) + ".received";
}

// Equal positions mean an equal history, so this host's run is as good as the other host's.
bool reuse_received_run(const std::string& journal_directory, SpillRange range) {
  auto files = journal::DirectoryStorage::at(journal_directory);
  if (files.has(received_run_name(range))) return true;
  return !is_suspect(book::id_runs_path(journal_directory), range) &&
         files.link(own_run_name(range), received_run_name(range));
}

Result<void> install_received_runs(const std::string& journal_directory,
                                   std::span<const SpillRange> ranges) {
  const std::string own = book::id_runs_path(journal_directory);
  auto files = journal::DirectoryStorage::at(journal_directory);
  const auto former = list_runs(own);
  if (!former) return former.error();
  if (ranges.empty() && former->empty()) return {};
  const auto storage = journal::DirectoryStorage::open(own);
  if (!storage) return storage.error();
  for (const SpillRange& range : ranges)
    if (auto moved = files.rename(received_run_name(range), own_run_name(range)); !moved)
      return moved;
  if (auto synced = (*storage)->sync_directory(); !synced) return synced;
  // They may be of a history that the cluster has given up.
  for (const SpillRange& range : *former)
    if (std::ranges::count(ranges, range) == 0)
      if (auto removed = (*storage)->remove(range.name()); !removed) return removed;
  (void)!files.remove_directory(received_runs_path("."));  // else the next copy does
  return (*storage)->sync_directory();
}

void serve_pages(const arena::OsFile& socket, const std::string& directory,
                 book::RunPageRequest request) {
  const SpillRange range = request.range;
  const auto run = book::RunReader::open(directory, range);
  std::vector<book::RunPage> pages;
  while (run && request.magic == book::kIdRunMagic && request.range == range) {
    const uint64_t end = run->header().pages + 1;
    if (request.first >= end ||
        request.count > std::min(end - request.first, book::RunPageRequest::kPagesMax))
      return;
    pages.resize(request.count);
    if (!run->read(request.first, pages)) return mark_suspect(directory, range);
    const int64_t until_ns = base::monotonic_ns() + kPageTimeoutNs;
    if (!arena::send_all(socket, std::as_bytes(std::span(pages)), until_ns) ||
        !arena::receive_all(socket, std::as_writable_bytes(std::span(&request, 1)), until_ns))
      return;
  }
}

}  // namespace casbook::spill
