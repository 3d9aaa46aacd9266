#include "journal/shape.h"

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "arena/header.h"
#include "base/hash.h"
#include "commit/payment_record.h"
#include "commit/region_room.h"

namespace casbook::journal {

Result<BookShape> shape_of(const arena::Mapping& mapping) {
  struct stat status;
  if (stat(mapping.path().c_str(), &status) != 0)
    return arena::os_error(errno, "stat", mapping.path());
  return BookShape{.header = mapping.header(),
                   .owner = status.st_uid,
                   .group = status.st_gid,
                   .mode = status.st_mode & 0777};
}

Result<BookShape> shape_of(const arena::CreateRequest& request) {
  const auto header = arena::lay_out(request, arena::kPageBytes);
  if (!header) return header.error();
  return BookShape{.header = *header,
                   .owner = request.owner.value_or(geteuid()),
                   .group = request.group.value_or(getegid()),
                   .mode = request.mode.value_or(arena::kModeDefault)};
}

uint64_t digest_cell_layout(const arena::FixedHeader& header) {
  struct {
    arena::Geometry geometry;
    arena::CellTableExtent tables[arena::kListedTableCount];
    uint8_t name[kBookNameBytesMax];
  } same{};
  same.geometry = header.geometry;
  // Each host's own: how many attach and what the ring holds.
  same.geometry.sessions = same.geometry.attachments = same.geometry.records = 0;
  same.geometry.blocks = same.geometry.block_bytes = same.geometry.payment_blocks = 0;
  std::copy(std::begin(header.cell_tables), std::end(header.cell_tables), same.tables);
  std::copy(std::begin(header.book_name), std::end(header.book_name), same.name);
  return base::hash_bytes(&same, sizeof same);
}

Result<arena::CreateRequest> request_of(const BookShape& shape, const std::string& directory) {
  const arena::FixedHeader& header = shape.header;
  if (auto checked = arena::check_layout(header); !checked)
    return checked.error();
  arena::CreateRequest request;
  request.directory = directory;
  const auto* name = reinterpret_cast<const char*>(header.book_name);
  request.name = std::string(name, strnlen(name, sizeof header.book_name));
  request.geometry = header.geometry;
  for (uint32_t r = 0; r < arena::kRegionCount; ++r)
    request.region_bytes[r] = header.regions[r].bytes;
  arena::Geometry& geometry = request.geometry;
  if (geometry.payment_blocks == 0) geometry.payment_blocks = commit::payment_blocks_for(geometry);
  const uint64_t blocks = geometry.blocks + geometry.payment_blocks;
  request.region_bytes[static_cast<uint32_t>(arena::Region::block_states)] =
      blocks * sizeof(base::AtomicU64);
  request.region_bytes[static_cast<uint32_t>(arena::Region::blocks)] =
      blocks * geometry.block_bytes;
  for (uint32_t t = 0; t < arena::kListedTableCount; ++t)
    request.cell_tables[t] = header.cell_tables[t];
  commit::add_region_room(request);
  request.owner = shape.owner;
  request.group = shape.group;
  request.mode = shape.mode;
  return request;
}

}  // namespace casbook::journal
