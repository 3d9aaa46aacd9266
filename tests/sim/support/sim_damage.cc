#include "sim/support/sim_damage.h"

#include <algorithm>
#include <iterator>

#include "journal/checkpoint.h"

namespace casbook::test {

namespace {

constexpr int64_t kDamagePauseNs = 600 * kSimMs;
constexpr int64_t kDamagedDownNs = 500 * kSimMs;
constexpr uint64_t kRecentEntries = 3;
constexpr SimWho kDamager{'d', 0};

bool has_sound_disk(SimNode& node) {
  // A host that is up has read its whole log.
  if (!node.is_up()) return false;
  const auto names = journal::list_checkpoints(node.storage());
  return names && std::ranges::all_of(*names, [&](const std::string& name) {
           return static_cast<bool>(journal::verify_checkpoint(node.storage(), name));
         });
}

}  // namespace

SimDamage::SimDamage(SimEvents& events, std::vector<std::unique_ptr<SimNode>>& nodes, uint64_t seed)
    : events_(events), nodes_(nodes), random_(seed ^ 0xda3a9e) {
  if (seed % 2 == 1)
    for (const auto& node : nodes_) holds_.push_back(node->holds().hold());
}

void SimDamage::begin() {
  events_.after(kSimSecond, [this] { strike(); });
}

void SimDamage::strike() {
  if (is_over_) return;
  events_.after(some(kDamagePauseNs), [this] { strike(); });
  if (!has_repaired_all()) return;
  if (random_.one_in(3))
    damage_all_hosts();
  else
    damage_minority();
}

bool SimDamage::has_repaired_all() {
  std::erase_if(damaged_, [this](uint64_t id) { return has_sound_disk(*nodes_[id - 1]); });
  return damaged_.empty();
}

void SimDamage::damage_minority() {
  // If the others stop too, an election follows in which the damaged hosts could tip the scale.
  const bool stops_all = random_.one_in(2);
  if (stops_all)
    for (const auto& node : nodes_) stop(*node);
  for (uint64_t i = 0; i < nodes_.size() / 2; ++i) {
    SimNode& node = *nodes_[random_.below(nodes_.size())];
    if (!damaged_.insert(node.id()).second) continue;
    if (!stops_all) stop(node);
    damage_anything(node);
  }
}

void SimDamage::damage_all_hosts() {
  std::vector<StoppedDisk> disks;
  for (const auto& node : nodes_) {
    stop(*node);
    disks.emplace_back(*node);
    damaged_.insert(node->id());
  }
  std::set<uint64_t> indexes;
  for (StoppedDisk& disk : disks) {
    Entries candidates = disk.entries();
    std::erase_if(candidates, [&](const StoppedDisk::Entry& entry) {
      const auto has_it = [&](const StoppedDisk& each) { return each.holds(entry); };
      return indexes.contains(entry.header.index) || std::ranges::count_if(disks, has_it) < 2;
    });
    if (const uint64_t index = damage_entry(disk, std::move(candidates))) indexes.insert(index);
    damage_small_file(disk);
  }
  counts_.of_all_hosts += indexes.size() == disks.size();
}

void SimDamage::damage_anything(SimNode& node) {
  events_.note(kDamager, "damages node", node.id());
  StoppedDisk disk(node);
  const Entries& entries = disk.entries();
  for (uint64_t left = random_.below(4); left > 0; --left) damage_entry(disk, entries);
  if (random_.one_in(5) && !entries.empty()) {
    const uint64_t segment = entries[random_.below(entries.size())].segment;
    events_.note(kDamager, "damages the header of segment", segment);
    disk.flip_in_segment_header(segment, random_.next());
    ++counts_.segment_headers;
  }
  const bool damages_checkpoints = random_.one_in(3);
  for (const std::string& name : disk.list_checkpoints()) {
    if (!damages_checkpoints || random_.one_in(4)) continue;
    events_.note(kDamager, "damages a checkpoint");
    disk.flip_in_file(name, random_.next());
    ++counts_.checkpoints;
  }
  damage_small_file(disk);
}

uint64_t SimDamage::damage_entry(StoppedDisk& disk, Entries candidates) {
  if (candidates.empty()) return 0;
  // The latest entries are on the fewest hosts, and may be uncommitted.
  const uint64_t count = candidates.size();
  const uint64_t range = random_.one_in(2) ? std::min(count, kRecentEntries) : count;
  const StoppedDisk::Entry& entry = candidates[count - 1 - random_.below(range)];
  events_.note(kDamager, "damages entry", entry.header.index);
  if (entry.header.bytes == sizeof entry.header || random_.one_in(2))
    disk.flip_in_header(entry, random_.next());
  else
    disk.flip_in_body(entry, random_.next());
  ++counts_.entries;
  counts_.last_entries += !entry.is_known_synced;
  return entry.header.index;
}

void SimDamage::damage_small_file(StoppedDisk& disk) {
  const char* const name = kSmallStateFiles[random_.below(std::size(kSmallStateFiles))];
  const uint64_t copy = random_.below(2);
  counts_.small_files += disk.flip_in_copy(name, copy, random_.next());
}

// A host that is only killed keeps its book, and notices a damaged checkpoint later or never.
void SimDamage::stop(SimNode& node) {
  if (node.storage().has_power() && random_.one_in(2))
    node.kill();
  else
    node.lose_power();
  events_.after(some(kDamagedDownNs), [&node] { node.start(); });
}

int64_t SimDamage::some(int64_t ns) {
  return static_cast<int64_t>(random_.below(static_cast<uint64_t>(ns) + 1));
}

}  // namespace casbook::test
