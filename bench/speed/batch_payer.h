// One caller that pays in batches through the library.
#pragma once

#include <functional>
#include <vector>

#include "speed/payment_maker.h"

namespace casbook::bench {

struct BatchLoad {
  PaymentShape shape{};
  uint32_t batch = 0;
  Level level = Level::durable;
  // Commits the next batch before it waits for the previous one, so that two are in flight.
  bool is_pipelined = true;
  uint64_t series = take_series();
};

// A batch's latency lasts from the making of its first payment until the caller has seen that its
// last payment has reached the level.
struct BatchRun {
  uint64_t payments = 0;
  uint64_t batches = 0;
  double seconds = 0;
  double p50_us = 0;
  double p99_us = 0;
  double p999_us = 0;
  double worst_us = 0;

  double rate() const { return static_cast<double>(payments) / seconds; }
};

// Is asked after each batch, with the payments and the seconds so far.
using IsOver = std::function<bool(uint64_t payments, double seconds)>;

IsOver after_seconds(double limit);
IsOver after_payments(uint64_t limit);

// Pays at least one batch. Ends the process if a payment fails or is a replay.
BatchRun pay_in_batches(Book& book, const std::vector<Account>& accounts, const BatchLoad& load,
                        const IsOver& is_over);

}  // namespace casbook::bench
