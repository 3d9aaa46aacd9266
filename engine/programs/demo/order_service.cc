#include "demo/order_service.h"

#include <algorithm>
#include <numeric>
#include <vector>

#include <casbook/client.h>

#include "base/assert.h"
#include "demo/traffic.h"

namespace casbook::demo {

namespace {

// The orders are paced to last at least this long, because the incidents need their time.
constexpr int64_t kOrdersLastNs = 7 * kSecond;
constexpr uint64_t kResubmittedOneIn = 20;
constexpr uint64_t kResubmittedBackMax = 50'000;  // orders

using Outcome = client::Resolved<client::AnyAnswer>;

Answer answer_of(const Outcome& outcome) {
  if (outcome) return Answer::executed_at(std::get<client::Paid>(*outcome).position);
  return outcome.resolution == client::Resolution::declined ? Answer::of(outcome.error())
                                                            : Answer();
}

class OrderService {
 public:
  OrderService(const Setting& setting, client::Client client)
      : records_(setting.records),
        board_(setting.records.board()),
        vitals_(board_.order_service),
        economy_(setting.economy),
        traffic_(setting.economy, setting.seed),
        client_(std::move(client)) {}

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
    CASBOOK_ASSERT(first + kBatchOrders <= records_.orders.size());
    std::vector<uint64_t> numbers(kBatchOrders);
    std::iota(numbers.begin(), numbers.end(), first);
    // The repetitions are those of a caller that lost an answer. Requests that are under way
    // together take effect in any order, so only the orders of earlier batches are repeated.
    for (uint64_t back = 1; back <= std::min(first, kBatchOrders); back += kResubmittedOneIn)
      numbers.push_back(earlier(first - back));
    const int64_t start_ns = monotonic_ns();
    const auto answered = pay_durably(std::move(numbers));
    if (!answered) return true;
    vitals_.latency.record(static_cast<uint64_t>(monotonic_ns() - start_ns));
    for (const auto& [number, outcome] : *answered) {
      const Answer answer = answer_of(outcome);
      if (answer.is_none()) {
        fail("order service: order " + std::to_string(number), outcome.error());
        return false;
      }
      if (number >= first)
        record_answer(number, answer);
      else
        check_repetition(number, outcome);
    }
    board_.orders.store(first + kBatchOrders);
    return true;
  }

  // Resends unresolved orders for up to kPatienceNs, and returns the last outcome of each. Returns
  // nothing if the run ends first. Each order then may or may not be in the book.
  std::optional<std::vector<client::Completed>> pay_durably(std::vector<uint64_t> numbers) {
    const int64_t deadline_ns = monotonic_ns() + kPatienceNs;
    std::vector<client::Completed> answered;
    for (;; sleep_us(kRetryPauseUs)) {
      const bool is_last_attempt = monotonic_ns() > deadline_ns;
      for (client::Completed& one : send(std::exchange(numbers, {}))) {
        if (one.outcome.must_retry() && !is_last_attempt)
          numbers.push_back(one.tag);
        else
          answered.push_back(std::move(one));
      }
      vitals_.pulse.add();
      if (numbers.empty()) return answered;
      if (board_.stopping.load()) return std::nullopt;
      vitals_.retries.add();
    }
  }

  // Sends each order with its number as the tag. The client ends them all within its timeout.
  std::vector<client::Completed> send(const std::vector<uint64_t>& numbers) {
    std::vector<client::Completed> ended;
    for (const uint64_t number : numbers)
      if (auto at_once = client_.submit(transfer_of(traffic_.order(number), economy_), number))
        ended.push_back({number, std::move(*at_once)});
    while (ended.size() < numbers.size())
      std::ranges::move(client_.collect(kAttemptTimeout), std::back_inserter(ended));
    return ended;
  }

  void record_answer(uint64_t number, Answer answer) {
    records_.orders[number].store(answer.word());
    (answer.is_executed() ? vitals_.executed : vitals_.refused).add();
  }

  void check_repetition(uint64_t number, const Outcome& outcome) {
    const bool is_replayed =
        outcome ? std::get<client::Paid>(*outcome).replayed : outcome.error().replayed;
    const bool is_same = answer_of(outcome).word() == records_.orders[number].load();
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
  const Economy& economy_;
  const Traffic traffic_;
  client::Client client_;
};

}  // namespace

int run_order_service(const Setting& setting) {
  auto opened = client::Client::open(
      setting.book,
      {.level = kAcknowledgedLevel, .timeout = kAttemptTimeout, .directory = setting.directory});
  if (!opened) return fail("order service", opened.error());
  return OrderService(setting, std::move(*opened)).run();
}

}  // namespace casbook::demo
