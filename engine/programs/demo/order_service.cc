#include "demo/order_service.h"

#include <algorithm>
#include <vector>

#include "base/assert.h"
#include "demo/durable_call.h"
#include "demo/traffic.h"

namespace casbook::demo {

namespace {

// The orders are paced to last at least this long, because the incidents need their time.
constexpr int64_t kOrdersLastNs = 7 * kSecond;
constexpr uint64_t kResubmittedOneIn = 20;
constexpr uint64_t kResubmittedBackMax = 50'000;  // orders

class OrderService {
 public:
  OrderService(const Setting& setting, Session session)
      : records_(setting.records),
        board_(setting.records.board()),
        vitals_(board_.order_service),
        traffic_(setting.economy, setting.seed),
        session_(std::move(session)) {}

  int run() {
    wait_for_start(board_, vitals_.pulse);
    const int64_t start_ns = monotonic_ns();
    while (!board_.stopping.load() && records_.has_orders_left()) {
      const int64_t batch_start_ns = monotonic_ns();
      if (!submit_batch()) return 1;
      pace(batch_start_ns);
      board_.ended_ns.store(static_cast<uint64_t>(monotonic_ns() - start_ns));
    }
    while (!board_.stopping.load()) {
      vitals_.pulse.add();
      sleep_us(1'000);
    }
    // The daemon is dead by now, so the book must not acknowledge a new order. If it does, the
    // rebuilt book lacks that order, and the demo fails.
    return submit_batch() ? 0 : 1;
  }

 private:
  // Gives each batch its share of kOrdersLastNs. Time that an outage took is not made up.
  void pace(int64_t batch_start_ns) {
    const auto share_ns = static_cast<int64_t>(kOrdersLastNs * kBatchOrders / records_.orders_max);
    const int64_t now_ns = monotonic_ns();
    const int64_t left_ns = batch_start_ns + share_ns - now_ns;
    if (left_ns <= 0) return;
    sleep_us(left_ns / 1'000 + 1);
    board_.paced_ns.add(static_cast<uint64_t>(monotonic_ns() - now_ns));
    vitals_.pulse.add();
  }

  // Sends the next orders, and records their answers. Returns false after an unexpected answer.
  bool submit_batch() {
    const uint64_t first = board_.orders.load();
    fill_batch(first);
    const int64_t start_ns = monotonic_ns();
    if (!pay_durably(session_, payments_, answers_, board_, vitals_)) return true;
    vitals_.latency.record(static_cast<uint64_t>(monotonic_ns() - start_ns));
    for (size_t i = 0; i < numbers_.size(); ++i) {
      const Answer answer = Answer::of(answers_[i]);
      if (answer.is_none()) {
        fail("order service: order " + std::to_string(numbers_[i]), answers_[i].error());
        return false;
      }
      if (i < kBatchOrders)
        record_answer(numbers_[i], answer);
      else
        check_repetition(numbers_[i], answers_[i]);
    }
    board_.orders.store(first + kBatchOrders);
    return true;
  }

  // The new orders come first. The repetitions after them are those of a client that lost an
  // answer.
  void fill_batch(uint64_t first) {
    const uint64_t end = first + kBatchOrders;
    CASBOOK_ASSERT(end <= records_.orders.size());
    numbers_.clear();
    for (uint64_t number = first; number < end; ++number) numbers_.push_back(number);
    for (uint64_t number = first; number < end; number += kResubmittedOneIn)
      numbers_.push_back(earlier(number));
    payments_.clear();
    for (const uint64_t number : numbers_) payments_.push_back(payment_of(traffic_.order(number)));
    answers_.resize(payments_.size(), Code::outcome_unknown);
  }

  void record_answer(uint64_t number, Answer answer) {
    records_.orders[number].store(answer.word());
    (answer.is_executed() ? vitals_.executed : vitals_.refused).add();
  }

  void check_repetition(uint64_t number, const Result<Receipt>& result) {
    const bool is_replayed = result ? result->replayed : result.error().replayed;
    const bool is_same = Answer::of(result).word() == records_.orders[number].load();
    (is_replayed && is_same ? vitals_.duplicates : vitals_.wrong_duplicates).add();
  }

  // The order just sent, or one of some time ago, in turn.
  static uint64_t earlier(uint64_t number) {
    const uint64_t turn = number / kResubmittedOneIn;
    if (turn % 2 == 0) return number;
    return number - std::min(number, turn * 7919 % kResubmittedBackMax);
  }

  const Records& records_;
  Board& board_;
  Vitals& vitals_;
  const Traffic traffic_;
  Session session_;
  // These three have one element for each payment of the current batch.
  std::vector<uint64_t> numbers_;
  std::vector<Payment> payments_;
  std::vector<Result<Receipt>> answers_;
};

}  // namespace

int run_order_service(const Setting& setting) {
  auto book = Book::attach(setting.book, setting.directory);
  if (!book) return fail("order service", book.error());
  auto session = book->open_session();
  if (!session) return fail("order service", session.error());
  return OrderService(setting, std::move(*session)).run();
}

}  // namespace casbook::demo
