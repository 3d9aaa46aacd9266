// The memory that the demo's processes share outside the book. It is mapped before the first fork,
// so the results of a killed process survive. Each word has one writer, which its comment names.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include <casbook/casbook.h>

#include "workload/answer.h"
#include "workload/histogram.h"
#include "workload/process.h"
#include "workload/word.h"

namespace casbook::demo {

using base::SharedArray;
using workload::Answer;
using workload::monotonic_ns;
using workload::sleep_us;
using workload::Word;

constexpr int64_t kMs = 1'000'000;  // in ns
constexpr int64_t kSecond = 1'000 * kMs;
// How long a process waits for something that a slow disk can delay.
constexpr int64_t kPatienceNs = 20 * kSecond;

constexpr Level kAcknowledgedLevel = Level::durable;
// The timeout of one attempt. It is short, so that a process that only waits for the disk or for
// the daemon keeps its pulse, while one that is blocked in a commit does not.
constexpr std::chrono::milliseconds kAttemptTimeout{250};
constexpr int64_t kRetryPauseUs = 10'000;

constexpr uint64_t kBatchOrders = 1'000;
constexpr uint32_t kWorkers = 2;
constexpr uint32_t kDesks = 8;  // each settles every eighth merchant, under a lease

// A worker records a payout before sending it, and adds the answer afterwards.
struct Payout {
  Word merchant, amount;
  Word answer;  // an Answer
};

// The counters of one process. `pulse` advances as long as the process is not blocked.
struct alignas(64) Vitals {
  Word pulse;
  Word executed, refused, duplicates, wrong_duplicates;
  Word retries;                 // attempts that ended without a durable answer
  workload::Histogram latency;  // excludes calls during which the process was stopped
};

// The worker writes everything except `stops`. The supervisor takes over when the worker is dead.
struct alignas(64) WorkerBoard {
  Vitals vitals;
  Word desk_1;                         // index of the desk held + 1; 0 = none
  Word token;                          // of the lease of that desk
  Word to_pay;                         // payouts planned under that lease and not sent yet
  Word payouts;                        // in the journal
  Word superseded, missing;            // refused stale payments, by error code
  Word settled_before, settled_again;  // unfinished payouts of a predecessor
  alignas(64) Word stops;              // by the supervisor, before each SIGSTOP
};

// Writer: the risk process.
struct alignas(64) RiskBoard {
  Word pulse;
  Word snapshots, violations, overruns;
  Word position;
};

struct Board {
  Word started, stopping;  // by the supervisor
  Vitals order_service;
  Word orders;    // by the order service: the number of orders answered
  Word paced_ns;  // by the order service: the time spent waiting to pace the orders
  Word ended_ns;  // by the order service: the time from the start to its latest batch
  WorkerBoard workers[kWorkers];
  RiskBoard risk;

  uint64_t count_retries() const {
    uint64_t sum = order_service.retries.load();
    for (const WorkerBoard& worker : workers) sum += worker.vitals.retries.load();
    return sum;
  }
};

// The board, and the journals of the answers that each process received.
struct Records {
  // There is room for one more batch, which is sent after the daemon's last kill.
  Records(uint64_t orders_wanted, uint64_t payouts_max)
      : orders_max(orders_wanted / kBatchOrders * kBatchOrders),
        orders(orders_max + kBatchOrders),
        payouts{SharedArray<Payout>(payouts_max), SharedArray<Payout>(payouts_max)} {}
  Board& board() const { return *board_memory; }
  bool has_orders_left() const { return board().orders.load() < orders_max; }

  const uint64_t orders_max;
  workload::Shared<Board> board_memory;
  SharedArray<Word> orders;  // the Answer to each order, by number
  SharedArray<Payout> payouts[kWorkers];
};

// The parameters that all child processes share.
struct Setting {
  std::string book, directory;
  uint64_t seed = 0;
  const struct Economy& economy;
  const Records& records;
};

// Prints a fatal error and returns the process's exit status.
inline int fail(const std::string& who, const Error& error) {
  std::fprintf(stderr, "%s: %s\n", who.c_str(), error.message().c_str());
  return 1;
}

// Signals that this process is ready, and waits until the supervisor starts or stops the run.
inline void wait_for_start(const Board& board, Word& pulse) {
  do {
    pulse.add();
    sleep_us(200);
  } while (!board.started.load() && !board.stopping.load());
}

}  // namespace casbook::demo
