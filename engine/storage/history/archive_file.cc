#include "history/archive_file.h"

#include <charconv>
#include <cinttypes>
#include <cstdio>

#include "arena/header.h"
#include "base/error.h"
#include "history/archive_reader.h"

namespace casbook::history {

using journal::kBlockBytes;

namespace {

Error damage_in(const journal::Storage& storage, const std::string& name, const std::string& what) {
  return describe_archive_damage(storage.describe() + "/" + name, what);
}

Result<ArchiveHeader> read_any_header(const journal::Storage& storage, const std::string& name) {
  const auto file = storage.open(name, journal::Storage::Access::read);
  if (!file) return file.error();
  if ((*file)->bytes() < kBlockBytes)
    return damage_in(storage, name, "the file ends inside its header");
  ArchiveHeader header{};
  if (auto read = (*file)->read(0, std::as_writable_bytes(std::span(&header, 1))); !read)
    return read.error();
  if (header.magic == kArchiveMagic && header.format > kArchiveFormat)
    return base::error_of(Code::format_newer, storage.describe() + "/" + name);
  if (header.checksum != sum_header(header, kArchiveMagic) || header.first.lsn() == 0 ||
      header.first.lsn() > header.last.lsn() ||
      header.incarnation_checksum != sum_incarnation(header))
    return damage_in(storage, name, "the header is damaged");
  if (header.file_bytes != (*file)->bytes())
    return damage_in(storage, name,
                     "expected " + std::to_string(header.file_bytes) + " bytes, but the file has " +
                         std::to_string((*file)->bytes()));
  const arena::FixedHeader& layout = header.layout;
  if (auto known = arena::check_layout(layout); !known)
    return base::error_of(known.error().code, storage.describe() + "/" + name);
  return header;
}

Result<void> verify_frames(const journal::Storage& storage, const std::string& name,
                           const ArchiveHeader& header, FrameCheck check) {
  const auto reader =
      ArchiveReader::open(storage, name, header, ArchiveReader::Purpose::verification);
  return reader ? (*reader)->verify(check) : reader.error();
}

}  // namespace

std::string ArchiveBounds::name() const {
  char text[64];
  std::snprintf(text, sizeof text, "records-%020" PRIu64 "-%020" PRIu64, first.value, last.value);
  return text;
}

std::optional<ArchiveBounds> parse_archive_name(const std::string& name) {
  constexpr size_t kFirstAt = 8, kLastAt = 29;
  if (name.size() != ArchiveBounds{}.name().size()) return std::nullopt;
  ArchiveBounds bounds;
  std::from_chars(name.data() + kFirstAt, name.data() + kLastAt, bounds.first.value);
  std::from_chars(name.data() + kLastAt, name.data() + name.size(), bounds.last.value);
  const bool is_range = bounds.first.lsn() != 0 && bounds.first.lsn() <= bounds.last.lsn();
  return is_range && bounds.name() == name ? std::optional(bounds) : std::nullopt;
}

Result<ArchiveHeader> read_archive_header(const journal::Storage& storage,
                                          const std::string& name) {
  auto header = read_any_header(storage, name);
  if (!header || header->name() == name) return header;
  return damage_in(storage, name,
                   "according to its header, the file should be named " + header->name());
}

Result<void> verify_archive_file(const journal::Storage& storage, const std::string& name) {
  const auto header = read_archive_header(storage, name);
  return header ? verify_archive_file(storage, *header) : header.error();
}

Result<std::vector<ArchiveHeader>> list_archive(const journal::Storage& storage) {
  const auto names = storage.list();
  if (!names) return names.error();
  std::vector<ArchiveHeader> headers;
  for (const std::string& name : *names) {
    if (!name.starts_with("records-") || name.size() != ArchiveHeader{}.name().size()) continue;
    const auto header = read_archive_header(storage, name);
    if (!header) return header.error();
    headers.push_back(*header);
  }
  return headers;
}

Result<void> read_archive_file(const journal::Storage& storage, const ArchiveHeader& header,
                               Range range, const WordSink& sink) {
  Selection wanted(intersect(range, header.records()));
  return read_archive_file(storage, header, wanted, sink);
}

Result<void> read_archive_file(const journal::Storage& storage, const ArchiveHeader& header,
                               Selection& wanted, const WordSink& sink) {
  const auto reader =
      ArchiveReader::open(storage, header.name(), header, ArchiveReader::Purpose::lookups);
  return reader ? (*reader)->read(wanted, sink) : reader.error();
}

Result<void> verify_archive_file(const journal::Storage& storage, const ArchiveHeader& header) {
  return verify_frames(storage, header.name(), header, FrameCheck::records);
}

Result<void> check_archive_file(const journal::Storage& storage, const ArchiveHeader& header) {
  return verify_frames(storage, header.name(), header, FrameCheck::checksums);
}

Result<void> verify_unnamed_file(const journal::Storage& storage, const std::string& name,
                                 FrameCheck check) {
  const auto header = read_any_header(storage, name);
  return header ? verify_frames(storage, name, *header, check) : header.error();
}

}  // namespace casbook::history
