// Asks whether attachments live, as is_attachment_alive() does, without opening a file each time.
//
// The descriptor that it keeps may be closed by the host program, and its number reused. So it is
// believed only when it shows the life lock; a verdict of death is that of a fresh LifeProbe.
#pragma once

#include "arena/attachment.h"

namespace casbook::arena {

// Any thread. Opens the file at the first question.
class LifeWatch {
 public:
  explicit LifeWatch(const Mapping& mapping) : mapping_(mapping) {}
  ~LifeWatch();
  LifeWatch(const LifeWatch&) = delete;
  LifeWatch& operator=(const LifeWatch&) = delete;

  // One system call for an attachment that lives.
  bool is_alive(AttachmentRef ref) const;

 private:
  bool is_own(int fd) const;
  void reopen(uint64_t fd_1) const;

  const Mapping& mapping_;
  mutable base::AtomicU64 fd_1_{};  // the descriptor + 1; 0: none
};

}  // namespace casbook::arena
