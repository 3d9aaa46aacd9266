// Clients that stay on one host each, whichever role it has, and forward all their calls. They pay
// singly and in pipelines, pay under leases, and read. Beyond the checks of SimCaller:
//
//   payments  an answer stands in the history as it was given, a payment that failed with another
//             code than outcome_unknown never does, and a pipeline keeps its order
//   leases    an acquisition is entered once and is never refused by its own grant, and a lease is
//             not held after its release
#pragma once

#include "sim/support/sim_caller.h"
#include "sim/support/sim_payers.h"

namespace casbook::test {

class SimHostClients {
 public:
  struct Counts {
    uint64_t paid = 0, guarded = 0, reads = 0;
    uint64_t resent = 0, undone = 0;  // attempts after the first; answers that a failover undid
  };

  // The clients begin when `payers` have opened the accounts.
  SimHostClients(SimEvents& events, SimTruth& truth, const SimPayers& payers, uint64_t seed);
  ~SimHostClients();

  void add(SimNode& host);
  // The host has lost its power. Its client begins anew.
  void lose_host(uint64_t node);
  // No client begins another call by itself.
  void finish() { is_finishing_ = true; }
  bool is_idle() const;
  // Has the client of that host make a call that must succeed.
  void expect_service(uint64_t node, int64_t patience_ns);

  // The rest is for the end, when nothing is under way.
  void check_answers();
  Counts counts() const;

 private:
  struct Client;
  struct Sent {
    std::optional<Result<Receipt>> answer{};  // none: its outcome is unknown
  };

  void step(Client& client);
  void act(Client& client, const api::Core& core);
  void pay(Client& client, const api::Core& core);
  void take_payment_answer(Client& client, uint64_t id, const Result<Receipt>& answer);
  void acquire(Client& client);
  void take_grant(Client& client, uint64_t operation, const Result<Grant>& grant);
  void release(Client& client);
  int64_t draw_patience_ns();
  int64_t some(int64_t ns) {
    return static_cast<int64_t>(random_.below(static_cast<uint64_t>(ns) + 1));
  }

  SimEvents& events_;
  SimTruth& truth_;
  const SimPayers& payers_;
  Random random_;
  SimCallTraffic traffic_;
  std::map<uint64_t, std::unique_ptr<Client>> clients_;  // by node
  std::map<uint64_t, Sent> sent_;                        // by payment ID
  Counts counts_;
  uint64_t last_id_ = 1'000'000;  // of payments and operations, apart from those of the payers
  bool is_finishing_ = false;
};

}  // namespace casbook::test
