// What nodes say to each other about the log: Raft's messages, and the acknowledgement of receipt
// that pacing and reads are built on. PROTOCOL.md has their bytes and rules.
#pragma once

#include <variant>

#include "raft/rpc.h"

namespace casbook::transport {

using raft::AppendEntries;
using raft::AppendResult;
using raft::EntryPtr;
using raft::EntrySource;
using raft::LogEntry;
using raft::Offer;
using raft::TimeoutNow;
using raft::VoteRequest;
using raft::VoteResult;

// From a follower that has the leader's log up to `index` in memory, not on disk yet, and heard
// `round` from the leader of `term`.
struct Received {
  uint64_t term = 0, index = 0, round = 0;
};

// From the leader to all: somebody waits for the disk with entries up to `index`, so no follower is
// to keep them in memory alone any longer. Nothing is decided by it: lost, it costs a delay.
struct DiskWanted {
  uint64_t term = 0, index = 0;
  bool is_alone = false;  // nobody waits for memory: word of the disk will do
};

// Two sums that locate a value which differs (node/place_sums.h).
struct PlaceSums {
  uint64_t plain = 0, weighted = 0;  // below the prime
  bool operator==(const PlaceSums&) const = default;
};

// So many units of cells; those that changed behind the position of the digest are left out, a bit
// for each unit at which such a cell begins.
constexpr uint32_t kDigestBlockUnits = 64;
constexpr uint32_t kDigestBlocksMax = 64;
struct DigestBlock {
  uint64_t left_out = 0;
  PlaceSums sums;
};

// From the leader to all: what its book was at `position`, the end of entry `index`; of the cells a
// part, another one each time.
struct Digest {
  uint64_t term = 0, number = 0;  // counts the digests of the term
  uint64_t index = 0;
  Position position;
  uint64_t entries_before = 0;  // of the run of entries that ends at `index`
  PlaceSums entries;
  uint64_t first_unit = 0;
  std::vector<DigestBlock> blocks;
};

// Of a follower: which blocks are equal, a bit for each, and what it has where the first is not.
struct DigestAnswer {
  // Beside numbers of blocks. kUnfit: an entry, `sums.plain`, could not be applied, for all that.
  static constexpr uint8_t kNothing = 0xff, kEntries = 0xfe, kUnfit = 0xfd;
  uint64_t term = 0, number = 0, equal = 0;
  bool are_entries_equal = false;  // false: or not known
  uint8_t differing = kNothing;
  PlaceSums sums;
};

// To a follower: it is its book that is wrong, where it said that it differs.
struct DigestVerdict {
  uint64_t term = 0, number = 0;
  bool is_of_majority = false;  // false: there was none that agreed
};

// An entry as two logs are compared by (raft::Log::chain_at()). Term or chain 0: not known.
struct EntryMark {
  uint64_t index = 0, term = 0, chain = 0;
  bool operator==(const EntryMark&) const = default;
};

// To the leader of `term`, before anything of it is taken: what the sender knows to be committed,
// and where its log ends.
struct HistoryQuestion {
  uint64_t term = 0, committed_index = 0;
  Position committed;
  EntryMark last;
};

// The leader's entries at the committed index, and at the last one that both logs may share.
struct HistoryAnswer {
  uint64_t term = 0, last_index = 0;
  EntryMark committed, shared;
  bool is_undone = false;  // the committed position, in the leader's book
};

// To all, while the sender's disk is an older copy, or has records that its leader lacks: those
// behind `shared` ({}: not known) up to `last`.
struct DiskNotice {
  bool is_older = false;
  uint64_t refused_leader = 0;
  Position shared{}, last{};
  bool is_trouble() const { return is_older || refused_leader != 0; }
};

// From a follower whose book has applied the entries up to `index`. It only sets the leader's pace.
struct Applied {
  uint64_t term = 0;
  uint64_t index = 0;
};

// A piece of the bytes that carry forwarded calls or their answers (node/call_stream.h).
struct CallData {
  uint64_t term = 0;
  uint64_t boot = 0, link = 0;  // the follower's run, and its number for the link
  bool is_of_leader = false;
  bool is_closed = false;  // by the leader, which runs no further call of this link
  bool has_gap = false;    // the bytes at `received` were lost
  uint64_t received = 0;   // bytes of the other direction
  uint64_t commit = 0;     // the leader's commit index
  uint64_t offset = 0;
  std::vector<std::byte> bytes{};
};

// From the preferred leader, once it has been healthy and current for a while.
struct LeadWanted {
  uint64_t term = 0;
};

// From a leader that hands over: the clock of the lease deadlines in its book, which ends at `last`.
struct LeaseClock {
  uint64_t term = 0;
  Position last;
  int64_t clock_ns = 0;
};

// In place of LeadWanted, if the sender cannot reach some members. It has a bit for each of them, in
// the order of the committed configuration.
struct LeadWantedWithout {
  uint64_t term = 0;
  uint64_t unreached = 0;
};

using Message =
    std::variant<AppendEntries, AppendResult, VoteRequest, VoteResult, TimeoutNow, Received, Offer,
                 Digest, DigestAnswer, DigestVerdict, DiskWanted, HistoryQuestion, HistoryAnswer,
                 DiskNotice, Applied, CallData, LeadWanted, LeaseClock, LeadWantedWithout>;

// Returns 0 for a message that is of no term.
inline uint64_t term_of(const Message& message) {
  return std::visit(
      [](const auto& one) -> uint64_t {
        if constexpr (requires { one.term; }) return one.term;
        return 0;
      },
      message);
}

struct Outgoing {
  uint64_t to = 0;  // node
  Message message;
};

inline Outgoing to_outgoing(raft::OutgoingRpc&& rpc) {
  return {rpc.to, std::visit([](auto& one) { return Message(std::move(one)); }, rpc.message)};
}

// Moves a message of Raft out; leaves any other as it is, and returns nothing.
inline std::optional<raft::Rpc> take_rpc(Message& message) {
  return std::visit(
      []<class T>(T& one) -> std::optional<raft::Rpc> {
        if constexpr (std::is_constructible_v<raft::Rpc, T>) return raft::Rpc(std::move(one));
        return std::nullopt;
      },
      message);
}

}  // namespace casbook::transport
