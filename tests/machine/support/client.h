// Sends the ledger's random workload to the host that leads, and keeps the model in step with what
// survives. A commit counts as acknowledged as soon as the book shows it as durable.
#pragma once

#include <deque>

#include "api/core.h"
#include "machine/support/host.h"
#include "support/ledger/ledger_run.h"

namespace casbook::machine {

class Client {
 public:
  using Call = std::function<test::LedgerOutcome(test::LedgerRun&, const Book&, Session&)>;

  explicit Client(uint64_t seed) : ledger_(seed) {}

  test::LedgerRun& ledger() { return ledger_; }
  // Returns whether its book accepts commits.
  bool is_connected() const;
  // Returns false if the book of that host does not accept commits yet. Otherwise it takes the lost
  // commits out of the model, and fails if one of them should have survived.
  bool try_connect(Host& host);
  // Says that a restore has dropped the commits after this position.
  void go_back_to(Position position);

  // These need an earlier connection.
  Host& host() const { return *host_; }
  const Book& book() const { return *book_; }
  // Returns a transient refusal, and fails if the book contradicts the model.
  std::optional<Error> call(const Call& call);

 private:
  void note_acknowledgements();
  void disconnect();

  test::LedgerRun ledger_;
  Host* host_ = nullptr;
  uint64_t memory_losses_ = 0;  // of that host, when it connected
  std::shared_ptr<api::Core> core_;
  std::optional<Book> book_;
  std::optional<Session> session_;
  Position acknowledged_;
  std::deque<Position> pending_;
};

}  // namespace casbook::machine
