#include "migration/book/former_arena.h"

#include <cstring>
#include <filesystem>

#include <fcntl.h>

#include "arena/available_memory.h"
#include "arena/boot_stamp.h"
#include "arena/header.h"
#include "arena/mapping_access.h"
#include "arena/sparse_file.h"
#include "base/error.h"
#include "commit/executor.h"
#include "journal/shape.h"

namespace casbook::migration {

namespace {

using arena::Region;

// The header page has the fixed header and the boot stamp before this, and the book's state after.
constexpr uint64_t kFirstStateOffset = sizeof(arena::FixedHeader) + sizeof(uint64_t);

// No process is left that could wait, so the events and the lines of waiters are not copied.
uint64_t count_copied_bytes(const arena::FixedHeader& header, Region region) {
  if (region == Region::events) return 0;
  if (region == Region::sessions) return header.geometry.sessions * sizeof(arena::SessionSlot);
  return header.regions[static_cast<uint32_t>(region)].bytes;
}

}  // namespace

FormerArena::FormerArena(arena::OsFile file, std::string path)
    : file_(std::move(file)), path_(std::move(path)) {}

Result<std::optional<FormerArena>> FormerArena::lock(const std::string& directory,
                                                     const std::string& book) {
  const auto attached = arena::attach(directory, book, arena::Access::read_only);
  if (attached || attached.error().code != Code::format_older) return std::optional<FormerArena>();
  const std::string path = *arena::book_path(directory, book);
  FormerArena former(arena::OsFile(open(path.c_str(), O_RDWR | O_CLOEXEC | O_NOFOLLOW)), path);
  if (!former.file_.is_open() || fstat(former.file_.fd(), &former.status_) != 0)
    return arena::os_error(errno, "cannot open", path);
  if (!arena::try_lock_byte(former.file_, arena::kDaemonLockOffset))
    return base::error_of(Code::already_served,
                          path +
                              " is being converted, or is served by a daemon of an earlier "
                              "release. Restart that daemon with this release");
  (void)!former.read(0, std::as_writable_bytes(std::span(&former.header_, 1)));  // see plan_copy()
  if (auto unused = former.lock_attachments(); !unused) return unused.error();
  (void)!former.read(0, former.page_->bytes);
  return std::optional(std::move(former));
}

Result<void> FormerArena::read(uint64_t offset, std::span<std::byte> bytes) const {
  // Progress: each read returns some bytes.
  while (!bytes.empty()) {
    const ssize_t count = pread(file_.fd(), bytes.data(), bytes.size(), static_cast<off_t>(offset));
    if (count < 0) return arena::os_error(errno, "cannot read", path_);
    if (count == 0)
      return base::error_of(Code::truncated, path_ + " is shorter than its header says");
    offset += static_cast<uint64_t>(count);
    bytes = bytes.subspan(static_cast<size_t>(count));
  }
  return {};
}

// A process needs one of these locks to attach.
Result<void> FormerArena::lock_attachments() const {
  const uint64_t slots = header_.regions[static_cast<uint32_t>(Region::attachments)].offset;
  std::string holders;
  for (uint64_t index = 0;
       index < std::min<uint64_t>(header_.geometry.attachments, kAttachmentsMax); ++index) {
    if (arena::try_lock_byte(file_, arena::kLifeLockOffset + index)) continue;
    uint64_t pid = 0;
    (void)!read(
        slots + index * sizeof(arena::AttachmentSlot) + offsetof(arena::AttachmentSlot, pid),
        std::as_writable_bytes(std::span(&pid, 1)));
    holders += (holders.empty() ? "process " : ", process ") + std::to_string(pid);
  }
  if (holders.empty()) return {};
  return base::error_of(Code::already_served,
                        path_ + " cannot be converted while it is open in " + holders +
                            ". Stop the gateway and the programs of the earlier release first");
}

std::string FormerArena::directory() const { return std::filesystem::path(path_).parent_path(); }

uint64_t FormerArena::journal_id() const {
  return lines_at<arena::ControlLines>(arena::kControlOffset).journal.lo.load_relaxed();
}

std::string FormerArena::journal_directory() const {
  const auto& words = lines_at<arena::JournalLines>(arena::kJournalOffset).directory;
  const auto* const text = reinterpret_cast<const char*>(words);
  return {text, strnlen(text, sizeof words)};
}

bool FormerArena::is_quarantined() const {
  const auto& control = lines_at<arena::ControlLines>(arena::kControlOffset);
  const uint64_t gate = control.gate.load_relaxed();  // This is a copy of the page.
  return gate != 0 && !(gate & 1) && control.quarantine.load_relaxed() >= gate >> 1;
}

uint64_t FormerArena::count_bytes() const {
  constexpr uint64_t kStatBlockBytes = 512;
  return static_cast<uint64_t>(status_.st_blocks) * kStatBlockBytes;
}

Result<arena::CreateRequest> FormerArena::plan_copy() const {
  return journal::request_of({.header = header_,
                              .owner = status_.st_uid,
                              .group = status_.st_gid,
                              .mode = status_.st_mode & 0777},
                             directory());
}

Result<void> FormerArena::copy_regions(const arena::Mapping& to, arena::Doublings doublings) const {
  for (const arena::RegionExtent& used : arena::list_used_ranges(header_, doublings)) {
    for (uint32_t index = 0; index < arena::kRegionCount; ++index) {
      const auto region = static_cast<Region>(index);
      const uint64_t offset = header_.regions[index].offset;
      const uint64_t bytes =
          std::min(count_copied_bytes(header_, region), to.header().regions[index].bytes);
      const uint64_t begin = std::max(offset, used.offset);
      const uint64_t end = std::min(offset + bytes, used.offset + used.bytes);
      if (begin >= end) continue;
      if (auto done = read(begin, {to.region<std::byte>(region) + (begin - offset), end - begin});
          !done)
        return done;
    }
  }
  return {};
}

Result<std::shared_ptr<api::Core>> FormerArena::copy() const {
  const auto stale = arena::find_journal_of_stale(file_, path_);
  if (!stale) return stale.error();
  if (*stale != 0)
    return base::error_of(Code::book_missing, path_ + " is from before the last boot");
  auto request = plan_copy();
  if (!request) return request.error();
  auto mapping = arena::create_private(*request);
  if (!mapping) return mapping.error();
  if (const char* fault = commit::Store::fault_of(**mapping))
    return base::error_of(Code::damaged, fault);
  const arena::Doublings doublings{
      lines_at<arena::GrowthLine>(arena::kGrowthOffset).allocated.load_relaxed()};
  if (!(*mapping)->reserved_doublings().covers(doublings))
    return base::error_of(Code::damaged, path_ + " has tables of an impossible size");
  if (doublings.word != 0 && !arena::try_allocate_ranges(**mapping, arena::Doublings{}, doublings))
    return base::error_of(Code::no_memory, "a copy of " + path_ + " does not fit");
  std::ranges::copy(std::span(page_->bytes).subspan(kFirstStateOffset),
                    arena::MappingAccess::begin(**mapping) + kFirstStateOffset);
  if (auto copied = copy_regions(**mapping, doublings); !copied) return copied.error();
  commit::Store::format_cells(**mapping);  // The file may lack the later tables.
  auto core = std::make_shared<api::Core>(std::move(*mapping));
  for (uint32_t session = 0; session < core->store.sessions(); ++session)
    commit::Executor(core->store).run_session(session);
  return core;
}

Result<void> expect_memory_room(const std::string& directory, uint64_t bytes) {
  const auto fits = arena::expect_memory(directory, bytes, arena::MemoryLimit::max);
  if (fits) return {};
  return base::reword(fits.error(), "the conversion needs " + std::to_string((bytes >> 20) + 1) +
                                        " MiB of free memory in " + directory);
}

}  // namespace casbook::migration
