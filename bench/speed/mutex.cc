// Payments in memory, beside the same payments under robust mutexes.
#include <array>
#include <stdexcept>

#include "base/assert.h"
#include "peers/designs.h"
#include "speed/memory_book.h"
#include "speed/parts.h"
#include "speed/sample.h"
#include "spread.h"

namespace casbook::bench {
namespace {

constexpr uint32_t kRoundPayments = 1 << 15;
constexpr uint32_t kBatchPayments = 64;

struct Subject {
  const char* name;
  std::function<void()> pay_batch;  // makes kBatchPayments payments
  std::vector<double> ns_per_payment{};
};

void time_round(Subject& subject) {
  const int64_t start_ns = cpu_ns();
  for (uint32_t paid = 0; paid < kRoundPayments; paid += kBatchPayments) subject.pay_batch();
  subject.ns_per_payment.push_back(static_cast<double>(cpu_ns() - start_ns) / kRoundPayments);
}

void take_turn(const Scale& scale, std::span<Subject> subjects) {
  for (uint32_t round = 0; round < scale.rounds; ++round)
    for (Subject& subject : subjects) time_round(subject);
  for (Subject& subject : subjects) {
    const double ns = median(subject.ns_per_payment);
    print_sample(subject.name, {{"rate", 1e9 / ns}, {"ns", ns}});
    subject.ns_per_payment.clear();
  }
}

void pay_under_mutexes(peers::Caller& caller, Random& random, uint64_t account_count) {
  for (uint32_t i = 0; i < kBatchPayments; ++i) {
    const auto [from, to] = random.two_below(account_count);
    const peers::Transfer transfer{
        .id = random.next(), .from = static_cast<uint32_t>(from), .to = static_cast<uint32_t>(to)};
    const peers::Answer answer = caller.pay(transfer, {});
    CASBOOK_ASSERT(answer == peers::Answer::paid);
  }
}

}  // namespace

void measure_mutex(const Scale& scale) {
  // The mutexes never evict, so their table must hold every ID of the run.
  CASBOOK_ASSERT(uint64_t{scale.turns} * scale.rounds * kRoundPayments <= scale.ids);
  const auto design = peers::make_robust_mutex_intent();
  const std::string why = design->start({.accounts = static_cast<uint32_t>(scale.many_accounts),
                                         .payments = scale.ids,
                                         .has_private_huge_pages = true});
  if (!why.empty()) throw std::runtime_error(why);
  const auto caller = design->connect();
  Random random(take_series());

  static MemoryBook memory(scale);  // removed by exit() too
  Session session = must(memory.book.open_session());
  PaymentMaker maker(memory.accounts, {}, take_series());
  std::vector<Payment> payments(kBatchPayments, Payment(PaymentId{}));
  std::vector<Result<Receipt>> results(kBatchPayments, Receipt{});
  const auto pay_singly = [&] {
    maker.fill(payments);
    for (const Payment& payment : payments) must(session.pay(payment));
  };
  const auto pay_batch = [&] {
    maker.fill(payments);
    session.pay_batch(payments, results);
    for (const Result<Receipt>& result : results)
      if (!result) must(result);
  };

  std::array subjects{
      Subject{"robust mutex", [&] { pay_under_mutexes(*caller, random, scale.many_accounts); }},
      Subject{"pay", pay_singly}, Subject{"pay_batch", pay_batch}};
  for (uint32_t turn = 0; turn < scale.turns; ++turn) take_turn(scale, subjects);
}

}  // namespace casbook::bench
