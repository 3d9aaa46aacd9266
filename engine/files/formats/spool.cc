#include "files/formats/spool.h"

#include <algorithm>
#include <cstdlib>
#include <cstring>

#include <fcntl.h>
#include <sys/mman.h>

#include "arena/file_room.h"
#include "base/error.h"
#include "base/hash.h"

namespace casbook::files {

namespace {

constexpr uint64_t kSmallBytes = 1 << 20;

// Avoids /tmp, which is often kept in memory.
std::string scratch_directory() {
  const char* const named = std::getenv("TMPDIR");
  return named && *named ? named : access("/var/tmp", W_OK) == 0 ? "/var/tmp" : "/tmp";
}

Error scratch_error(int error_number) {
  return base::error_of(Code::io_error, "cannot use a temporary file in " + scratch_directory() +
                                            ": " + std::strerror(error_number) +
                                            ". Set TMPDIR to choose another directory");
}

}  // namespace

Result<void> ScratchFile::open(bool is_small) {
  if (is_small) file_ = arena::OsFile(memfd_create("casbook-apply", MFD_CLOEXEC));
  if (is_open()) return {};
  std::string path = scratch_directory() + "/casbook-apply-XXXXXX";
  file_ = arena::OsFile(mkostemp(path.data(), O_CLOEXEC));
  if (!is_open() || unlink(path.c_str()) != 0) return scratch_error(errno);
  return {};
}

Result<void> ScratchFile::write(uint64_t offset, std::span<const std::byte> bytes) const {
  if (const int failure = arena::write_whole(file_.fd(), offset, bytes))
    return scratch_error(failure);
  return {};
}

Result<void> ScratchFile::read(uint64_t offset, std::span<std::byte> into) const {
  for (ssize_t count = 1; !into.empty() && count != 0; into = into.subspan(count), offset += count)
    if (count = pread(file_.fd(), into.data(), into.size(), static_cast<off_t>(offset)); count < 0)
      return scratch_error(errno);
  std::ranges::fill(into, std::byte{});
  return {};
}

void Spool::frame(std::string_view item, std::string& into) {
  const auto bytes = static_cast<uint32_t>(item.size());
  into.append(reinterpret_cast<const char*>(&bytes), sizeof bytes).append(item);
}

bool Spool::is_small() const { return written_ + pending_.size() < kSmallBytes; }

Result<void> Spool::add(std::string_view item) {
  frame(item, pending_);
  return pending_.size() < kSmallBytes ? Result<void>() : flush();
}

Result<void> Spool::flush() {
  if (!file_.is_open())
    if (auto opened = file_.open(is_small()); !opened) return opened;
  auto done = file_.write(written_, std::as_bytes(std::span(pending_)));
  written_ += pending_.size();
  pending_.clear();
  return done;
}

Result<std::string_view> SpoolReader::take(size_t bytes) {
  constexpr uint64_t kReadBytes = 32 << 10;
  if (offset_ + bytes > buffer_offset_ + buffer_.size()) {
    buffer_.resize(std::max<uint64_t>(bytes, std::min(kReadBytes, end_ - offset_)));
    buffer_offset_ = offset_;
    if (auto read = file_.read(offset_, std::as_writable_bytes(std::span(buffer_))); !read)
      return read.error();
  }
  return std::string_view(buffer_).substr(std::exchange(offset_, offset_ + bytes) - buffer_offset_,
                                          bytes);
}

Result<std::string_view> SpoolReader::next() {
  uint32_t bytes = 0;
  auto length = take(sizeof bytes);
  if (!length) return length;
  std::memcpy(&bytes, length->data(), sizeof bytes);
  return take(bytes);
}

Result<SpoolMap::Place> SpoolMap::locate(std::string_view key) {
  constexpr uint64_t kSlotsMin = 8 << 10;
  constexpr uint64_t kSlotsInMemoryMax = 512 << 10;
  if (tables_.empty() || tables_.back().used * 2 > tables_.back().slots) {
    Table next{.slots =
                   tables_.empty() ? std::max(kSlotsMin, 2 * expected_) : 8 * tables_.back().slots};
    if (next.slots <= kSlotsInMemoryMax)
      next.memory.resize(next.slots);
    else if (auto opened = next.file.open(false); !opened)
      return opened.error();
    tables_.push_back(std::move(next));
  }
  const XXH128_hash_t hash = XXH3_128bits(key.data(), key.size());
  const Slot wanted{hash.low64, hash.high64 | 1};
  uint64_t index = 0;
  for (Table& table : tables_) {
    // The loop ends because a table always has free slots.
    for (index = base::reduce(wanted.low, table.slots);; index = (index + 1) % table.slots) {
      Slot slot;
      if (!table.memory.empty())
        slot = table.memory[index];
      else if (auto read = table.file.read(index * sizeof slot,
                                           std::as_writable_bytes(std::span(&slot, 1)));
               !read)
        return read.error();
      if (slot.low == wanted.low && slot.high == wanted.high)
        return Place{&table, index, slot, true};
      if (slot.high == 0) break;
    }
  }
  return Place{&tables_.back(), index, wanted, false};
}

Result<std::optional<SpoolMap::Value>> SpoolMap::find(std::string_view key) {
  const auto place = locate(key);
  if (!place) return place.error();
  return place->is_found ? std::optional(place->slot.value) : std::nullopt;
}

Result<void> SpoolMap::put(std::string_view key, const Value& value) {
  auto place = locate(key);
  if (!place) return place.error();
  place->table->used += !place->is_found;
  place->slot.value = value;
  if (!place->table->memory.empty()) {
    place->table->memory[place->index] = place->slot;
    return {};
  }
  return place->table->file.write(place->index * sizeof(Slot),
                                  std::as_bytes(std::span(&place->slot, 1)));
}

Result<bool> SpoolMap::insert(std::string_view key) {
  const auto found = find(key);
  if (!found) return found.error();
  if (auto stored = put(key, {}); !stored) return stored.error();
  return !found->has_value();
}

}  // namespace casbook::files
