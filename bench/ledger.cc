// Holds, refunds, lists and references by one process, beside a plain payment.
#include "own_book.h"

namespace casbook::bench {
namespace {

void pay_plain(OwnBook& own, Random& random) { must(own.session().pay(own.payment(random))); }

void pay_with_reference(OwnBook& own, Random& random) {
  must(own.session().pay(own.payment(random).reference("RF18 5390 0754 7034, invoice 2026-17")));
}

void hold_and_capture(OwnBook& own, Random& random) {
  const Payment sale = own.payment(random);
  const Payment hold = Payment(own.fresh_id()).debit(sale.postings()[0].account, 2);
  must(own.session().hold(hold, std::chrono::hours(1)));
  must(own.session().capture(hold.id(), sale));
}

void pay_and_refund(OwnBook& own, Random& random) {
  const Payment sale = own.payment(random);
  must(own.session().pay(sale));
  must(own.session().refund({sale.id()}, Payment(own.fresh_id())));
}

template <size_t kPayments>
void pay_list(OwnBook& own, Random& random) {
  std::vector<Payment> list(kPayments, Payment(PaymentId{}));
  for (Payment& payment : list) payment = own.payment(random);
  must(own.session().pay_linked(list));
}

// A fixed number of rounds: without a daemon, IDs and refunded sums stay in their tables.
void register_benchmarks(const Sizes& sizes) {
  using Round = void (*)(OwnBook&, Random&);
  constexpr std::pair<const char*, Round> kRounds[] = {
      {"ledger/plain", pay_plain},
      {"ledger/reference", pay_with_reference},
      {"ledger/hold_and_capture", hold_and_capture},
      {"ledger/pay_and_refund", pay_and_refund},
      {"ledger/list_of_2", pay_list<2>},
      {"ledger/list_of_32", pay_list<32>}};
  for (const auto& row : kRounds)
    benchmark::RegisterBenchmark(row.first, [&sizes, round = row.second](benchmark::State& state) {
      static double plain_ns = 0;
      OwnBook& own = shared_book(sizes.few, sizes);
      Random random(2);
      const double ns = time_loop(state, [&] { round(own, random); });
      if (round == pay_plain) plain_ns = ns;
      if (plain_ns > 0) state.counters["x_payment"] = ns / plain_ns;
    })->Iterations(static_cast<int64_t>(sizes.payments / 200));
}

}  // namespace
}  // namespace casbook::bench

int main(int argc, char** argv) {
  using namespace casbook::bench;
  return run(argc, argv, [](const Sizes&) {}, register_benchmarks);
}
