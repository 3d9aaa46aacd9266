// The arena of an earlier release. It is never mapped or written: its contents are read through a
// private copy that has the room of today's format.
#pragma once

#include <optional>

#include "api/core.h"

namespace casbook::migration {

// While it lives, no process can attach to the file or serve it.
class FormerArena {
 public:
  // Returns nothing unless the book's file has an earlier format. Errors: already_served if a
  // process has the book open, which is named; no_permission.
  static Result<std::optional<FormerArena>> lock(const std::string& directory,
                                                 const std::string& book);

  const std::string& path() const { return path_; }
  std::string directory() const;
  uint32_t format() const { return header_.format_version; }
  // These two are empty for a book without a journal.
  uint64_t journal_id() const;
  std::string journal_directory() const;
  bool is_quarantined() const;
  // Returns the memory that the file takes.
  uint64_t count_bytes() const;
  // Returns the plan of the copy, with the rights of the file. Errors: damaged, truncated.
  Result<arena::CreateRequest> plan_copy() const;
  // Returns the copy, in which the commits of dead processes are finished. Errors: no_memory;
  // damaged; truncated; book_missing for a file from before the last boot.
  Result<std::shared_ptr<api::Core>> copy() const;

 private:
  struct alignas(arena::kPageBytes) HeaderPage {
    std::byte bytes[arena::kPageBytes];
  };

  FormerArena(arena::OsFile file, std::string path);
  template <class Lines>
  const Lines& lines_at(uint64_t offset) const {
    return *reinterpret_cast<const Lines*>(page_->bytes + offset);
  }
  Result<void> read(uint64_t offset, std::span<std::byte> bytes) const;
  Result<void> lock_attachments() const;
  Result<void> copy_regions(const arena::Mapping& to, arena::Doublings doublings) const;

  arena::OsFile file_;
  std::string path_;
  struct stat status_{};
  std::unique_ptr<HeaderPage> page_ = std::make_unique<HeaderPage>();
  arena::FixedHeader header_{};
};

// Errors: no_memory, with the bytes needed.
Result<void> expect_memory_room(const std::string& directory, uint64_t bytes);

}  // namespace casbook::migration
