#include "support/memory_arena.h"

#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <map>

#include <sys/mman.h>
#include <unistd.h>

#include "arena/header.h"
#include "arena/mapping_access.h"
#include "commit/region_room.h"
#include "log/follower.h"

namespace casbook::test {

namespace {

using arena::Region;

// Describes only the parts that the tests write to, which format() has to clear.
arena::CreateRequest request_of(const ArenaShape& shape) {
  arena::CreateRequest request;
  request.name = "test";
  request.geometry.sessions = shape.sessions;
  request.geometry.attachments = 1;
  request.geometry.records = shape.ring;
  request.geometry.blocks = shape.blocks;
  request.geometry.block_bytes = shape.block_bytes;
  request.geometry.payment_blocks = static_cast<uint32_t>(shape.payment_blocks);
  const auto bytes = [&](Region region) -> uint64_t& {
    return request.region_bytes[static_cast<uint32_t>(region)];
  };
  bytes(Region::followers) = kFollowersMax * sizeof(log::FollowerSlot);
  bytes(Region::log_slots) = shape.ring * sizeof(commit::LogSlot);
  bytes(Region::record_index) = shape.ring * sizeof(commit::IndexSlot);
  bytes(Region::descriptors) = shape.sessions * kDescriptorsPerSession * sizeof(commit::Descriptor);
  if (shape.has_wide_bodies)
    bytes(Region::descriptors) += shape.sessions * sizeof(commit::WideBody);
  bytes(Region::block_states) = (shape.blocks + shape.payment_blocks) * sizeof(base::AtomicU64);
  bytes(Region::blocks) = (shape.blocks + shape.payment_blocks) * shape.block_bytes;
  const auto table = [&](arena::CellTable of) -> arena::CellTableExtent& {
    return request.cell_tables[static_cast<uint32_t>(of)];
  };
  const uint64_t bucket_units = commit::units_of(commit::kIdBuckets[0].words);
  const uint64_t buckets_end = shape.accounts + MemoryArena::kBuckets * bucket_units;
  table(arena::CellTable::accounts) = {0, shape.accounts};
  table(arena::CellTable::payments) = {shape.accounts, MemoryArena::kBuckets};
  table(arena::CellTable::leases) = {buckets_end, 1};
  bytes(Region::cells) = (buckets_end + commit::units_of(kCellWordsMax)) * commit::kUnitBytes;
  return request;
}

// The words of the head one by one, then entries, agreed values, notes.
constexpr uint64_t kAgreedField = 9;
constexpr uint64_t field_of_descriptor(uint64_t offset) {
  if (offset < offsetof(commit::Descriptor, entries)) return offset / 8;
  if (offset < offsetof(commit::Descriptor, agreed)) return kAgreedField - 1;
  return offset < offsetof(commit::Descriptor, note) ? kAgreedField : kAgreedField + 1;
}
static_assert(offsetof(commit::Descriptor, entries) == 64, "kinds of words would collide");
// The wide bodies behind them have the same kinds of words.
constexpr uint64_t field_of_descriptors(uint64_t offset, uint64_t sessions) {
  const uint64_t narrow_bytes = sessions * kDescriptorsPerSession * sizeof(commit::Descriptor);
  if (offset < narrow_bytes) return field_of_descriptor(offset % sizeof(commit::Descriptor));
  offset = (offset - narrow_bytes) % sizeof(commit::WideBody);
  if (offset < offsetof(commit::WideBody, agreed)) return kAgreedField - 1;
  return offset < offsetof(commit::WideBody, note) ? kAgreedField : kAgreedField + 1;
}

// The status of a payment record, then its other words; first the head of the block.
constexpr uint64_t kPaymentField = 3;
constexpr uint64_t field_of_payment(uint64_t in_block) {
  return in_block < commit::kUnitBytes
             ? kPaymentField - 1
             : kPaymentField + (in_block - commit::kUnitBytes) % sizeof(commit::PaymentRecord) / 8;
}

[[noreturn]] void give_up(const char* what) {
  std::fprintf(stderr, "memory arena: %s failed\n", what);
  std::abort();
}

}  // namespace

MemoryArena::MemoryArena(const ArenaShape& shape) : shape_(shape) {
  arena::CreateRequest request = request_of(shape);
  commit::add_region_room(request);
  const auto header = arena::lay_out(request, arena::kPageBytes);
  if (!header) give_up("lay_out");
  arena::OsFile file(memfd_create("casbook.test", MFD_CLOEXEC));
  if (ftruncate(file.fd(), static_cast<off_t>(header->file_bytes)) != 0) give_up("ftruncate");
  auto mapped = arena::MappingAccess::map(file, "/memory", arena::Access::read_write, *header);
  if (!mapped) give_up("map");
  mapping_ = std::move(*mapped);
  // A mutant runs in a forked child, which an arena otherwise keeps out.
  madvise(base(), header->file_bytes, MADV_DOFORK);
  store_.emplace(*mapping_);
}

MemoryArena& MemoryArena::of_shape(const ArenaShape& shape) {
  static std::map<ArenaShape, std::unique_ptr<MemoryArena>> arenas;
  auto& arena = arenas[shape];
  if (!arena) arena = std::make_unique<MemoryArena>(shape);
  return *arena;
}

void MemoryArena::format(bool gate_open, uint64_t available, Position first) {
  std::memset(&mapping_->control(), 0, sizeof(arena::ControlLines));
  const auto request = request_of(shape_);
  for (uint32_t i = 0; i < arena::kRegionCount; ++i)
    std::memset(base() + mapping_->header().regions[i].offset, 0, request.region_bytes[i]);
  std::memset(mapping_->region<std::byte>(Region::sessions), 0,
              shape_.sessions * sizeof(arena::SessionSlot));
  // Attached once and for all; its life lock cannot be probed, so nobody is ever proven dead.
  mapping_->region<arena::AttachmentSlot>(Region::attachments)
      ->state.initialise(arena::slot_word(1, arena::SlotState::live));
  commit::Store::format(*mapping_, gate_open, first);
  for (uint32_t i = 0; i < shape_.accounts; ++i)
    store_->cell(account(i)).word(0).lo.initialise(available);
}

uint32_t MemoryArena::kind_of(const void* address) const {
  const auto offset = static_cast<uint64_t>(static_cast<const std::byte*>(address) - base());
  if (offset >= mapping_->header().file_bytes) return 0;
  if (offset < arena::kPageBytes) return static_cast<uint32_t>(offset / 64);
  uint32_t region = arena::kRegionCount - 1;
  while (offset < mapping_->header().regions[region].offset) --region;
  const uint64_t inside = offset - mapping_->header().regions[region].offset;
  uint64_t field = 0;
  switch (static_cast<Region>(region)) {
    case Region::descriptors:
      field = field_of_descriptors(inside, shape_.sessions);
      break;
    case Region::cells:
      field = inside % 64 == 0 ? 0 : 1;  // state, words
      break;
    case Region::sessions:
      field = inside % sizeof(arena::SessionSlot) / 8;
      break;
    case Region::followers:
      field = inside % sizeof(log::FollowerSlot) / 8;
      break;
    case Region::blocks:
      field = inside < shape_.blocks * shape_.block_bytes
                  ? inside % 16 / 8
                  : field_of_payment(inside % shape_.block_bytes);
      break;
    default:
      field = inside % 16 / 8;
  }
  return 64 * (region + 1) + static_cast<uint32_t>(field);
}

bool MemoryArena::is_contended(const void* address) const {
  const uint32_t kind = kind_of(address);
  if (kind == 0) return false;
  if (kind < 64) return true;
  const auto region = static_cast<Region>(kind / 64 - 1);
  const uint32_t field = kind % 64;
  if (region == Region::descriptors) return field < 2 || field == kAgreedField;
  if (region == Region::blocks) return field == kPaymentField || field == kPaymentField + 1;
  return region == Region::log_slots || region == Region::cells || region == Region::followers ||
         region == Region::block_states;
}

}  // namespace casbook::test
