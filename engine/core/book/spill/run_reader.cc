#include "book/spill/run_reader.h"

#include <algorithm>

#include <fcntl.h>
#include <boost/container/static_vector.hpp>

#include "arena/bad_block.h"
#include "arena/local_socket.h"
#include "base/assert.h"
#include "base/clock.h"
#include "base/error.h"
#include "base/hash.h"

namespace casbook::book {

namespace {

constexpr int64_t kPageTimeoutNs = 1'000'000'000;
// After this many probes the search bisects, so that skewed hashes cannot make it linear.
constexpr uint32_t kInterpolationsMax = 6;
constexpr uint64_t kPagesInScan = 64;
constexpr uint64_t kPagesBetweenChecks = 8 * kPagesInScan;

// The pages that may be the first to end with at least a certain hash, and the hashes around them.
struct PageBounds {
  uint64_t low = 1;
  uint64_t high = 1;
  uint64_t low_hash = 0;
  uint64_t high_hash = UINT64_MAX;

  uint64_t interpolate(uint64_t hash) const {
    const IdNumber width = IdNumber{high_hash - low_hash} + 1;
    const auto offset = static_cast<uint64_t>(IdNumber{hash - low_hash} * (high - low) / width);
    return std::min(low + offset, high - 1);
  }
};

// An entry does not store its hash, so a bisection is cheaper than hashing every entry.
void visit_hashes(const RunPage& page, HashRange hashes, const RunHeader& run,
                  const RunReader::Visit& visit) {
  boost::container::static_vector<SpillEntry, kRunPageWords / SpillEntry::kShortIdWords> entries;
  page.for_each([&](const SpillEntry& entry) { entries.push_back(entry); });
  const auto hash_of = [&](const SpillEntry& entry) { return entry.hash(run.hash_seed); };
  for (auto entry = std::ranges::lower_bound(entries, hashes.first, {}, hash_of);
       entry != entries.end() && hash_of(*entry) <= hashes.last; ++entry)
    if (run.summary.range.has(entry->position())) visit(*entry);
}

Result<arena::OsFile> connect_for_pages(const std::string& book_path) {
  return arena::connect_to_daemon(arena::history_socket_path(book_path), book_path);
}

Result<void> ask_for_pages(const arena::OsFile& socket, const RunPageRequest& request,
                           std::span<std::byte> into) {
  const int64_t until_ns = base::monotonic_ns() + kPageTimeoutNs;
  const bool has_come = arena::send_all(socket, std::as_bytes(std::span(&request, 1)), until_ns) &&
                        arena::receive_all(socket, into, until_ns);
  return has_come ? Result<void>() : Code::backpressure;
}

}  // namespace

Result<RunReader> RunReader::open(const std::string& directory, SpillRange range) {
  std::string path = directory + "/" + range.name();
  arena::OsFile file(
      arena::open_descriptor(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY));
  if (!file.is_open() && errno == ENOENT) return base::error_of(Code::book_missing, path);
  if (!file.is_open()) return arena::os_error(errno, "open", path);
  RunReader reader(std::move(file), std::move(path));
  if (auto read = reader.read_header(range); !read) return read.error();
  return reader;
}

Result<RunReader> RunReader::open_through_daemon(const std::string& book_path, SpillRange range) {
  auto socket = connect_for_pages(book_path);
  if (!socket) return socket.error();
  RunReader reader(std::move(*socket), range.name(), book_path);
  if (auto read = reader.read_header(range); !read) return read.error();
  return reader;
}

void RunReader::disconnect() {
  CASBOOK_ASSERT(!book_path_.empty());
  file_ = arena::OsFile();
}

Error RunReader::damage(const std::string& what) const {
  return base::error_of(Code::damaged, path_ + ": " + what);
}

Result<void> RunReader::read_header(SpillRange range) {
  header_.summary.range = range;
  RunPage page;
  if (auto fetched = fetch(0, {&page, 1}); !fetched) return fetched;
  const auto header = decode_run_header(page, range);
  if (!header) return base::error_of(header.error().code, path_ + ": " + header.error().detail);
  header_ = *header;
  return {};
}

Result<void> RunReader::fetch(uint64_t first, std::span<RunPage> pages) const {
  const std::span<std::byte> into = std::as_writable_bytes(pages);
  if (!book_path_.empty()) {
    const RunPageRequest request{.range = range(), .first = first, .count = pages.size()};
    if (file_.is_open()) return ask_for_pages(file_, request, into);
    const auto socket = connect_for_pages(book_path_);
    return socket ? ask_for_pages(*socket, request, into) : socket.error();
  }
  for (size_t done = 0; done < into.size();) {
    const auto offset = static_cast<off_t>(first * sizeof(RunPage) + done);
    const ssize_t count = pread(file_.fd(), into.data() + done, into.size() - done, offset);
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return arena::read_error(errno, path_);
    if (count == 0) return damage("the file ends too early");
    done += static_cast<size_t>(count);
  }
  return {};
}

Result<void> RunReader::read(uint64_t first, std::span<RunPage> pages) const {
  CASBOOK_ASSERT(pages.size() <= RunPageRequest::kPagesMax);
  if (auto fetched = fetch(first, pages); !fetched) return fetched;
  for (uint64_t i = first == 0 ? 1 : 0; i < pages.size(); ++i)
    if (!pages[i].is_sound(header_, first + i))
      return damage("page " + std::to_string(first + i) + " is damaged");
  return {};
}

Result<void> RunReader::find(HashRange hashes, const Visit& visit) const {
  const uint64_t hash = hashes.first;
  RunPage page;
  uint64_t held = 0;
  const auto turn_to = [&](uint64_t number) {
    return std::exchange(held, number) == number ? Result<void>() : read(number, {&page, 1});
  };
  PageBounds bounds{.high = header_.pages + 1};
  for (uint32_t probes = 0; bounds.low < bounds.high; ++probes) {
    const uint64_t guess = probes < kInterpolationsMax
                               ? bounds.interpolate(hash)
                               : bounds.low + (bounds.high - bounds.low) / 2;
    if (auto turned = turn_to(guess); !turned) return turned;
    if (page.last_hash < hash) {
      bounds.low = guess + 1;
      bounds.low_hash = page.last_hash;
    } else {
      bounds.high = guess;
      bounds.high_hash = page.first_hash;
      if (page.first_hash < hash) bounds.low = guess;
    }
  }
  for (uint64_t number = bounds.low; number <= header_.pages; ++number) {
    if (auto turned = turn_to(number); !turned) return turned;
    visit_hashes(page, hashes, header_, visit);
    if (page.last_hash > hashes.last) break;
  }
  return {};
}

Result<void> RunReader::scan(const Visit& visit, const std::function<bool()>& must_stop) const {
  std::vector<RunPage> pages(std::min(kPagesInScan, header_.pages));
  for (uint64_t first = 1; first <= header_.pages; first += kPagesInScan) {
    const bool is_check_due = first % kPagesBetweenChecks == 1;
    if (is_check_due && must_stop && must_stop()) return Code::wait_cancelled;
    const auto some = std::span(pages).first(std::min(kPagesInScan, header_.pages + 1 - first));
    if (auto sound = read(first, some); !sound) return sound;
    for (const RunPage& page : some)
      page.for_each([&](const SpillEntry& entry) {
        if (range().has(entry.position())) visit(entry);
      });
  }
  return {};
}

Result<void> RunCursor::read_more() {
  pages_.resize(std::min(kPagesInScan, run_->header().pages + 1 - next_page_));
  page_ = 0;
  const uint64_t first = std::exchange(next_page_, next_page_ + pages_.size());
  return pages_.empty() ? Result<void>() : run_->read(first, pages_);
}

Result<void> RunCursor::advance() {
  do {
    if (!is_done()) at_ += entry().size();
    if (!is_done() && at_ == pages_[page_].used) {
      ++page_;
      at_ = 0;
    }
    if (is_done())
      if (auto read = read_more(); !read) return read;
  } while (!is_done() && !run_->range().has(entry().position()));
  return {};
}

}  // namespace casbook::book
