#include "api/plan.h"

#include <algorithm>
#include <bit>
#include <cstdlib>
#include <random>

#include "arena/attachment.h"
#include "base/error.h"
#include "book/layout.h"
#include "commit/region_room.h"
#include "commit/store.h"
#include "lease/layout.h"
#include "log/block_space.h"
#include "log/follower.h"

namespace casbook::api {

using arena::CellTable;
using arena::Region;
using commit::kRecordBytesPlanned;

namespace {

struct Range {
  const char* name;
  uint64_t value, min, max;
};

Result<void> check(const Range& range) {
  if (range.value >= range.min && range.value <= range.max) return {};
  return Error{Code::bad_argument, false, 0, 0,
               std::string(range.name) + " " + std::to_string(range.value) + ": expected " +
                   std::to_string(range.min) + " to " + std::to_string(range.max)};
}

// Sized for a load of 40 %, see book/ids/table_fill.h. The orders to resize in stored journals
// depend on this and the next two functions.
uint64_t payment_buckets(const arena::Geometry& geometry) {
  return std::max<uint64_t>(4 * kIdChainMax, geometry.payments * 5 / 14 + 1);
}
// Half full with every account opened.
uint64_t directory_buckets(uint64_t accounts) {
  return std::max<uint64_t>(8, accounts * 2 / book::kDirectoryEntries + 1);
}
// Two fifths full with every lease held.
uint64_t lease_slots(uint64_t leases) { return leases * 5 / 2 + 8; }

uint64_t draw_hash_seed() {
#ifdef CASBOOK_INSTRUMENTED
  // A test may ask for the same seeds in each run; those of one thread still differ.
  if (const char* first = std::getenv("CASBOOK_HASH_SEED")) {
    thread_local std::mt19937_64 seeds(std::strtoull(first, nullptr, 10));
    return seeds();
  }
#endif
  std::random_device entropy;
  return uint64_t{entropy()} << 32 | entropy();
}

arena::Geometry plan_geometry(const CreateOptions& options) {
  arena::Geometry geometry{};
  geometry.accounts = options.accounts;
  geometry.payments = options.payments;
  geometry.leases = options.leases;
  geometry.hold_thousands = static_cast<uint16_t>((options.holds + 999) / 1000);
  geometry.ledgers = options.ledgers;
  geometry.sessions = options.sessions;
  geometry.attachments = std::min<uint64_t>(options.sessions + 16, kAttachmentsMax);
  // The floor is raised a sixteenth of the ring at once, and the margin stays free.
  geometry.records =
      std::bit_ceil(options.records + options.records / 8 + 2 * log_margin(options.sessions));
  geometry.block_bytes = kBlockBytesDefault;
  geometry.blocks =
      (options.records + options.records / 8) * kRecordBytesPlanned / kBlockBytesDefault +
      2 * options.sessions + 16;
  geometry.payment_blocks = commit::payment_blocks_for(geometry);
  geometry.id_buckets = commit::kIdBucketShape;
  geometry.hash_seed = draw_hash_seed();
  return geometry;
}

void plan_cells(arena::CreateRequest& request) {
  const arena::Geometry& g = request.geometry;
  const uint64_t counts[arena::kListedTableCount] = {
      1,          g.ledgers,          directory_buckets(g.accounts), g.accounts,
      g.accounts, payment_buckets(g), lease_slots(g.leases)};
  uint64_t unit = 0;
  for (uint32_t t = 0; t < arena::kListedTableCount; ++t) {
    const uint64_t step = commit::units_of(commit::table_words(g, t));
    unit = (unit + step - 1) / step * step;  // a cell never straddles a line it need not
    request.cell_tables[t] = {unit, arena::count_reserved_cells(g, static_cast<CellTable>(t), counts[t])};
    unit += request.cell_tables[t].count * step;
  }
  request.region_bytes[static_cast<uint32_t>(Region::cells)] = unit * commit::kUnitBytes;
}

void plan_regions(arena::CreateRequest& request) {
  const arena::Geometry& g = request.geometry;
  const auto set = [&](Region region, uint64_t bytes) {
    request.region_bytes[static_cast<uint32_t>(region)] = bytes;
  };
  set(Region::attachments, g.attachments * sizeof(arena::AttachmentSlot));
  set(Region::sessions, g.sessions * sizeof(arena::SessionSlot));
  set(Region::events, arena::kOwnEvents * sizeof(arena::EventLine));
  set(Region::followers, kFollowersMax * sizeof(log::FollowerSlot));
  set(Region::log_slots, g.records * sizeof(commit::LogSlot));
  set(Region::record_index, g.records * sizeof(commit::IndexSlot));
  set(Region::descriptors, g.sessions * kDescriptorsPerSession * sizeof(commit::Descriptor));
  set(Region::block_states, (g.blocks + g.payment_blocks) * sizeof(base::AtomicU64));
  set(Region::blocks, (g.blocks + g.payment_blocks) * g.block_bytes);
  plan_cells(request);
  commit::add_region_room(request);
}

}  // namespace

Result<arena::CreateRequest> plan_arena(std::string_view name, const CreateOptions& options) {
  const Range ranges[] = {{"accounts", options.accounts, 1, kAccountsMax},
                          {"payments", options.payments, 1, kPaymentsMax},
                          {"leases", options.leases, 1, kLeasesMax},
                          {"holds", options.holds, 0, kHoldsMax},
                          {"ledgers", options.ledgers, 1, kLedgersMax},
                          {"sessions", options.sessions, 1, kSessionsMax},
                          {"records", options.records, 64, kRecordsMax}};
  for (const Range& range : ranges)
    if (auto ok = check(range); !ok) return ok.error();
  arena::CreateRequest request;
  request.directory = options.directory;
  request.name = name;
  request.owner = options.owner;
  request.group = options.group;
  request.mode = options.mode;
  request.geometry = plan_geometry(options);
  plan_regions(request);
  return request;
}

void reserve_for_growth(arena::CreateRequest& request) {
  request.geometry.grows_in_place = 1;
  plan_regions(request);
}

uint64_t find_planned_records(const arena::Geometry& geometry) {
  const uint64_t in_block = kBlockBytesDefault / kRecordBytesPlanned;
  const uint64_t blocks = geometry.blocks - std::min(geometry.blocks, 2 * geometry.sessions + 16);
  const uint64_t margin = 2 * log_margin(static_cast<uint32_t>(geometry.sessions));
  const uint64_t slots = geometry.records - std::min(geometry.records, margin);
  return std::max<uint64_t>(64, std::min((blocks + 1) * in_block, slots) * 8 / 9);
}

}  // namespace casbook::api
