#include "sim/support/sim_stopped_disk.h"

#include <algorithm>
#include <cstddef>

#include "base/assert.h"
#include "journal/checkpoint.h"
#include "journal/entry_reader.h"

namespace casbook::test {

StoppedDisk::StoppedDisk(SimNode& node) : node_(node) {
  FaultyStorage& storage = node.storage();
  CASBOOK_ASSERT(!node.is_up() && !node.is_repairing() && storage.has_power());
  node.may_have_damage = true;
  storage.fail({});
  storage.lose_power_at(0);
  // A flip puts a new file under the name, which no unsynced change of the directory may undo.
  const auto synced = storage.sync_directory();
  const auto finished = journal::finish_installation(storage);
  const auto segments = journal::list_segments(storage, 0);
  CASBOOK_ASSERT(synced && finished && segments);
  if (segments->empty()) return;
  uint64_t synced_index = segments->back().header.first_index - 1;
  journal::EntryReader reader(storage, *segments);
  // Bounded by the log.
  for (;;) {
    const auto read = reader.next();
    CASBOOK_ASSERT(read);
    if (!*read) break;
    entries_.push_back({(*read)->header, (*read)->segment, (*read)->offset});
    synced_index = std::max(synced_index, (*read)->header.synced_index);
  }
  for (Entry& each : entries_) each.is_known_synced = each.header.index <= synced_index;
}

const StoppedDisk::Entry& StoppedDisk::entry(uint64_t index) const {
  CASBOOK_ASSERT(!entries_.empty() && index - entries_.front().header.index < entries_.size());
  return entries_[index - entries_.front().header.index];
}

bool StoppedDisk::holds(const Entry& wanted) const {
  return std::ranges::any_of(entries_, [&](const Entry& each) {
    return each.header.index == wanted.header.index && each.header.term == wanted.header.term;
  });
}

std::vector<std::string> StoppedDisk::list_checkpoints() const {
  const auto names = journal::list_checkpoints(node_.storage());
  CASBOOK_ASSERT(names);
  return *names;
}

void StoppedDisk::flip_in_header(const Entry& entry, uint64_t bit) {
  flip(journal::segment_name(entry.segment), entry.offset, sizeof entry.header, bit);
}

void StoppedDisk::flip_in_body(const Entry& entry, uint64_t bit) {
  flip(journal::segment_name(entry.segment), entry.offset + sizeof entry.header,
       entry.header.bytes - sizeof entry.header, bit);
}

void StoppedDisk::flip_in_segment_header(uint64_t segment, uint64_t bit) {
  constexpr uint64_t kAfterFormat = offsetof(journal::SegmentHeader, header_bytes);
  // A reader would correct a single bit.
  for (const uint64_t each : {bit, bit ^ 1})
    flip(journal::segment_name(segment), kAfterFormat,
         sizeof(journal::SegmentHeader) - kAfterFormat, each);
}

void StoppedDisk::flip_in_file(const std::string& name, uint64_t bit) {
  flip(name, 0, node_.storage().content(name).size(), bit);
}

bool StoppedDisk::flip_in_copy(const std::string& name, uint64_t copy, uint64_t bit) {
  CASBOOK_ASSERT(copy <= 1);
  if (!node_.storage().open(name, journal::Storage::Access::read)) return false;
  const std::vector<std::byte> content = node_.storage().content(name);
  CASBOOK_ASSERT(content.size() == 2 * journal::kBlockBytes);
  const auto second = content.begin() + journal::kBlockBytes;
  if (!std::equal(content.begin(), second, second)) return false;
  // The rest of a block is mostly padding.
  constexpr uint64_t kFieldsBytes = 72;
  flip(name, copy * journal::kBlockBytes, kFieldsBytes, bit);
  return true;
}

void StoppedDisk::flip(const std::string& name, uint64_t offset, uint64_t bytes, uint64_t bit) {
  std::vector<std::byte> content = node_.storage().content(name);
  CASBOOK_ASSERT(bytes != 0 && offset + bytes <= content.size());
  content[offset + bit / 8 % bytes] ^= std::byte{1} << bit % 8;
  node_.storage().put(name, content);
  node_.may_be_damaged = true;
}

}  // namespace casbook::test
