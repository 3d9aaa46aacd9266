// Checks that a mapped file still has the name under which it was attached. Commits to a file that
// was removed, renamed or replaced are invisible to every process that attaches later.
//
// The lookup uses the directory that was opened at attach, so a change of root, mounts or user does
// not affect it. If the lookup is impossible, the file counts as present.
#pragma once

#include <string>

#include "arena/os_file.h"
#include "base/atomic.h"
#include "base/limits.h"

namespace casbook::arena {

// Thread-safe and async-signal-safe. Makes a system call only when a check is due.
class NameWatch {
 public:
  NameWatch() = default;
  ~NameWatch();
  NameWatch(const NameWatch&) = delete;
  NameWatch& operator=(const NameWatch&) = delete;

  // Precondition: `path` is absolute and has just been resolved to `file`.
  void begin(const std::string& path, const FileIdentity& file);

  // Returns false if the name is gone or belongs to another file. A positive result is cached for
  // kNameLookMs. `clock_ms` may come from any clock, even one that jumps.
  bool holds(int64_t clock_ms) const {
    // Relaxed: a stale value only causes a check. So does a clock that was set back.
    return static_cast<uint64_t>(clock_ms) - looked_ms_.load_relaxed() < kNameLookMs ||
           look(static_cast<uint64_t>(clock_ms));
  }
  // Checks now, without using the cached result.
  bool holds() const { return look(kNever); }
  // Returns when the name was first found missing (CLOCK_MONOTONIC), or 0 if it is present.
  int64_t lost_since_ns() const { return static_cast<int64_t>(lost_ns_.load_relaxed()); }

 private:
  static constexpr uint64_t kNever = 0;
  enum class Found { it, another, unknown };

  bool look(uint64_t clock_ms) const;
  bool is_there() const;
  bool is_own_directory(int fd) const;
  Found find(int directory) const;

  mutable base::AtomicU64 looked_ms_{}, lost_ns_{};
  int directory_ = -1;  // not an OsFile, because the application may close it and reuse the number
  FileIdentity directory_identity_, file_;
  std::string directory_path_, name_;
};

}  // namespace casbook::arena
