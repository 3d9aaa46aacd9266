// Sends this book's crossings to one payee group, and finishes them according to its decisions.
//
// All its state comes from the book, so a new leader can resume. Concurrent senders are safe.
#pragma once

#include <set>

#include "protocol/messages.h"
#include "slots/cell_changes.h"
#include "slots/pinned_session.h"

namespace casbook::sharding {

class CreditSender {
 public:
  CreditSender(PinnedSession& session, Link& link, uint32_t target)
      : session_(session), link_(link), target_(target), changes_(session.core().store) {}

  struct Backlog {
    uint64_t crossings = 0;
    uint64_t cells = 0;  // of the table of holds
    int64_t oldest_ms = INT64_MAX;
  };
  // Finds the open crossings for the next deliver(), which otherwise calls this itself.
  Backlog collect();
  // Asks once for each open crossing, and calls `finished` after each batch of decisions. Returns
  // how many were decided. An error leaves the rest to the next call.
  Result<size_t> deliver(const std::function<void()>& finished = {});

 private:
  using Batch = std::span<const Credit* const>;

  Result<void> deliver_batches(const Credits& head, size_t& decided,
                               const std::function<void()>& finished);
  Result<void> finish_batch(const book::PeerIdentity& target, Batch batch, const Decisions& answer,
                            size_t& decided);

  PinnedSession& session_;
  Link& link_;
  const uint32_t target_;
  CellChanges changes_;
  std::set<uint32_t> cells_;  // the hold cells that may have a crossing to the target
  std::vector<Credit> found_;
  std::vector<const Credit*> credits_;  // those, oldest first
  std::chrono::steady_clock::time_point asked_at_;
  // The target has settled the attempts up to this one. If a restore has brought such an attempt
  // back, it cannot be decided again. The audit reports it, and it must not hold up later ones.
  uint64_t stranded_until_ = 0;
  bool is_collected_ = false;  // since the last delivery
  bool is_settled_ = false;    // the target keeps no decision for this book
};

}  // namespace casbook::sharding
