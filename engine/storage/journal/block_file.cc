#include "journal/block_file.h"

#include <algorithm>
#include <optional>

#include "base/assert.h"

namespace casbook::journal {

namespace {

constexpr uint64_t kCopies = 2;

struct alignas(kBlockBytes) BlockCopy {
  std::byte content[kBlockBytes - sizeof(uint64_t)] = {};
  uint64_t checksum = 0;

  uint64_t compute_checksum() const { return base::hash_bytes(content, sizeof content, kCopies); }
  bool is_single_copy() const { return checksum == 0 && content[0] != std::byte{0}; }
};
static_assert(sizeof(BlockCopy) == kBlockBytes);

// Returns whether that copy is intact. A read that has failed does not show that it is damaged.
Result<bool> read_copy(const File& file, uint64_t number, BlockCopy& copy) {
  const auto read = file.read(number * kBlockBytes, std::as_writable_bytes(std::span(&copy, 1)));
  if (!read) return read.error();
  return copy.checksum == copy.compute_checksum() || (number == 0 && copy.is_single_copy());
}

// Returns the number of an intact copy, or nothing if both were read and are damaged.
Result<std::optional<uint64_t>> read_intact_copy(const File& file, BlockCopy& copy) {
  std::optional<Error> failure;
  for (uint64_t number = 0; number < kCopies; ++number) {
    const auto is_intact = read_copy(file, number, copy);
    if (is_intact && *is_intact) return std::optional(number);
    if (!is_intact) failure = is_intact.error();
  }
  if (failure) return *failure;
  return std::optional<uint64_t>();
}

// Without an intact copy it reads the first one, so that the caller can say what is wrong with it.
Result<void> read_better_copy(const File& file, std::span<std::byte> bytes) {
  if (file.bytes() < kCopies * kBlockBytes) return file.read(0, bytes);
  BlockCopy copy;
  const auto intact = read_intact_copy(file, copy);
  if (!intact) return intact.error();
  if (!*intact) return file.read(0, bytes);
  std::memcpy(bytes.data(), &copy, bytes.size());
  return {};
}

std::string temporary_name(const BlockFile& file) { return std::string(file.name) + ".new"; }

// A file that was left is written over where it is room for this one, else it is made anew.
Result<std::unique_ptr<File>> open_temporary(Storage& storage, const BlockFile& file) {
  const std::string name = temporary_name(file);
  if (file.keeps_room) {
    auto kept = storage.open(name, Storage::Access::write);
    if (kept || kept.error().code != Code::book_missing) return kept;
  } else if (auto removed = storage.remove(name);
             !removed && removed.error().code != Code::book_missing) {
    return removed.error();
  }
  return storage.create(name);
}

}  // namespace

Error error_in(const Storage& storage, const BlockFile& file, Code code, const std::string& what) {
  return {.code = code, .detail = storage.describe() + "/" + file.name + ": " + what};
}

Error damaged_block(const Storage& storage, const BlockFile& file) {
  return error_in(storage, file, Code::damaged, "the checksum does not match");
}

Result<void> read_block(const Storage& storage, const BlockFile& file, std::span<std::byte> bytes) {
  CASBOOK_ASSERT(bytes.size() >= sizeof(uint64_t) + sizeof(uint32_t) &&
                 bytes.size() <= kBlockBytes);
  auto opened = storage.open(file.name, Storage::Access::read);
  if (!opened) return opened.error();
  if (auto read = read_better_copy(**opened, bytes); !read)
    return read.error().code == Code::truncated
               ? error_in(storage, file, Code::damaged, "the file is too short")
               : read.error();
  uint64_t magic;
  uint32_t format;
  std::memcpy(&magic, bytes.data(), sizeof magic);
  std::memcpy(&format, bytes.data() + sizeof magic, sizeof format);
  if (magic != file.magic)
    return error_in(storage, file, Code::damaged, std::string("the file is not a ") + file.what);
  if (format != file.format)
    return error_in(storage, file, format > file.format ? Code::format_newer : Code::format_older,
                    "the file has format " + std::to_string(format) +
                        ", but this release reads format " + std::to_string(file.format));
  return {};
}

Result<void> write_block_twice(File& file, std::span<const std::byte> bytes) {
  CASBOOK_ASSERT(!bytes.empty() && bytes.size() <= kBlockBytes);
  BlockCopy copies[kCopies];
  for (BlockCopy& copy : copies) {
    std::memcpy(copy.content, bytes.data(), std::min(bytes.size(), sizeof copy.content));
    copy.checksum = copy.compute_checksum();
  }
  if (auto written = file.write(0, std::as_bytes(std::span(copies))); !written) return written;
  return file.sync();
}

Result<bool> mend_block_file(Storage& storage, const std::string& name) {
  const auto file = storage.open(name, Storage::Access::write);
  if (!file) return file.error();
  if ((*file)->bytes() < kCopies * kBlockBytes) return false;
  BlockCopy copy;
  const auto number = read_intact_copy(**file, copy);
  if (!number) return number.error();
  if (!*number)
    return Error{.code = Code::damaged,
                 .detail = storage.describe() + "/" + name + ": both copies are damaged"};
  const bool is_first_intact = **number == 0;
  if (is_first_intact) {
    BlockCopy second;
    const auto is_intact = read_copy(**file, 1, second);
    if ((is_intact && *is_intact) || copy.is_single_copy()) return false;
  }
  const auto intact = std::as_bytes(std::span(&copy, 1));
  if (auto written = (*file)->write(is_first_intact ? kBlockBytes : 0, intact); !written)
    return written.error();
  if (auto synced = (*file)->sync(); !synced) return synced.error();
  return true;
}

Result<void> replace_block(Storage& storage, const BlockFile& file,
                           std::span<const std::byte> bytes) {
  auto temporary = open_temporary(storage, file);
  if (!temporary) return temporary.error();
  if (auto done = write_block_twice(**temporary, bytes); !done) return done;
  if (auto done = storage.rename(temporary_name(file), file.name); !done) return done;
  if (auto done = storage.sync_directory(); !done) return done;
  // A failure of this is that of the next one.
  if (file.keeps_room)
    if (auto room = storage.create(temporary_name(file)))
      (void)(*room)->allocate(kCopies * kBlockBytes);
  return {};
}

}  // namespace casbook::journal
