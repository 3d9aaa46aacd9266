// When the client tries a request again, and how it ends it, with scripted attempts.
#include "client/calls/request_queue.h"

#include <gtest/gtest.h>

#include "client/calls/resolution.h"
#include "support/random.h"
#include "support/run_settings.h"
#include "support/small_book.h"

namespace casbook::client::request_queue_test {
namespace {

using namespace std::chrono_literals;
using enum Resolution;

constexpr int64_t kMs = base::kNsPerMs;

Transfer sale() { return Transfer::payment("1", "EUR").debit("a", 1).credit("b", 1); }

class ClientQueue : public testing::Test {
 protected:
  RequestPtr start(AnyRequest asked) {
    auto request = std::make_shared<Request>(std::move(asked), 10s, now_ns_);
    request->tag = ++tags_;
    queue_.admit(request, now_ns_);
    return request;
  }

  // Lets 100 ms pass, and answers the only request that is running.
  RequestPtr answer(Result<AnyAnswer> result) {
    queue_.advance(now_ns_ += 100 * kMs);
    const auto started = queue_.take_started();
    EXPECT_EQ(started.size(), 1U);
    started.at(0)->last = make_attempt(std::move(result));
    queue_.settle(started[0], now_ns_);
    return started[0];
  }

  void end_attempts(const RequestPtr& request, bool is_id_used) {
    ASSERT_TRUE(request->refusal && !request->outcome);
    request->is_id_used = is_id_used;
    answer(done_);
  }

  const AnyAnswer done_ = Done{};
  RequestQueue queue_;
  int64_t now_ns_ = 0;
  uint64_t tags_ = 0;
};

TEST_F(ClientQueue, AsksAgainForALockWhileTheBookIsFullAndItsWaitLasts) {
  const RequestPtr lock = start(AcquireLock{.names = {"b", "a"}, .wait = 250ms});
  for (int attempt = 0; attempt < 3; ++attempt) {
    EXPECT_FALSE(lock->outcome);
    EXPECT_EQ(std::get<AcquireLease>(answer(Code::book_full)->asked).name, "a");
  }
  EXPECT_TRUE(lock->outcome.value().must_retry());
  EXPECT_TRUE(queue_.is_idle());
}

class ClientQueueUnderBackpressure : public ClientQueue {
 protected:
  ClientQueueUnderBackpressure() {
    for (RequestPtr& request : refused_) request = start(sale());
    for (const RequestPtr& request : queue_.take_started()) settle(request, Code::backpressure);
  }

  void settle(const RequestPtr& request, Result<AnyAnswer> result) {
    request->last = make_attempt(std::move(result));
    queue_.settle(request, now_ns_);
  }

  std::vector<RequestPtr> advance_to_next_due() {
    queue_.advance(now_ns_ = std::max(now_ns_, queue_.next_due_ns()));
    return queue_.take_started();
  }

