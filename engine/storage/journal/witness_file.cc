#include "journal/witness_file.h"

#include <algorithm>
#include <array>

#include "arena/bad_block.h"
#include "journal/block_file.h"

namespace casbook::journal {

namespace {

constexpr uint64_t kWitnessMagic = 0x49574b4f4f4243;  // "CBOOKWI"
constexpr uint32_t kWitnessFormat = 1;

struct WitnessSector {
  uint64_t magic;
  uint32_t format, has_served;
  uint64_t journal_id, reserved_term, durable, storage_id, committed_index, cut_term;
  std::array<char, 440> path;
  uint64_t checksum;  // of the bytes above
};
static_assert(offsetof(WitnessSector, journal_id) == 16 && offsetof(WitnessSector, cut_term) == 56);
static_assert(offsetof(WitnessSector, path) == 64 && sizeof(WitnessSector) == kSectorBytes);

}  // namespace

Result<Witnessed> read_witness(const Storage& storage, const std::string& name) {
  const auto file = storage.open(name, Storage::Access::read);
  if (!file && file.error().code == Code::book_missing) return Witnessed{};
  if (!file) return file.error();
  WitnessSector sector{};
  const auto bytes = std::as_writable_bytes(std::span(&sector, 1));
  const auto read = (*file)->read(0, bytes.first(std::min((*file)->bytes(), kSectorBytes)));
  if (!read && !arena::is_bad_block(read.error())) return read.error();
  const std::string_view text(reinterpret_cast<const char*>(&sector), sizeof sector);
  if (!read || text.starts_with("casbook has served") ||
      (sector.magic == kWitnessMagic && sector.format > kWitnessFormat))
    return Witnessed{.has_served = true};
  if (sector.magic != kWitnessMagic || sector.checksum != checksum_of(sector)) return Witnessed{};
  return Witnessed{.has_served = sector.has_served != 0,
                   .journal_id = sector.journal_id,
                   .reserved_term = sector.reserved_term,
                   .durable = {sector.durable},
                   .storage_id = sector.storage_id,
                   .committed_index = sector.committed_index,
                   .cut_term = sector.cut_term,
                   .path = std::string(sector.path.begin(), std::ranges::find(sector.path, 0))};
}

Result<void> write_witness(Storage& storage, const std::string& name, const Witnessed& witnessed) {
  WitnessSector sector{.magic = kWitnessMagic,
                       .format = kWitnessFormat,
                       .has_served = witnessed.has_served ? 1U : 0U,
                       .journal_id = witnessed.journal_id,
                       .reserved_term = witnessed.reserved_term,
                       .durable = witnessed.durable.value,
                       .storage_id = witnessed.storage_id,
                       .committed_index = witnessed.committed_index,
                       .cut_term = witnessed.cut_term,
                       .path = {},
                       .checksum = 0};
  if (witnessed.path.size() <= sector.path.size())
    std::ranges::copy(witnessed.path, sector.path.begin());
  sector.checksum = checksum_of(sector);
  alignas(kBlockBytes) std::array<std::byte, kBlockBytes> block{};
  std::memcpy(block.data(), &sector, sizeof sector);

  auto file = storage.open(name, Storage::Access::write);
  const bool is_new = !file && file.error().code == Code::book_missing;
  if (is_new) file = storage.create(name);
  if (!file) return file.error();
  if (auto written = (*file)->write(0, block); !written) return written;
  if (auto synced = (*file)->sync(); !synced) return synced;
  return is_new ? storage.sync_directory() : Result<void>();
}

}  // namespace casbook::journal
