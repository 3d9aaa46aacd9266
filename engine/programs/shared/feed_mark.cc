#include "shared/feed_mark.h"

#include <optional>

#include <fcntl.h>

#include "arena/life_lock.h"
#include "base/assert.h"

namespace casbook::daemon {

namespace {

constexpr uint64_t kFirstFeedMark = uint64_t{1} << 61;
constexpr uint64_t kOffsetsPerFeed = uint64_t{1} << 48;
constexpr uint64_t kFeedsPerTarget = uint64_t{1} << 11;
constexpr uint64_t kOffsetsPerTarget = kFeedsPerTarget * kOffsetsPerFeed;
constexpr uint64_t kFeedMarksEnd =
    kFirstFeedMark + (static_cast<uint64_t>(FeedTarget::redis) + 1) * kOffsetsPerTarget;
static_assert(kFeedMarksEnd <= uint64_t{1} << 62);
constexpr size_t kShownFeedsMax = 16;

arena::OsFile open_marked_file(const arena::Mapping& mapping) {
  arena::OsFile file(
      open(mapping.path().c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY));
  struct stat status{};
  if (!file.is_open() || fstat(file.fd(), &status) != 0) return {};
  if (arena::identity_of(status) != mapping.identity()) return {};
  return file;
}

struct flock make_mark_range(short type, uint64_t begin, uint64_t end) {
  struct flock range{};
  range.l_type = type;
  range.l_whence = SEEK_SET;
  range.l_start = static_cast<off_t>(begin);
  range.l_len = static_cast<off_t>(end - begin);
  return range;
}

// Returns a mark of the first feed that has one at or after `begin`. The kernel reports any one
// lock in a range, so the range shrinks, by at least one feed each time, until it is empty.
std::optional<uint64_t> find_first_feed_mark(const arena::OsFile& file, uint64_t begin) {
  std::optional<uint64_t> first;
  for (uint64_t end = kFeedMarksEnd; begin < end; end = *first - *first % kOffsetsPerFeed) {
    struct flock range = make_mark_range(F_WRLCK, begin, end);
    if (fcntl(file.fd(), F_OFD_GETLK, &range) != 0 || range.l_type == F_UNLCK) break;
    if (static_cast<uint64_t>(range.l_start) < begin) break;  // a lock that is not a mark
    first = static_cast<uint64_t>(range.l_start);
  }
  return first;
}

}  // namespace

const char* name_of(FeedTarget target) {
  if (target == FeedTarget::postgresql) return "PostgreSQL";
  return target == FeedTarget::redis ? "Redis" : "standard output";
}

FeedMark::FeedMark(const arena::Mapping& mapping, FeedTarget target)
    : file_(open_marked_file(mapping)),
      base_offset_(kFirstFeedMark + static_cast<uint64_t>(target) * kOffsetsPerTarget +
                   static_cast<uint64_t>(getpid()) % kFeedsPerTarget * kOffsetsPerFeed) {}

// The new lock comes first, so that a reader always finds one of the two.
void FeedMark::move_to(uint64_t lsn) {
  CASBOOK_ASSERT(lsn < kOffsetsPerFeed);
  const uint64_t offset = base_offset_ + lsn;
  if (!file_.is_open() || offset == offset_ || !arena::try_share_byte(file_, offset)) return;
  const uint64_t previous = std::exchange(offset_, offset);
  if (previous == 0) return;
  struct flock range = make_mark_range(F_UNLCK, previous, previous + 1);
  (void)fcntl(file_.fd(), F_OFD_SETLK, &range);
}

std::vector<FeedStatus> read_feed_marks(const arena::Mapping& mapping) {
  std::vector<FeedStatus> feeds;
  const arena::OsFile file = open_marked_file(mapping);
  for (uint64_t begin = kFirstFeedMark; file.is_open() && feeds.size() < kShownFeedsMax;) {
    const auto mark = find_first_feed_mark(file, begin);
    if (!mark) break;
    const uint64_t lsn = *mark % kOffsetsPerFeed;
    feeds.push_back({static_cast<FeedTarget>((*mark - kFirstFeedMark) / kOffsetsPerTarget), lsn});
    begin = *mark - lsn + kOffsetsPerFeed;
  }
  return feeds;
}

}  // namespace casbook::daemon
