// Draws random requests for the whole ledger. It looks at the model so that most of them can
// succeed. Like a real client, it keeps its handles, tokens and requests when the book loses them.
#pragma once

#include "support/ledger/ledger_model.h"
#include "support/random.h"

namespace casbook::test {

// The relative frequencies of the kinds of request. The first ledger and accounts are opened
// whatever the weights are.
struct LedgerWeights {
  uint32_t open_ledger = 1;
  uint32_t open_account = 6;
  uint32_t limits = 3;
  uint32_t freeze = 3;  // also unfreezes
  uint32_t close = 3;   // also reopens
  uint32_t payment = 24;
  uint32_t hold = 10;
  uint32_t capture = 7;
  uint32_t change_hold = 4;
  uint32_t void_hold = 3;
  uint32_t expire_holds = 1;
  uint32_t refund = 8;
  uint32_t balancing = 4;
  uint32_t linked = 6;
  uint32_t lease = 7;
  uint32_t retry = 7;
  uint32_t conflict = 3;  // an old payment ID with other content
};

// Dated IDs are UUIDv7s and ULIDs. Undated IDs are numbers, and texts of all three sizes.
enum class LedgerIds : uint8_t { undated, dated, mixed };

struct LedgerOptions {
  uint32_t accounts_max = 16;  // at least 2
  uint32_t ledgers_max = 2;    // 1 to 3
  LedgerWeights weights{};
  LedgerIds ids = LedgerIds::mixed;
  uint32_t open_holds_max = 24;  // Lists and retries can exceed it by a few.
  std::chrono::milliseconds hold_ttl_max = std::chrono::minutes(10);
  std::chrono::milliseconds lease_ttl_max = std::chrono::minutes(2);
  bool binds_leases = false;  // see LedgerRequest::is_bound
  // Adds invalid and extreme amounts, handles that are built by hand, and IDs with wrong dates.
  bool sends_odd_requests = false;
};

// What the workload has sent and received.
struct WorkloadMemory {
  std::vector<KeptHandle> handles;
  std::vector<Lease> grants;
  std::vector<LedgerRequestPtr> sent;  // the requests with new payment IDs
  uint64_t id_count = 0;
};

class LedgerWorkload {
 public:
  LedgerWorkload(uint64_t seed, const LedgerOptions& options) : options_(options), random_(seed) {}

  // The options may change between any two requests.
  LedgerOptions& options() { return options_; }
  Random& random() { return random_; }
  const WorkloadMemory& memory() const { return memory_; }

  // `date_ms` goes into dated IDs.
  LedgerRequestPtr draw(const ModelState& state, int64_t date_ms);
  // Keeps the handle or the token from an answer.
  void learn(const LedgerRequest& request, const LedgerAnswer& answer);

 private:
  LedgerOptions options_;
  Random random_;
  WorkloadMemory memory_;
};

}  // namespace casbook::test
