#include "transport/disk_runs.h"

#include <algorithm>

#include "journal/block_file.h"

namespace casbook::transport {

namespace {

constexpr journal::BlockFile kRunsFile{.name = "runs",
                                       .magic = 0x55524b4f4f4243,  // "CBOOKRU"
                                       .format = 1,
                                       .what = "list of runs",
                                       .keeps_room = true};
// After a rollback the start count jumps by this much, so that no second peer reports it again.
constexpr uint64_t kStartsSkipped = 1024;

}  // namespace

Result<void> DiskRuns::open(uint64_t cluster, uint64_t storage_id, uint64_t boot) {
  const auto read = journal::read_block_of<Block>(storage_, kRunsFile);
  if (!read && read.error().code != Code::book_missing) return read.error();
  if (read && read->cluster == cluster && read->storage_id == storage_id) block_ = *read;
  block_.cluster = cluster, block_.storage_id = storage_id;
  block_.boots[++block_.starts % kBootsKept] = boot;
  if (block_.committed_index > log_.last_index())
    block_.is_older = 1, block_.committed_index = log_.last_index();
  return save();
}

uint64_t DiskRuns::read_committed_index(const journal::Storage& storage,
                                        const journal::JournalState& state) {
  const auto read = journal::read_block_of<Block>(storage, kRunsFile);
  const bool is_own =
      read && read->cluster == state.cluster && read->storage_id == state.storage_id;
  return is_own ? read->committed_index : 0;
}

uint64_t DiskRuns::starts() const {
  const std::lock_guard lock(mutex_);
  return block_.starts;
}

bool DiskRuns::has_forgotten(const KnownRun& known) const {
  if (known.starts == 0 || known.storage_id != block_.storage_id) return false;
  if (known.starts > block_.starts || known.synced_index > log_.last_index()) return true;
  const uint64_t boot = block_.boots[known.starts % kBootsKept];
  return block_.starts - known.starts < kBootsKept && boot != 0 && boot != known.boot;
}

bool DiskRuns::judge(const KnownRun& known) {
  {
    const std::lock_guard lock(mutex_);
    if (has_forgotten(known) && (!block_.is_older || known.starts > block_.starts)) {
      const uint64_t boot = block_.boots[block_.starts % kBootsKept];
      block_.starts = std::max(block_.starts, known.starts) + kStartsSkipped;
      block_.boots = {};
      block_.boots[block_.starts % kBootsKept] = boot;
      block_.is_older = 1, is_older_on_disk_ = false;
    }
    if (!block_.is_older || is_older_on_disk_) return true;
  }
  return static_cast<bool>(save());
}

bool DiskRuns::is_older() const {
  const std::lock_guard lock(mutex_);
  return block_.is_older != 0;
}

void DiskRuns::note_caught_up() {
  const std::lock_guard lock(mutex_);
  block_.is_older = 0, due_ns_ = 0;
}

uint64_t DiskRuns::committed_index() const {
  const std::lock_guard lock(mutex_);
  return block_.committed_index;
}

void DiskRuns::note_committed(uint64_t index, int64_t due_ns) {
  const std::lock_guard lock(mutex_);
  if (index <= block_.committed_index) return;
  block_.committed_index = index, due_ns_ = std::min(due_ns_, due_ns);
}

KnownRun DiskRuns::known(uint64_t node) const {
  const std::lock_guard lock(mutex_);
  const auto* const peer = std::ranges::find(block_.peers, node, &Peer::node);
  return peer == block_.peers.end() ? KnownRun{} : peer->run;
}

void DiskRuns::note_run(uint64_t node, const KnownRun& run) {
  const std::lock_guard lock(mutex_);
  auto& peers = block_.peers;
  auto* const found = std::min(std::ranges::find(peers, node, &Peer::node), &peers.back());
  std::rotate(peers.begin(), found, found + 1);
  Peer& peer = peers.front();
  if (peer.node != node || peer.run.storage_id != run.storage_id) peer = {node, run};
  if (run.starts > peer.run.starts) peer.run.starts = run.starts, peer.run.boot = run.boot;
  due_ns_ = 0;
}

void DiskRuns::note_synced(uint64_t node, uint64_t index) {
  const std::lock_guard lock(mutex_);
  auto* const peer = std::ranges::find(block_.peers, node, &Peer::node);
  if (peer != block_.peers.end()) peer->run.synced_index = std::max(peer->run.synced_index, index);
}

void DiskRuns::sync(int64_t now_ns) {
  if (const std::lock_guard lock(mutex_); due_ns_ == INT64_MAX || now_ns < due_ns_) return;
  (void)save();
}

Result<void> DiskRuns::save() {
  const std::lock_guard saving(saving_);
  std::unique_lock lock(mutex_);
  const Block block = block_;
  due_ns_ = INT64_MAX;
  lock.unlock();
  auto written = journal::write_block_of(storage_, kRunsFile, block);
  lock.lock();
  if (written)
    is_older_on_disk_ = block.is_older && block.starts == block_.starts;
  else
    due_ns_ = 0;
  return written;
}

}  // namespace casbook::transport
