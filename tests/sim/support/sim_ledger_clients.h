// One program on each simulated host that sends the random workload of the whole ledger. Its calls
// commit locally while the host leads, and are forwarded otherwise. The programs share their
// handles, tokens and old requests, and keep them through every failure.
#pragma once

#include "sim/support/sim_ledger.h"
#include "sim/support/sim_payers.h"
#include "sim/support/sim_process.h"
#include "support/ledger/ledger_workload.h"

namespace casbook::test {

class SimLedgerClients {
 public:
  // How often each kind of call has succeeded at the level `durable`, and similar events.
  using Counts = std::map<std::string, uint64_t>;

  // The clients begin when `payers` have opened their accounts, which these clients never use.
  SimLedgerClients(SimEvents& events, SimTruth& truth, SimLedger& ledger, const SimPayers& payers,
                   uint64_t seed);

  void add(SimNode& host);
  void lose_host(uint64_t node) { clients_.at(node).process.kill(); }
  // No client begins another call.
  void finish() { is_finishing_ = true; }
  bool is_idle() const;
  const std::vector<KeptHandle>& handles() const { return workload_.memory().handles; }
  const Counts& counts() const { return counts_; }

 private:
  struct Client {
    Client(SimEvents& events, SimNode& host) : process(events, host) {}

    SimProcess process;
    std::optional<Level> level;  // It stays for several calls, so a leader can run ahead.
  };

  void step(Client& client);
  void call(Client& client, const Book& book, Session& session);
  void count(const LedgerRequest& request, const LedgerAnswer& answer, bool is_forwarded);

  SimEvents& events_;
  SimTruth& truth_;
  SimLedger& ledger_;
  const SimPayers& payers_;
  LedgerWorkload workload_;
  Random random_;
  Counts counts_;
  bool is_finishing_ = false;
  std::map<uint64_t, Client> clients_;  // by node
};

}  // namespace casbook::test
