// A book served by a daemon of its own, `casbook serve`, which is a child of the benchmark.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "own_book.h"
#include "random_id.h"
#include "served/process.h"

#include "arena/layout.h"

namespace casbook::bench {

constexpr Amount kFundsEach = 1'000'000'000'000;  // of an account at the start

struct ServedShape {
  uint64_t accounts = 100'000;
  uint64_t payments = 4'000'000;  // IDs in memory
  uint64_t records = 65'536;      // in the ring
  uint64_t checkpoint_bytes = 0;  // of journal between checkpoints; 0: only when asked for
  uint64_t sessions = 16;
  // This applies to one host only.
  uint32_t spin_us = 0;
  // This applies to a cluster only.
  uint32_t election_timeout_ms = 150;
};

class ServedBook {
 public:
  // Its journal goes into `folder`. Nothing is started yet.
  ServedBook(std::string folder, const ServedShape& shape);
  // Has the settings of `casbook init`, except for the ports.
  explicit ServedBook(std::string folder);
  ~ServedBook();  // removes the arena too
  ServedBook(const ServedBook&) = delete;
  ServedBook& operator=(const ServedBook&) = delete;

  // Starts the daemon and waits until the book is served. What is in the way; empty: nothing.
  std::string serve();
  // Starts a gateway on a free port of the loopback interface. Call it after serve(), which it
  // answers like.
  std::string start_gateway();
  const std::string& gateway_url() const { return gateway_url_; }
  // When the daemon said so, by now_ns().
  int64_t ready_ns() const { return ready_ns_; }
  // Opens and funds the accounts. Once, while it is served.
  void fill();
  // Makes the served book that of a group with one voter, on the loopback interface.
  bool grow_to_one_voter();
  // Attaches, and takes up the accounts that are there.
  void attach();
  // Lets go of the book, kills the daemon, removes the arena: the journal alone is left.
  void lose_arena();
  // As SIGTERM from the service manager. The exit status.
  int stop();

  pid_t daemon() const { return daemon_.pid(); }
  const std::string& name() const { return name_; }
  const Book& book() const { return *book_; }
  Book& book() { return *book_; }
  const std::vector<Account>& accounts() const { return accounts_; }
  // What the daemon says of itself.
  const arena::JournalLines& journal() const;
  // What it wrote to its output last.
  std::string said() const { return last_line(folder_ + "/daemon.log"); }
  // casbook SUBCOMMAND BOOK.
  Command command(const char* subcommand) const;

 private:
  struct View;

  std::string folder_, name_, gateway_url_;
  ServedShape shape_;
  Process daemon_, gateway_;
  int64_t ready_ns_ = 0;
  std::unique_ptr<View> view_;
  std::optional<Book> book_;
  std::vector<Account> accounts_;
};

// Returns the random UUID that this series and number stand for.
inline PaymentId make_series_id(uint64_t series, uint64_t number) {
  constexpr int kNumberBits = 40;
  return make_random_id(series << kNumberBits | number);
}

// A payment of 1 between two of the accounts, under an id of this series.
inline Payment transfer(const std::vector<Account>& accounts, Random& random, uint64_t series,
                        uint64_t number) {
  const auto [from, to] = random.two_below(accounts.size());
  return Payment(make_series_id(series, number)).debit(accounts[from], 1).credit(accounts[to], 1);
}

// Opens accounts 1 to `count` in a new ledger, none below zero, and funds them with kFundsEach.
std::vector<Account> open_accounts(Session& session, uint64_t count);

// pay(), again and again while the ring is full: the daemon's disk is slower than the payers.
// Counts how often.
Result<Receipt> pay_patiently(Session& session, const Payment& payment, uint64_t& refused);

}  // namespace casbook::bench
