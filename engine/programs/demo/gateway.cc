#include "demo/gateway.h"

#include <algorithm>

#include "demo/traffic.h"

namespace casbook::demo {

namespace {

constexpr uint64_t kPrefetchAhead = 8;
constexpr uint64_t kPacedTogether = 1'000;
constexpr uint64_t kResubmittedOneIn = 20;
constexpr uint64_t kResubmittedBackMax = 50'000;  // orders

class Gateway {
 public:
  Gateway(const Setting& setting, Session session)
      : records_(setting.records),
        vitals_(setting.records.board().gateway),
        traffic_(setting.economy, setting.seed),
        session_(std::move(session)) {}

  int run() {
    wait_for_start(records_.board(), vitals_.pulse);
    const int64_t start = monotonic_ns();
    Word& stopping = records_.board().stopping;
    for (uint64_t number = 0; number < records_.orders.size() && !stopping.load(); ++number) {
      if (number % kPacedTogether == 0) pace(start, number);
      session_.prefetch(payment_of(traffic_.order(number + kPrefetchAhead)));
      if (!submit(number)) return 1;
      if (number % kResubmittedOneIn == 0 && !resubmit(earlier(number))) return 1;
    }
    records_.board().ended_ns.store(static_cast<uint64_t>(monotonic_ns() - start));
    return 0;
  }

 private:
  // Waits while it is ahead of the time at which all orders would last just long enough.
  void pace(int64_t start, uint64_t number) {
    const double share = static_cast<double>(number) / static_cast<double>(records_.orders.size());
    const auto due_ns = static_cast<int64_t>(share * kOrdersLastNs);
    const int64_t now = monotonic_ns();
    if (now - start >= due_ns) return;
    sleep_us((due_ns - (now - start)) / 1'000 + 1);
    records_.board().paced_ns.add(static_cast<uint64_t>(monotonic_ns() - now));
    vitals_.pulse.add();
  }

  bool submit(uint64_t number) {
    const Answer answer = send(number, nullptr);
    if (answer.is_none()) return false;
    records_.orders[number].store(answer.word());
    records_.board().orders.store(number + 1);
    (answer.is_executed() ? vitals_.executed : vitals_.refused).add();
    return true;
  }

  // As a gateway does that lost the answer: the same order once more.
  bool resubmit(uint64_t number) {
    bool replayed = false;
    const Answer answer = send(number, &replayed);
    if (answer.is_none()) return false;
    const bool is_first_answer = replayed && answer.word() == records_.orders[number].load();
    (is_first_answer ? vitals_.duplicates : vitals_.wrong_duplicates).add();
    return true;
  }

  // None after an answer that means that the demo is broken.
  Answer send(uint64_t number, bool* replayed) {
    const Payment payment = payment_of(traffic_.order(number));
    const int64_t start = monotonic_ns();
    const Result<Receipt> answer = session_.pay(payment);
    vitals_.latency.record(static_cast<uint64_t>(monotonic_ns() - start));
    vitals_.pulse.add();
    if (replayed) *replayed = answer ? answer->replayed : answer.error().replayed;
    const Answer told = Answer::of(answer);
    if (told.is_none()) fail("gateway: order " + std::to_string(number), answer.error());
    return told;
  }

  // The order just sent, or one of some time ago, in turn.
  static uint64_t earlier(uint64_t number) {
    const uint64_t turn = number / kResubmittedOneIn;
    if (turn % 2 == 0) return number;
    return number - std::min(number, turn * 7919 % kResubmittedBackMax);
  }

  const Records& records_;
  Vitals& vitals_;
  const Traffic traffic_;
  Session session_;
};

}  // namespace

int run_gateway(const Setting& setting) {
  auto book = Book::attach(setting.book, setting.directory);
  if (!book) return fail("gateway", book.error());
  auto session = book->open_session();
  if (!session) return fail("gateway", session.error());
  return Gateway(setting, std::move(*session)).run();
}

}  // namespace casbook::demo
