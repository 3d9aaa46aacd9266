// Whether a mapped file still has the name that it was attached by. What is committed in a file
// that was removed, renamed or replaced is in no book that the next caller finds.
//
// The name is looked up in the directory that was opened at attach, so a process that changes its
// root, its mounts or its user sees what it saw before. What cannot be looked at counts as there.
#pragma once

#include <string>

#include "arena/os_file.h"
#include "base/atomic.h"
#include "base/limits.h"

namespace casbook::arena {

// Any thread, and a signal handler. Costs nothing while no look is due, else a system call.
class NameWatch {
 public:
  NameWatch() = default;
  ~NameWatch();
  NameWatch(const NameWatch&) = delete;
  NameWatch& operator=(const NameWatch&) = delete;

  // `path` is absolute, and named `file` just now.
  void begin(const std::string& path, const FileIdentity& file);

  // False: the name is gone, or another file has it. Looks when the last look of this process is
  // kNameLookMs old. `clock_ms`: of any clock; it may jump.
  bool holds(int64_t clock_ms) const {
    // Relaxed: an old value costs a look. Unsigned: a clock that was set back counts as passed.
    return static_cast<uint64_t>(clock_ms) - looked_ms_.load_relaxed() < kNameLookMs ||
           look(static_cast<uint64_t>(clock_ms));
  }
  // The same, as of now.
  bool holds() const { return look(kNever); }
  // CLOCK_MONOTONIC, of the first look that did not find it; 0: the last look did.
  int64_t lost_since_ns() const { return static_cast<int64_t>(lost_ns_.load_relaxed()); }

 private:
  static constexpr uint64_t kNever = 0;
  enum class Found { it, another, unknown };

  bool look(uint64_t clock_ms) const;
  bool is_there() const;
  bool is_own_directory(int fd) const;
  Found find(int directory) const;

  mutable base::AtomicU64 looked_ms_{}, lost_ns_{};
  int directory_ = -1;  // closed by hand: the host may have closed it, and use its number
  FileIdentity directory_identity_, file_;
  std::string directory_path_, name_;
};

}  // namespace casbook::arena
