#include "speed/batch_payer.h"

#include <optional>
#include <thread>

#include "base/assert.h"
#include "durable/latencies.h"
#include "own_book.h"

namespace casbook::bench {
namespace {

struct BatchInFlight {
  Position last;
  int64_t begun_ns;
};

double seconds_since(int64_t start_ns) { return static_cast<double>(now_ns() - start_ns) / 1e9; }

// A payment that met backpressure is sent again, as a user would send it. The wait counts.
void require_paid(Session& session, std::span<const Payment> payments,
                  std::span<Result<Receipt>> results) {
  for (size_t i = 0; i < results.size(); ++i) {
    while (!results[i] && results[i].error().code == Code::backpressure) {
      results[i] = session.pay(payments[i]);
      if (!results[i]) std::this_thread::sleep_for(std::chrono::milliseconds(1));
    }
    if (!results[i]) must(results[i]);
    CASBOOK_ASSERT(!results[i]->replayed);
  }
}

}  // namespace

IsOver after_seconds(double limit) {
  return [limit](uint64_t, double seconds) { return seconds >= limit; };
}

IsOver after_payments(uint64_t limit) {
  return [limit](uint64_t payments, double) { return payments >= limit; };
}

BatchRun pay_in_batches(Book& book, const std::vector<Account>& accounts, const BatchLoad& load,
                        const IsOver& is_over) {
  CASBOOK_ASSERT(load.batch > 0);
  Session session = must(book.open_session());
  PaymentMaker maker(accounts, load.shape, load.series);
  std::vector<Payment> payments(load.batch, Payment(PaymentId{}));
  std::vector<Result<Receipt>> results(load.batch, Receipt{});
  Latencies latencies;
  std::optional<BatchInFlight> in_flight;
  const auto await_batch = [&] {
    if (!in_flight) return;
    must(book.wait(in_flight->last, load.level, std::chrono::minutes(1)));
    latencies.add(now_ns() - in_flight->begun_ns);
    in_flight.reset();
  };
  uint64_t paid = 0;
  const int64_t start_ns = now_ns();
  do {
    const int64_t begun_ns = now_ns();
    maker.fill(payments);
    session.pay_batch(payments, results);
    require_paid(session, payments, results);
    paid += load.batch;
    await_batch();
    in_flight = {book.position(), begun_ns};
    if (load.is_pipelined) {
      // Tells the daemon that a caller wants this batch, without waiting for it.
      (void)book.wait(in_flight->last, load.level, std::chrono::milliseconds(0));
    } else {
      await_batch();
    }
  } while (!is_over(paid, seconds_since(start_ns)));
  await_batch();
  return {.payments = paid,
          .batches = latencies.count(),
          .seconds = seconds_since(start_ns),
          .p50_us = latencies.p50(),
          .p99_us = latencies.p99(),
          .p999_us = latencies.us_at(0.999),
          .worst_us = latencies.us_at(1)};
}

}  // namespace casbook::bench
