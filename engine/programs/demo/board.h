// What the demo's processes tell one another beside the book, in memory that is made before the
// first fork: it outlives a killed process, so what that one had been answered stays known.
//
// Every word has one writer, named with it.
#pragma once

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

constexpr uint32_t kWorkers = 2;
constexpr uint32_t kDesks = 8;  // each settles every eighth merchant, under a lease

// One payout of a worker: noted before it is sent, answered after.
struct Payout {
  Word merchant, amount;
  Word answer;  // an Answer
};

// Counts of one process. `pulse` moves while it is not blocked.
struct alignas(64) Vitals {
  Word pulse;
  Word executed, refused, duplicates, wrong_duplicates;
  workload::Histogram latency;  // of every answer, but those during which the process was stopped
};

// Writer: the worker, but for `stops`; of a dead worker the supervisor.
struct alignas(64) WorkerBoard {
  Vitals vitals;
  Word desk_1;                         // index of the desk held + 1; 0 = none
  Word token;                          // of the lease of that desk
  Word to_pay;                         // payouts planned under that lease and not sent yet
  Word payouts;                        // in the journal
  Word superseded, missing;            // stale payments refused, by the answer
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
  Vitals gateway;
  Word orders;    // by the gateway: answered
  Word paced_ns;  // by the gateway: waited, so that the orders last
  Word ended_ns;  // by the gateway: from the start to its end
  WorkerBoard workers[kWorkers];
  RiskBoard risk;
};

// The board and the journals: what everybody was answered.
struct Records {
  Records(uint64_t orders_max, uint64_t payouts_max)
      : orders(orders_max),
        payouts{SharedArray<Payout>(payouts_max), SharedArray<Payout>(payouts_max)} {}
  Board& board() const { return *board_memory; }

  workload::Shared<Board> board_memory;
  SharedArray<Word> orders;  // the Answer to each order, by number
  SharedArray<Payout> payouts[kWorkers];
};

// What a child needs to know; the same in all of them.
struct Setting {
  std::string book, directory;
  uint64_t seed = 0;
  const struct Economy& economy;
  const Records& records;
};

// Said by a process that cannot go on. Returns its exit status.
inline int fail(const std::string& who, const Error& error) {
  std::fprintf(stderr, "%s: %s\n", who.c_str(), error.message().c_str());
  return 1;
}

// A process that is attached says so and waits for the others. Bounded by the supervisor: it starts
// all or ends all.
inline void wait_for_start(const Board& board, Word& pulse) {
  do {
    pulse.add();
    sleep_us(200);
  } while (!board.started.load() && !board.stopping.load());
}

}  // namespace casbook::demo
