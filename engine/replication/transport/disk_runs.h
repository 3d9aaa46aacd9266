// Recognises a disk that went back in time: a restored snapshot, a lost tail. Its node has
// forgotten votes and acknowledgements that majorities rest on (../node/PROTOCOL.md, 17).
//
// The file `runs` counts the starts of this disk, keeps the boots of the last ones, how far its log
// is committed, and the last run of each peer. Handshakes tell a node what the peer knows of its
// disk; the node judges itself, and syncs the verdict before it answers.
//
// Thread-safe. open(), judge() where it finds the disk older, and sync() wait for the disk.
#pragma once

#include <mutex>

#include "journal/state_file.h"
#include "raft/log.h"
#include "transport/wire.h"

namespace casbook::transport {

class DiskRuns {
 public:
  DiskRuns(journal::Storage& storage, const raft::Log& log) : storage_(storage), log_(log) {}
  // Reads the file and counts this start, before any other call. A file of another disk or group
  // says nothing. Errors: damaged, format_newer, those of the storage.
  Result<void> open(uint64_t cluster, uint64_t storage_id, uint64_t boot);

  // Returns the committed index in the file, or 0 if the file says nothing about this disk.
  static uint64_t read_committed_index(const journal::Storage& storage,
                                       const journal::JournalState& state);

  uint64_t starts() const;
  // Compares this disk with what a peer knows of it. False: the verdict cannot be synced yet, and
  // the peer gets no answer.
  bool judge(const KnownRun& known);
  bool is_older() const;
  void note_caught_up();

  // Returns the last entry of this log that is known to be committed, also from earlier runs.
  uint64_t committed_index() const;
  // Notes that it is committed and synced here, for sync() to write by `due_ns`.
  void note_committed(uint64_t index, int64_t due_ns);

  KnownRun known(uint64_t node) const;
  void note_run(uint64_t node, const KnownRun& run);
  // Notes a committed entry that the peer has acknowledged as synced.
  void note_synced(uint64_t node, uint64_t index);

  // Writes what was noted and is due; call it without the node's mutex. A file that lags proves
  // less, never something wrong, so a failure is only tried again.
  void sync(int64_t now_ns);

 private:
  static constexpr size_t kBootsKept = 32, kPeersKept = 32;
  struct Peer {
    uint64_t node;
    KnownRun run;
  };
  // One block; storage/journal/FORMAT.md has the table.
  struct Block {
    uint64_t magic;
    uint32_t format, is_older;
    uint64_t cluster, storage_id, starts, committed_index;
    std::array<uint64_t, kBootsKept> boots;  // of start n at n % kBootsKept; 0: not known
    std::array<Peer, kPeersKept> peers;      // the one that was met last comes first
    uint64_t checksum;
  };
  static_assert(offsetof(Block, boots) == 48 && offsetof(Block, checksum) == 1584);

  bool has_forgotten(const KnownRun& known) const;
  Result<void> save();

  journal::Storage& storage_;
  const raft::Log& log_;
  std::mutex saving_;         // of the file; taken before the next
  mutable std::mutex mutex_;  // of what follows
  Block block_{};
  bool is_older_on_disk_ = false;
  int64_t due_ns_ = INT64_MAX;
};

}  // namespace casbook::transport
