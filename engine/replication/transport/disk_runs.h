// Detects a disk that was rolled back, as by a restored snapshot or a lost tail. Its node has
// forgotten votes and acknowledgements that majorities rely on (../node/PROTOCOL.md, 17).
//
// The file `runs` stores this disk's start count, its recent boot IDs, its commit index, and the
// last run of each peer. In a handshake, a peer sends what it knows about this disk. The node
// compares that with the file, and syncs the result before it answers.
//
// Thread-safe. open() and sync() block on the disk, and so does judge() if it detects a rollback.
#pragma once

#include <mutex>

#include "journal/state_file.h"
#include "raft/log.h"
#include "transport/wire.h"

namespace casbook::transport {

class DiskRuns {
 public:
  DiskRuns(journal::Storage& storage, const raft::Log& log) : storage_(storage), log_(log) {}
  // Reads the file and counts this start. Call it first. A file from another disk or cluster is
  // ignored. Errors: damaged, format_newer, and storage errors.
  Result<void> open(uint64_t cluster, uint64_t storage_id, uint64_t boot);

  // Returns the committed index in the file, or 0 if the file says nothing about this disk.
  static uint64_t read_committed_index(const journal::Storage& storage,
                                       const journal::JournalState& state);

  uint64_t starts() const;
  // Compares this disk with what a peer knows about it. Returns false if a detected rollback could
  // not be synced, in which case the caller must not answer the peer.
  bool judge(const KnownRun& known);
  bool is_older() const;
  void note_caught_up();

  // Returns the last entry of this log that is known to be committed, also from earlier runs.
  uint64_t committed_index() const;
  // Notes that `index` is committed and synced here. sync() writes it once `due_ns` has passed.
  void note_committed(uint64_t index, int64_t due_ns);

  KnownRun known(uint64_t node) const;
  void note_run(uint64_t node, const KnownRun& run);
  // Notes a committed entry that the peer has acknowledged as synced.
  void note_synced(uint64_t node, uint64_t index);

  // Writes the file if that is due. Call it without the node's mutex. A failure is simply retried,
  // because a stale file can only miss a rollback and never reports a false one.
  void sync(int64_t now_ns);

 private:
  static constexpr size_t kBootsKept = 32, kPeersKept = 32;
  struct Peer {
    uint64_t node;
    KnownRun run;
  };
  // The file's single block, which storage/journal/FORMAT.md describes.
  struct Block {
    uint64_t magic;
    uint32_t format, is_older;
    uint64_t cluster, storage_id, starts, committed_index;
    std::array<uint64_t, kBootsKept> boots;  // start n is at n % kBootsKept; 0 if unknown
    std::array<Peer, kPeersKept> peers;      // most recently seen first
    uint64_t checksum;
  };
  static_assert(offsetof(Block, boots) == 48 && offsetof(Block, checksum) == 1584);

  bool has_forgotten(const KnownRun& known) const;
  Result<void> save();

  journal::Storage& storage_;
  const raft::Log& log_;
  std::mutex saving_;         // serialises writes of the file; lock it before mutex_
  mutable std::mutex mutex_;  // guards the members below
  Block block_{};
  bool is_older_on_disk_ = false;
  int64_t due_ns_ = INT64_MAX;
};

}  // namespace casbook::transport
