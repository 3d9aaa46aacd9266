// Tests the workload and the caller's checks, without a ledger.
#include <set>
#include <thread>

#include <gtest/gtest.h>

#include "speed/load/caller.h"

namespace casbook::load {
namespace {

std::vector<Request> generate(const WorkloadOptions& options, uint32_t caller = 0) {
  std::vector<Request> batch;
  Workload(options, caller).fill(batch, 1000);
  return batch;
}

class ScriptedTarget final : public Target {
 public:
  using Script = std::function<Status(const Request&)>;

  explicit ScriptedTarget(Script script) : script_(std::move(script)) {}

  void execute(std::span<const Request> requests, std::span<Answer> answers) override {
    for (size_t i = 0; i < requests.size(); ++i) {
      const Status status = script_(requests[i]);
      answers[i] = status == Status::failed ? fail("book_full") : Answer{status};
    }
  }

 private:
  Script script_;
};

Tally run_script(const Pace& pace, const ScriptedTarget::Script& script) {
  return Caller({}, 0, std::make_unique<ScriptedTarget>(script)).run(pace);
}

TEST(LoadWorkload, SeriesAndCallersShareNoId) {
  std::set<uint64_t> ids;
  for (const bool is_random : {false, true})
    for (uint32_t i = 0; i < 4; ++i)
      for (const Request& request :
           generate({.has_random_ids = is_random, .series = i / 2}, i % 2)) {
        ASSERT_TRUE(ids.insert(request.id.low).second);
        ASSERT_EQ(request.id.low % 2, 0u);
        ASSERT_EQ(request.id.high >> 12 & 15, is_random ? 4u : 7u);
      }
}

TEST(LoadWorkload, LookupsNameEarlierPayments) {
  std::map<uint64_t, int64_t> cents;
  for (const Request& payment : generate({.has_random_ids = true, .series = 0}))
    cents[payment.id.low] = payment.cents;
  for (const Request& lookup : generate({.flow = Flow::lookup, .old_payment_count = 1000}))
    ASSERT_EQ(lookup.cents, cents.at(lookup.id.low));
}

TEST(LoadWorkload, CardFlowHasItsSharesAndRefundsOldCaptures) {
  Workload workload({.flow = Flow::card, .open_hold_count = 100, .refund_age = 4000}, 0);
  std::map<uint64_t, double> answered;  // the number of captures when the ID got its answer
  std::map<Kind, double> counts;
  double refusal_count = 0;
  double repeat_count = 0;
  std::vector<Request> batch;
  for (int i = 0; i < 500; ++i) {
    workload.fill(batch, 200);
    for (const Request& request : batch) {
      ASSERT_EQ(answered.contains(request.id.low), request.is_repeat);
      ++counts[request.kind];
      refusal_count += request.from == kEmptyAccount;
      repeat_count += request.is_repeat;
      if (request.kind == Kind::hold) continue;
      const double age = counts[Kind::capture] - answered.at(request.original.low);
      ASSERT_TRUE(request.kind == Kind::capture || age > 2500);
    }
    for (const Request& request : batch) answered[request.id.low] = counts[Kind::capture];
  }
  EXPECT_NEAR(refusal_count / counts[Kind::hold], 0.05, 0.01);
  EXPECT_NEAR(counts[Kind::capture] / counts[Kind::hold], 0.95, 0.01);
  EXPECT_NEAR(counts[Kind::refund] / counts[Kind::capture], 0.05, 0.01);
  EXPECT_NEAR(repeat_count, 1000, 200);
}

TEST(LoadCaller, RejectsWrongAnswers) {
  EXPECT_FALSE(is_right_answer({}, {Status::replayed}));
  EXPECT_FALSE(is_right_answer({.is_repeat = true}, {Status::done}));
  EXPECT_FALSE(is_right_answer({.kind = Kind::hold, .from = kEmptyAccount}, {Status::done}));
  EXPECT_FALSE(is_right_answer({.kind = Kind::lookup, .cents = 5}, {Status::done, 6}));
  EXPECT_FALSE(is_right_answer({.kind = Kind::statement}, {Status::done, kStatementLines - 1}));
  const auto refuse = [](const Request&) { return Status::refused; };
  EXPECT_THROW(run_script({.count = 1}, refuse), std::runtime_error);
}

TEST(LoadCaller, CountsARetriedRequestOnce) {
  const Tally tally = run_script({.count = 10, .batch_max = 4}, [](const Request& request) {
    return request.has_failed ? Status::replayed : Status::failed;
  });
  EXPECT_EQ(tally.latencies.count(), 10u);
  EXPECT_EQ(tally.errors.at("book_full"), 10u);
}

TEST(LoadCaller, ChargesAStallToAllRequestsThatWereDue) {
  int stall_ms = 200;
  const Tally tally = run_script({.seconds = 0.125, .rate = 800}, [&](const Request&) {
    std::this_thread::sleep_for(std::chrono::milliseconds(std::exchange(stall_ms, 0)));
    return Status::done;
  });
  EXPECT_EQ(tally.latencies.count(), 100u);
  EXPECT_GE(tally.latencies.quantile_ns(0), 75'000'000u);
}

}  // namespace
}  // namespace casbook::load
