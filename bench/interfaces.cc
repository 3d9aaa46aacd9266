// What a payment costs from C++ and from C: 16 accounts, running numbers as ids, which come as
// text, level memory.
#include <charconv>

#include <benchmark/benchmark.h>
#include <unistd.h>

#include <casbook/c.h>
#include <casbook/casbook.h>

namespace casbook::bench {
namespace {

constexpr uint32_t kAccounts = 16, kPayments = 200'000;

struct Till {
  Till() {
    (void)*session.open_ledger("EUR", 2);
    for (uint32_t i = 0; i < kAccounts; ++i)
      accounts[i] =
          *session.open_account({ExternalId::of_number(i)}, {.ledger = "EUR", .limits = kNoLimits});
  }
  ~Till() { (void)!Book::destroy(name); }

  // pay(id, debit, credit) returns whether it was executed.
  template <class Pay>
  void measure(benchmark::State& state, Pay pay) const {
    char id[16] = {};
    for (uint32_t n = 0; state.KeepRunning(); ++n) {
      std::to_chars(id, id + sizeof id, n);
      if (!pay(id, accounts[n % kAccounts], accounts[(n + 1) % kAccounts]))
        state.SkipWithError("a payment was refused");
    }
  }

  const std::string name = "bench-interfaces-" + std::to_string(getpid());
  Book book = *Book::create(name, {.payments = 1'000'000});
  Session session = *book.open_session(Level::memory);
  Account accounts[kAccounts];
};

void pay_from_cpp(benchmark::State& state) {
  Till till;
  till.measure(state, [&](const char* id, Account debit, Account credit) {
    return till.session.pay(Payment(*PaymentId::parse(id)).debit(debit, 1).credit(credit, 1));
  });
}

void pay_from_c(benchmark::State& state) {
  const Till till;
  casbook_book* book = nullptr;
  casbook_session* session = nullptr;
  if (casbook_attach(till.name.c_str(), nullptr, &book) == 0) casbook_session_open(book, &session);
  till.measure(state, [&](const char* id, Account debit, Account credit) {
    const casbook_posting postings[] = {{{debit.index, debit.ledger}, CASBOOK_DEBIT, 1},
                                        {{credit.index, credit.ledger}, CASBOOK_CREDIT, 1}};
    const casbook_payment payment{
        .size = sizeof payment, .id = id, .postings = postings, .posting_count = 2};
    casbook_receipt receipt{.size = sizeof receipt};
    return casbook_pay(session, &payment, &receipt) == CASBOOK_OK;
  });
  casbook_session_close(session);
  casbook_detach(book);
}

BENCHMARK(pay_from_cpp)->Iterations(kPayments);
BENCHMARK(pay_from_c)->Iterations(kPayments);

}  // namespace
}  // namespace casbook::bench

BENCHMARK_MAIN();
