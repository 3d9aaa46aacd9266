#include "api/plan.h"

#include <algorithm>
#include <bit>
#include <cstdlib>
#include <random>

#include "arena/attachment.h"
#include "base/assert.h"
#include "base/error.h"
#include "base/window.h"
#include "book/ids/window_fill.h"
#include "book/layout.h"
#include "commit/later_room.h"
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

// Begun ones count, one at least: payments come in bursts.
uint64_t days_of(std::chrono::milliseconds window) {
  constexpr int64_t kDayMs = 24 * 3'600'000;
  if (window > base::kShortWindowMax) return 1;  // the older IDs are on disk
  return static_cast<uint64_t>(std::max<int64_t>(window.count(), 1) + kDayMs - 1) / kDayMs;
}

// Sized for a load of 25 % with buckets of 3 ids and of 40 % with those of 7, see
// book/ids/window_fill.h. All hosts of a group come to the same by the first, in whichever release it
// was made: do not change it.
uint64_t payment_buckets(const arena::Geometry& geometry) {
  return std::max<uint64_t>(4 * kIdChainMax, geometry.id_buckets == 0
                                                 ? geometry.payments * 4 / 3 + 1
                                                 : geometry.payments * 5 / 14 + 1);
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

arena::Geometry plan_geometry(const CreateOptions& options, std::optional<uint64_t> hash_seed) {
  arena::Geometry geometry{};
  geometry.accounts = options.accounts;
  geometry.payments = options.payments_per_day ? *options.payments_per_day *
                                                     days_of(options.window) * book::kLongIdWeight
                                               : options.payments;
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
  geometry.id_buckets = hash_seed ? 0 : 1;  // a group gives its seed
  geometry.window_ms = static_cast<uint64_t>(options.window.count());
  geometry.hash_seed = hash_seed ? *hash_seed : draw_hash_seed();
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
  set(Region::events, (kEventLines + arena::kOwnEvents) * sizeof(arena::EventLine));
  set(Region::followers, kFollowersMax * sizeof(log::FollowerSlot));
  set(Region::log_slots, g.records * sizeof(commit::LogSlot));
  set(Region::record_index, g.records * sizeof(commit::IndexSlot));
  set(Region::descriptors, g.sessions * kDescriptorsPerSession * sizeof(commit::Descriptor));
  set(Region::block_states, (g.blocks + g.payment_blocks) * sizeof(base::AtomicU64));
  set(Region::blocks, (g.blocks + g.payment_blocks) * g.block_bytes);
  plan_cells(request);
  commit::add_later_room(request);
}

}  // namespace

Result<arena::CreateRequest> plan_arena(std::string_view name, const CreateOptions& options,
                                        std::optional<uint64_t> hash_seed) {
  const Range ranges[] = {{"accounts", options.accounts, 1, kAccountsMax},
                          {"payments", options.payments, 1, kPaymentsMax},
                          {"payments_per_day", options.payments_per_day.value_or(1), 1,
                           kPaymentsMax / book::kLongIdWeight / days_of(options.window)},
                          {"leases", options.leases, 1, kLeasesMax},
                          {"holds", options.holds, 0, kHoldsMax},
                          {"ledgers", options.ledgers, 1, kLedgersMax},
                          {"sessions", options.sessions, 1, kSessionsMax},
                          {"records", options.records, 64, kRecordsMax}};
  for (const Range& range : ranges)
    if (auto ok = check(range); !ok) return ok.error();
  if (!base::is_window(options.window))
    return base::bad_argument("window (ms) " + std::to_string(options.window.count()) +
                              ": expected " + base::kWindowsExpected);
  arena::CreateRequest request;
  request.directory = options.directory;
  request.name = name;
  request.owner = options.owner;
  request.group = options.group;
  request.mode = options.mode;
  request.geometry = plan_geometry(options, hash_seed);
  plan_regions(request);
  return request;
}

void reserve_for_growth(arena::CreateRequest& request) {
  CASBOOK_ASSERT(request.geometry.id_buckets != 0);
  request.geometry.grows_in_place = 1;
  plan_regions(request);
}

}  // namespace casbook::api
