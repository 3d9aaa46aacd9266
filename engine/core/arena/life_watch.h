// Checks whether attachments are alive, like is_attachment_alive(), but keeps the file open.
//
// The application may close the descriptor and reuse its number. The watch therefore trusts it only
// if it shows the life lock, and confirms every death with a fresh LifeProbe.
#pragma once

#include "arena/attachment.h"

namespace casbook::arena {

// Thread-safe. Opens the file on first use.
class LifeWatch {
 public:
  explicit LifeWatch(const Mapping& mapping) : mapping_(mapping) {}
  ~LifeWatch();
  LifeWatch(const LifeWatch&) = delete;
  LifeWatch& operator=(const LifeWatch&) = delete;

  // Costs one system call if the attachment is alive.
  bool is_alive(AttachmentRef ref) const;

 private:
  bool is_own(int fd) const;
  void reopen(uint64_t fd_1) const;

  const Mapping& mapping_;
  mutable base::AtomicU64 fd_1_{};  // the descriptor + 1, or 0 if none is open
};

}  // namespace casbook::arena
