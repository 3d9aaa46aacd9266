// Measures what two checks add to a payment: the entry into the session, and the stamps of the
// handles. Payments with and without a check take short turns in the same book.
#include "api/session_impl.h"
#include "base/clock.h"
#include "own_book.h"

namespace casbook::bench {
namespace {

constexpr uint64_t kTurnPayments = 256;

enum class Skipped { nothing, entry, stamps };

// Returns the nanoseconds of one turn.
int64_t time_turn(OwnBook& own, Random& random, Skipped skipped) {
  std::vector<Payment> payments(kTurnPayments, Payment(PaymentId{}));
  for (Payment& payment : payments) {
    const auto [from, to] = random.two_below(own.accounts().size());
    Account payer = own.accounts()[from];
    Account payee = own.accounts()[to];
    if (skipped == Skipped::stamps) {
      payer.stamp = 0;
      payee.stamp = 0;
    }
    payment = Payment(own.fresh_id()).debit(payer, 1).credit(payee, 1);
  }
  // Inside another entry, a call only compares its thread's ID.
  std::optional<api::SessionEntry> outer;
  if (skipped == Skipped::entry) outer.emplace(SessionAccess::impl_of(own.session()).user);
  const int64_t start_ns = base::monotonic_ns();
  for (const Payment& payment : payments) must(own.session().pay(payment));
  return base::monotonic_ns() - start_ns;
}

void compare_turns(benchmark::State& state, Skipped skipped, const Sizes& sizes) {
  OwnBook& own = shared_book(state.range(0), sizes);
  Random random(2);
  double with_ns = 0;
  double without_ns = 0;
  while (state.KeepRunningBatch(kTurnPayments)) {
    with_ns += static_cast<double>(time_turn(own, random, Skipped::nothing));
    without_ns += static_cast<double>(time_turn(own, random, skipped));
  }
  state.counters["with_ns"] = {with_ns, benchmark::Counter::kAvgIterations};
  state.counters["without_ns"] = {without_ns, benchmark::Counter::kAvgIterations};
  state.counters["ratio"] = with_ns / without_ns;
}

void register_benchmarks(const Sizes& sizes) {
  for (const uint64_t accounts : {sizes.few, sizes.many}) {
    const auto count = static_cast<int64_t>(accounts);
    benchmark::RegisterBenchmark("session_entry", compare_turns, Skipped::entry, sizes)->Arg(count);
    benchmark::RegisterBenchmark("stamps", compare_turns, Skipped::stamps, sizes)->Arg(count);
  }
}

void register_no_floors(const Sizes& /*sizes*/) {}

}  // namespace
}  // namespace casbook::bench

int main(int argc, char** argv) {
  using namespace casbook::bench;
  return run(argc, argv, register_no_floors, register_benchmarks);
}
