// What a simulated cluster must not do: the one history that all nodes have to agree on, kept by
// the simulator from what nodes call committed, and what callers were told, held against it.
//
//   agreement   an entry, once committed anywhere, is that everywhere, and for good
//   leaders     a term has one leader, and one book that was opened in it
//   told        what was called durable is in the history at once and for ever. What was called
//               undone is never in it.
//   money       every record leaves the sum of all accounts as it is, and finds the words as those
//               before left them; an id pays once
//   leases      tokens grow; a guarded payment finds its lease held by that token
#pragma once

#include <map>
#include <set>
#include <string>
#include <unordered_map>

#include <casbook/lease.h>

#include "book/layout.h"
#include "log/record.h"
#include "node/node.h"
#include "sim/support/sim_events.h"
#include "support/ledger/ledger_request.h"

namespace casbook::test {

class SimTruth {
 public:
  explicit SimTruth(SimEvents& events) : events_(events) {}

  // The first violation; empty: none.
  const std::string& violation() const { return violation_; }
  void fail(const std::string& what);

  // Of any book of the cluster: where its accounts and leases are.
  void know_tables(const commit::Store& store);
  const book::Tables& tables() const { return tables_.value(); }

  // SimLedger sets these two. A client that checks its own answers announces each request here.
  std::function<void(const log::Record&)> on_record = [](const log::Record&) {};
  std::function<void(const LedgerRequest&)> on_request = [](const LedgerRequest&) {};
  void announce(const Payment& payment) const;

  // --- nodes ---
  void on_role(uint64_t node, uint64_t term, raft::Role role);
  void on_opened(uint64_t node, uint64_t term);
  void on_committed(uint64_t node, const raft::LogEntry& entry);
  uint64_t committed_index() const { return entries_.size(); }
  // Of the last record in the history.
  Position end() const { return records_.empty() ? Position{} : records_.back().position; }

  // --- callers ---
  void told_durable(Position position);
  void told_undone(Position position);
  // Of a commit just made, which may be undone yet: no other has it, ever.
  void told_token(Position token);
  // A payment that will be sent, under this lease if the token is one.
  void expect_guard(uint64_t id, const Lease& lease) { guards_[id] = lease; }
  // Whether that payment is in the history. {}: no.
  struct Paid {
    Position position;
    bool is_executed = false;
  };
  std::optional<Paid> paid(uint64_t id) const;
  bool has(Position position) const;
  // Returns whether the acquisition with this operation ID holds a lease at the history's end.
  bool is_held_by(uint64_t operation_id) const;
  // The value of a word as of the end of the history.
  uint64_t word(commit::Unit unit, uint32_t word) const;

  uint64_t payments() const { return payments_.size(); }

 private:
  struct Word {
    uint64_t value = 0, version = 0;
  };
  struct Known {
    Position position;
    uint64_t hash = 0;
  };
  void take_records(const raft::LogEntry& entry);
  void take_record(std::span<const uint64_t> words);
  void take_change(const log::Record& record, const log::Change& change, int64_t& sum);
  void take_payment(const log::Record& record);
  void check_against_told(Position position);
  static uint64_t key(commit::Unit unit, uint32_t word) { return unit << 8 | word; }

  SimEvents& events_;
  std::string violation_;
  std::unique_ptr<arena::Mapping> mapping_;  // for `tables_`, which outlive any host's book
  std::optional<book::Tables> tables_;
  arena::CellTableExtent lease_cells_{};
  std::map<uint64_t, uint64_t> leaders_, openers_;  // by term
  std::vector<Known> entries_, records_;            // entry i at i - 1; record at lsn - 1
  std::unordered_map<uint64_t, Word> words_;
  std::map<uint64_t, Paid> payments_;
  std::map<uint64_t, Lease> guards_;
  std::set<Position> undone_told_, tokens_told_;
};

}  // namespace casbook::test
