#include "arena/life_watch.h"

#include <fcntl.h>

namespace casbook::arena {
namespace {

// O_APPEND has no effect on a read-only descriptor, so it can mark the descriptor as ours.
constexpr int kWatchMark = O_APPEND;

bool shows_life_lock(int fd, uint32_t slot) {
  const auto offset = static_cast<off_t>(kLifeLockOffset + slot);
  struct flock range{};
  range.l_type = F_WRLCK;
  range.l_whence = SEEK_SET;
  range.l_start = offset;
  range.l_len = 1;
  return fcntl(fd, F_OFD_GETLK, &range) == 0 && range.l_type == F_WRLCK && range.l_start == offset;
}

}  // namespace

LifeWatch::~LifeWatch() {
  const int fd = static_cast<int>(fd_1_.load_relaxed()) - 1;
  if (is_own(fd)) ::close(fd);
}

bool LifeWatch::is_own(int fd) const {
  struct stat status{};
  return fd >= 0 && fstat(fd, &status) == 0 && identity_of(status) == mapping_.identity() &&
         (fcntl(fd, F_GETFL) & kWatchMark) != 0;
}

void LifeWatch::reopen(uint64_t fd_1) const {
  const int fd = open_descriptor(mapping_.path().c_str(), O_RDONLY | kWatchMark | O_CLOEXEC |
                                                              O_NOFOLLOW | O_NONBLOCK | O_NOCTTY);
  if (fd < 0) return;
  // [watch] Release: it is open before another thread uses its number.
  if (!is_own(fd) || !fd_1_.cas_acq_rel(fd_1, static_cast<uint64_t>(fd) + 1)) ::close(fd);
}

bool LifeWatch::is_alive(AttachmentRef ref) const {
  if (ref.index() >= mapping_.geometry().attachments) return false;
  const AttachmentSlot& slot = mapping_.region<AttachmentSlot>(Region::attachments)[ref.index()];
  // [life] Acquire: as in is_attachment_alive().
  if (slot.state.load_acquire() != slot_word(ref.generation(), SlotState::live)) return false;
  const uint64_t fd_1 = fd_1_.load_acquire();  // [watch]
  const int fd = static_cast<int>(fd_1) - 1;
  if (fd >= 0 && shows_life_lock(fd, ref.index())) return true;
  if (!is_own(fd)) reopen(fd_1);
  return is_attachment_alive(mapping_, ref);
}

}  // namespace casbook::arena