  std::vector<RequestPtr> refused_ = std::vector<RequestPtr>(50);
};

TEST_F(ClientQueueUnderBackpressure, ProbesWithEachTransferInTurnAndThenResumesAll) {
  for (size_t i = 0; i < 20; ++i) {
    ASSERT_EQ(advance_to_next_due(), std::vector{refused_[i]});
    settle(refused_[i], Code::backpressure);
  }
  EXPECT_LT(now_ns_, 20 * 16 * kMs);
  settle(advance_to_next_due().at(0), AnyAnswer(Paid{}));
  const auto resumed = queue_.take_started();
  EXPECT_EQ(resumed.size(), refused_.size() - 1);
  for (const RequestPtr& request : resumed) settle(request, AnyAnswer(Paid{}));
  EXPECT_TRUE(queue_.is_idle());
}

TEST_F(ClientQueueUnderBackpressure, HoldsBackNoFirstAttempt) {
  const RequestPtr fresh = start(sale());
  EXPECT_EQ(queue_.take_started(), std::vector{fresh});
}

TEST_F(ClientQueueUnderBackpressure, TriesEachTransferOnceASecondBesideAProbeThatHangs) {
  ASSERT_EQ(advance_to_next_due().size(), 1U);
  EXPECT_EQ(advance_to_next_due().size(), refused_.size() - 1);
  EXPECT_EQ(now_ns_, 1000 * kMs);
}

TEST_F(ClientQueueUnderBackpressure, ReplacesACancelledProbeAndSkipsEndedTransfers) {
  const RequestPtr probe = advance_to_next_due().at(0);
  queue_.cancel(*refused_[1]->tag, now_ns_);
  queue_.cancel(*probe->tag, now_ns_);
  EXPECT_EQ(advance_to_next_due(), std::vector{refused_[2]});
  EXPECT_LT(now_ns_, 20 * kMs);
  settle(probe, Code::backpressure);
  queue_.advance(now_ns_ + 11'000 * kMs);
  EXPECT_TRUE(queue_.is_idle());
  EXPECT_EQ(refused_.back()->outcome.value().error().code, Code::backpressure);
}

Transfer capture_without_debit() { return Transfer::capture("2", "EUR", "1").credit("b", "0.25"); }

TEST_F(ClientQueue, TakesTheDebitOfALateCaptureFromTheRecordOfItsHold) {
  const RequestPtr request = start(capture_without_debit());
  EXPECT_TRUE(is_one_of<ReadHold>(answer(Code::not_leader)->asked));
  EXPECT_TRUE(is_one_of<ReadHold>(answer(Code::hold_missing)->asked));
  const PaymentView placed{.postings = {{Side::debit, "a", "EUR", 2, 90}},
                           .kind = PaymentKind::hold};
  EXPECT_TRUE(is_one_of<FindPayment>(answer(AnyAnswer(placed))->asked));
  EXPECT_EQ(answer(AnyAnswer(Paid{})), request);
  const Transfer::Leg& debit = std::get<Transfer>(request->asked).postings.at(0);
  EXPECT_EQ(std::tuple(debit.side, debit.account, debit.amount),
            std::tuple(Side::debit, "a", Money(25)));
  EXPECT_EQ(request->outcome.value().resolution, paid);
  EXPECT_TRUE(queue_.is_idle());
}

TEST_F(ClientQueue, SendsNoCaptureThatHasEndedDuringTheLookupOfItsHold) {
  for (const bool is_cancelled : {true, false}) {
    const RequestPtr request = start(capture_without_debit());
    const RequestPtr lookup = queue_.take_started().at(0);
    is_cancelled ? queue_.cancel(*request->tag, now_ns_) : queue_.advance(now_ns_ += 11'000 * kMs);
    EXPECT_TRUE(request->outcome.value().must_retry());
    EXPECT_TRUE(queue_.is_idle());
    lookup->last = make_attempt(AnyAnswer(HoldView{.account = "a", .ledger = "EUR", .scale = 2}));
    queue_.settle(lookup, now_ns_);
    EXPECT_TRUE(queue_.take_started().empty());
  }
}

TEST_F(ClientQueue, DeclinesAnUnrecordedRefusalOnlyAfterEndingTheEarlierAttempts) {
  for (const Code code : {Code::account_missing, Code::lease_superseded, Code::hold_ended,
                          Code::payment_missing, Code::bad_argument}) {
    const RequestPtr request = start(sale());
    request->is_in_doubt = true;
    answer(code);
    answer(Code::not_leader);
    end_attempts(request, false);
    EXPECT_EQ(request->outcome.value().resolution, declined);
    EXPECT_EQ(request->outcome->error().code, code);
  }
  start(sale());
  const Error recorded{.code = Code::insufficient_available, .recorded = true};
  EXPECT_EQ(answer(recorded)->outcome.value().resolution, declined);
}

TEST_F(ClientQueue, NeverDeclinesAnIdThatIsInUse) {
  start(sale());
  end_attempts(answer(Code::account_missing), true);
  EXPECT_EQ(answer(AnyAnswer(Paid{}))->outcome.value().resolution, paid);
  const RequestPtr misspelt = start(sale());
  for (int i = 0; i < 2; ++i) end_attempts(answer(Code::ledger_missing), true);
  EXPECT_EQ(misspelt->outcome.value().resolution, Resolution::unresolved);
  EXPECT_FALSE(misspelt->outcome->must_retry());
}

TEST_F(ClientQueue, StaysUnresolvedIfTheBookCannotEndAttempts) {
  for (const bool is_in_doubt : {false, true}) {
    if (const RequestPtr request = start(sale()); is_in_doubt) request->is_in_doubt = true;
    answer(Code::account_missing);
    EXPECT_EQ(answer(Code::no_permission)->outcome.value().resolution, Resolution::unresolved);
  }
}

TEST_F(ClientQueue, SaysWhetherAResendCanHelp) {
  for (const Code code : {Code::payment_conflict, Code::payment_too_old, Code::no_permission,
                          Code::quarantined, Code::book_full}) {
    start(sale());
    const auto outcome = answer(code)->outcome.value();
    EXPECT_EQ(outcome.resolution, Resolution::unresolved) << code_name(code);
    EXPECT_EQ(outcome.must_retry(), code == Code::quarantined || code == Code::book_full);
  }
}

TEST_F(ClientQueue, NamesTheObstacleAtTheDeadline) {
  for (const bool is_in_doubt : {false, true}) {
    const RequestPtr request = start(sale());
    if (is_in_doubt) request->is_in_doubt = true;
    for (int i = 0; i < 99; ++i) ASSERT_FALSE(answer(Code::level_unavailable)->outcome);
    queue_.advance(now_ns_ += 100 * kMs);
    EXPECT_TRUE(request->outcome.value().must_retry());
    EXPECT_EQ(request->outcome->error().code,
              is_in_doubt ? Code::outcome_unknown : Code::level_unavailable);
    EXPECT_TRUE(queue_.take_started().empty());
    EXPECT_EQ(queue_.next_due_ns(), kNever);
  }
}

TEST_F(ClientQueue, GivesEachWaiterItsOwnPlaceInTheBook) {
  for (int i = 0; i < 3; ++i) start(AcquireLease{.name = "job", .wait = 1h});
  EXPECT_EQ(queue_.take_started().size(), 3U);
}

TEST_F(ClientQueue, ReleasesAnAcquisitionInDoubtBeforeItTriesAgain) {
  const RequestPtr request = start(AcquireLease{"job"});
  const uint64_t first_holder = request->holder.id;
  request->is_in_doubt = true;
  answer(Code::outcome_unknown);
  const RequestPtr release = answer(Code::not_leader);
  ASSERT_TRUE(release->released && release->released->is_in_doubt());
  EXPECT_EQ(release->released->holder().id, first_holder);
  EXPECT_EQ(answer(done_), release);
  EXPECT_EQ(answer(Code::lease_held), request);
  EXPECT_NE(request->holder.id, first_holder) << "a late copy of the release would hit it";
  EXPECT_EQ(request->outcome.value().resolution, declined);
  EXPECT_TRUE(queue_.is_idle());
}

TEST_F(ClientQueue, ReleasesACancelledAcquisitionHoweverLongTheOutageLasts) {
  const RequestPtr request = start(AcquireLease{"job"});
  request->is_in_doubt = true;
  queue_.cancel(*request->tag, now_ns_);
  answer(Code::outcome_unknown);
  for (int i = 0; i < 2000; ++i) ASSERT_TRUE(answer(Code::not_leader)->released);
  answer(done_);
  EXPECT_TRUE(queue_.is_idle());
}

TEST_F(ClientQueue, EndsEachRequestOnceInAnyOrderOfEvents) {
  test::Random random(test_support::seed_of_run());
  std::vector<RequestPtr> running;
  std::set<uint64_t> ended;
  const Result<AnyAnswer> results[] = {done_, Code::backpressure, Code::account_missing,
                                       Code::lease_held};
  const auto collect = [&] {
    for (const RequestPtr& request : queue_.take_started())
      EXPECT_FALSE(ended.contains(*running.emplace_back(request)->tag));
    for (const RequestPtr& request : queue_.take_ended())
      EXPECT_TRUE(ended.insert(*request->tag).second);
  };
  for (int step = 0; step < 20'000; ++step, collect()) {
    if (random.one_in(3))
      start(random.one_in(2) ? AnyRequest(sale()) : AcquireLease{.name = "job", .wait = 3s});
    if (random.one_in(8)) queue_.cancel(tags_ - random.below(10), now_ns_);
    now_ns_ += static_cast<int64_t>(random.below(200 * kMs));
    if (now_ns_ >= queue_.next_due_ns()) queue_.advance(now_ns_);
    if (running.empty() || random.one_in(3)) continue;
    std::swap(running.back(), running[random.below(running.size())]);
    running.back()->last = make_attempt(results[random.below(std::size(results))]);
    running.back()->is_id_used = random.one_in(2);
    queue_.settle(running.back(), now_ns_);
    running.pop_back();
  }
  while (queue_.next_due_ns() != kNever) queue_.advance(queue_.next_due_ns());
  collect();
  EXPECT_EQ(ended.size(), tags_);
}

}  // namespace
}  // namespace casbook::client::request_queue_test
