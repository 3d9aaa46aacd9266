// Tests the workload and the caller's checks, without a ledger.
#include <iterator>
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

  void submit(const Request& request, uint32_t tag, std::vector<TaggedAnswer>&) override {
    EXPECT_TRUE(open_.emplace(tag, request).second);
  }

  // Answers only the request with the highest tag, so that the others are overtaken.
  void collect(int64_t, std::vector<TaggedAnswer>& answers) override {
    if (open_.empty()) return;
    const auto last = open_.extract(std::prev(open_.end()));
    execute({&last.mapped(), 1}, {&answers.emplace_back(TaggedAnswer{last.key()}).answer, 1});
  }

  void execute(std::span<const Request> requests, std::span<Answer> answers) override {
    for (size_t i = 0; i < requests.size(); ++i) {
      const Status status = script_(requests[i]);
      answers[i] = status == Status::failed ? fail("book_full") : Answer{status};
    }
  }

 private:
  Script script_;
  std::map<uint32_t, Request> open_;
};

Tally run_script(const Pace& pace, const ScriptedTarget::Script& script,
                 const WorkloadOptions& options = {}) {
  return Caller(options, 0, std::make_unique<ScriptedTarget>(script)).run(pace);
}

TEST(LoadWorkload, SeriesAndCallersShareNoId) {
  std::set<uint64_t> ids;
  std::set<uint64_t> orders;
  for (const bool is_random : {false, true})
    for (uint32_t i = 0; i < 4; ++i)
      for (const Request& request :
           generate({.has_random_ids = is_random, .series = i / 2, .caller_count = 2}, i % 2)) {
        ASSERT_TRUE(ids.insert(request.id.low).second);
        ASSERT_TRUE(is_random || orders.insert(request.order).second);
        ASSERT_EQ(request.id.low % 2, 0u);
        ASSERT_EQ(request.id.high >> 12 & 15, is_random ? 4u : 7u);
      }
}

TEST(LoadWorkload, LookupsNameEarlierPayments) {
  std::map<uint64_t, Request> payments;
  for (const Request& payment : generate({.series = 0})) payments[payment.order] = payment;
  for (const Request& lookup : generate({.flow = Flow::lookup, .old_payment_count = 1000})) {
    const Request& payment = payments.at(lookup.order);
    ASSERT_EQ(lookup.cents, payment.cents);
    ASSERT_EQ(lookup.id.high, payment.id.high);
    ASSERT_EQ(lookup.id.low, payment.id.low);
  }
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
    for (const Request& request : batch) {
      answered[request.id.low] = counts[Kind::capture];
      workload.note_answered(request);
    }
  }
  EXPECT_NEAR(refusal_count / counts[Kind::hold], 0.05, 0.01);
  EXPECT_NEAR(counts[Kind::capture] / counts[Kind::hold], 0.95, 0.01);
  EXPECT_NEAR(counts[Kind::refund] / counts[Kind::capture], 0.05, 0.01);
  EXPECT_NEAR(repeat_count, 1000, 200);
}

TEST(LoadWorkload, StepsComeOneKindAfterTheOther) {
  Workload workload({.flow = Flow::steps, .open_hold_count = 10}, 0);
  std::vector<Request> batch;
  for (const Kind kind : {Kind::hold, Kind::capture, Kind::refund}) {
    workload.fill(batch, 10);
    for (const Request& request : batch) {
      ASSERT_EQ(request.kind, kind);
      workload.note_answered(request);
    }
  }
}

TEST(LoadCaller, RejectsWrongAnswers) {
  EXPECT_FALSE(is_right_answer({}, {Status::replayed}));
  EXPECT_FALSE(is_right_answer({.is_repeat = true}, {Status::done}));
  EXPECT_FALSE(is_right_answer({.kind = Kind::hold, .from = kEmptyAccount}, {Status::done}));
  EXPECT_FALSE(is_right_answer({.kind = Kind::lookup, .cents = 5}, {Status::done, 6}));
  EXPECT_FALSE(is_right_answer({.kind = Kind::statement}, {Status::done, kStatementLines - 1}));
  const auto refuse = [](const Request&) { return Status::refused; };
  EXPECT_THROW(run_script({.count = 1}, refuse), std::runtime_error);
  EXPECT_THROW(run_script({.count = 1, .window = 1}, refuse), std::runtime_error);
}

TEST(LoadCaller, ReportsTheReplaysOfATargetThatRetries) {
  Tally tally;
  tally.count({}, {Status::replayed}, 0, true);
  EXPECT_EQ(tally.errors.size(), 1u);
  EXPECT_THROW(tally.count({}, {Status::replayed}, 0, false), std::runtime_error);
  EXPECT_THROW(tally.count({.is_repeat = true}, {Status::done}, 0, true), std::runtime_error);
}

TEST(LoadCaller, FollowsOnlyAnsweredRequestsWithinAWindow) {
  std::set<uint64_t> answered;
  uint64_t refund_count = 0;
  const auto answer = [&](const Request& request) {
    EXPECT_TRUE(request.kind == Kind::hold || answered.contains(request.original.low));
    refund_count += request.kind == Kind::refund;
    const bool is_new = answered.insert(request.id.low).second;
    if (request.from == kEmptyAccount) return Status::refused;
    return is_new ? Status::done : Status::replayed;
  };
  const Tally tally = run_script({.count = 5000, .window = 50}, answer,
                                 {.flow = Flow::card, .open_hold_count = 10, .refund_age = 0});
  EXPECT_EQ(tally.latencies.count(), 5000u);
  EXPECT_GT(refund_count, 50u);
}

TEST(LoadCaller, CountsARetriedRequestOnce) {
  const auto fail_once = [](const Request& request) {
    return request.has_failed ? Status::replayed : Status::failed;
  };
  for (const uint32_t window : {0, 4}) {
    const Tally tally = run_script({.count = 10, .batch_max = 4, .window = window}, fail_once);
    EXPECT_EQ(tally.latencies.count(), 10u);
    EXPECT_EQ(tally.errors.at("book_full"), 10u);
  }
}

TEST(LoadCaller, ChargesAStallToAllRequestsThatWereDue) {
  for (const uint32_t window : {0, 4}) {
    int stall_ms = 200;
    const auto stall_once = [&](const Request&) {
      std::this_thread::sleep_for(std::chrono::milliseconds(std::exchange(stall_ms, 0)));
      return Status::done;
    };
    const Tally tally = run_script({.seconds = 0.125, .window = window, .rate = 800}, stall_once);
    EXPECT_EQ(tally.latencies.count(), 100u);
    EXPECT_GE(tally.latencies.quantile_ns(0), 75'000'000u);
  }
}

}  // namespace
}  // namespace casbook::load
