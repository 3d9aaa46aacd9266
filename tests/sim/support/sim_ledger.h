// Runs the model in the order of a simulated cluster's committed history, and checks three rules:
//
//  1. Each record is what the model makes of a request that a client has sent.
//  2. A durable answer is the model's answer at a position that was committed when the call
//     returned, and not before the host's durable position when the call began.
//  3. A call commits at most once, and not at all if its answer says that it did nothing.
//
// Failovers extend holds and leases. So a hold may expire at any time after its TTL, and a lease
// may count as expired at any time.
#pragma once

#include "sim/support/sim_record_match.h"

namespace casbook::test {

class SimLedger {
 public:
  // Subscribes to the records and the expected requests of `truth`, and reports violations there.
  SimLedger(SimEvents& events, SimTruth& truth);
  SimLedger(const SimLedger&) = delete;
  SimLedger& operator=(const SimLedger&) = delete;

  // Returns the state at the end of the history.
  const ModelState& state() const { return model_.state(); }

  // Returns the call's number. In both functions, `durable` is the host's durable position.
  size_t begin_call(LedgerRequestPtr request, Position durable);
  // Returns the operation ID that the call must use. Other clients use lower ones.
  static uint64_t operation_id_of(size_t number) { return 2'000'000 + number; }
  // `durable` is absent if the call did not wait for that level.
  void end_call(size_t number, const LedgerAnswer& answer, std::optional<Position> durable);
  // Checks rules 2 and 3, when the history is complete.
  void check_answers();

 private:
  struct Call {
    LedgerRequestPtr request;
    int64_t begun_ns = 0;
    Position begun_after{};
    std::optional<LedgerAnswer> answer{};
    std::optional<uint64_t> durable_lsn{};  // when the answer was given
    // The records that this call may have made, by LSN, each with the answer that goes with it.
    std::multimap<uint64_t, LedgerAnswer> commits{};

    bool denies_commit_at(uint64_t lsn) const;
    bool is_new_grant_at(uint64_t lsn) const;
    bool is_answer_of_own_commit() const;
    bool is_answer_without_commit(const LedgerModel& model) const;
    std::vector<ModelVerdict> list_verdicts(const LedgerModel& model) const;
  };
  struct Explained {
    std::string record;
    std::vector<size_t> calls;
  };

  void take(const CommittedChange& change);
  void explain(const CommittedChange& change, const std::vector<size_t>& numbers);
  void check_authors();

  SimEvents& events_;
  SimTruth& truth_;
  LedgerModel model_;
  std::vector<Call> calls_;
  std::map<std::string, std::vector<size_t>> calls_by_subject_;  // a payment ID or a name
  std::map<uint64_t, Explained> explained_;                      // by LSN
};

}  // namespace casbook::test
