// When the client tries a request again, and how it ends it, with scripted attempts.
#include "client/calls/agenda.h"

#include <gtest/gtest.h>

#include "client/calls/resolution.h"
#include "support/random.h"
#include "support/run_settings.h"
#include "support/small_book.h"

namespace casbook::client::agenda_test {
namespace {

using namespace std::chrono_literals;
using enum Resolution;

constexpr int64_t kMs = base::kNsPerMs;

Transfer sale(const std::string& id = "1") {
  return Transfer::payment(id, "EUR").debit("a", 1).credit("b", 1);
}

struct IdleBackend final : Backend {
  void attempt(Stage, Errands) override {}
  void close() override {}
};

struct PlainHolding final : Holding {
  PlainHolding() : Holding({"job", Position::of(1, 1)}, IdleBackend()) {}
  void stop() override {}
  LeaseStatus read_status() override { return {LeaseState::held}; }
};

Try grant() { return {AnyAnswer(HeldLease(std::make_shared<PlainHolding>()))}; }

class ClientAgenda : public testing::Test {
 protected:
  RequestPtr start(AnyRequest asked) {
    auto request = std::make_shared<OpenRequest>(std::move(asked), 10s, now_ns_);
    request->tag = ++tags_;
    agenda_.admit(request);
    agenda_.settle(request, now_ns_);
    return request;
  }

  // Lets 100 ms pass, and answers the only request that is due.
  RequestPtr answer(Stage stage, Try result, Doubt doubt = Doubt::none) {
    agenda_.sweep(now_ns_ += 100 * kMs);
    const auto batch = agenda_.take(stage, now_ns_);
    EXPECT_EQ(batch.size(), 1U);
    batch.at(0)->last = std::move(result);
    batch[0]->add_doubt(doubt, now_ns_);
    agenda_.settle(batch[0], now_ns_);
    return batch[0];
  }

  Resolution end_of(const Transfer& transfer, Code code, Doubt earlier = Doubt::none) {
    start(transfer);
    if (earlier != Doubt::none) answer(Stage::transfers, {Code::outcome_unknown}, earlier);
    return answer(Stage::transfers, {code})->outcome.value().resolution;
  }

  Agenda agenda_;
  int64_t now_ns_ = 0;
  uint64_t tags_ = 0;
};

TEST_F(ClientAgenda, DeclinesOnlyWhatTheBookProvesUnpaid) {
  for (const Code code : {Code::insufficient_available, Code::account_missing,
                          Code::lease_superseded, Code::bad_argument})
    EXPECT_EQ(end_of(sale(), code), declined) << code_name(code);
  for (const Code code : {Code::payment_conflict, Code::payment_too_old, Code::no_permission,
                          Code::quarantined, Code::book_full})
    EXPECT_EQ(end_of(sale(), code), Resolution::unresolved) << code_name(code);
  EXPECT_EQ(end_of(sale(), Code::account_missing, Doubt::may_have_run), declined);
  EXPECT_EQ(end_of(sale(), Code::bad_argument, Doubt::may_have_run), Resolution::unresolved);
  EXPECT_EQ(end_of(sale(), Code::insufficient_available, Doubt::may_run_yet), declined);
}

TEST_F(ClientAgenda, RemembersAnAttemptThatMayStillArrive) {
  EXPECT_EQ(end_of(sale(), Code::account_missing, Doubt::may_run_yet), Resolution::unresolved);
  EXPECT_EQ(end_of(sale(), Code::account_missing), Resolution::unresolved);
  EXPECT_EQ(end_of(sale("2"), Code::account_missing), declined);
  EXPECT_EQ(end_of(sale(), Code::insufficient_available), declined);
}

TEST_F(ClientAgenda, NamesTheObstacleAtTheDeadline) {
  for (const Doubt doubt : {Doubt::none, Doubt::may_have_run}) {
    const RequestPtr request = start(sale());
    for (int i = 0; i < 99; ++i)
      ASSERT_FALSE(answer(Stage::transfers, {Code::level_unavailable}, doubt)->outcome);
    agenda_.sweep(now_ns_ += 100 * kMs);
    EXPECT_EQ(request->outcome.value().resolution, Resolution::unresolved);
    EXPECT_EQ(request->outcome->error().code,
              doubt == Doubt::none ? Code::level_unavailable : Code::outcome_unknown);
    EXPECT_TRUE(agenda_.take(Stage::transfers, now_ns_ + 1000 * kMs).empty());
  }
}

TEST_F(ClientAgenda, StopsResendingAfterHalfTheWindow) {
  Errand errand(sale());
  EXPECT_TRUE(check_window(errand, 10s, 60'000 * kMs));
  errand.add_doubt(Doubt::may_have_run, 1000 * kMs);
  errand.add_doubt(Doubt::may_run_yet, 5000 * kMs);
  EXPECT_TRUE(check_window(errand, 10s, 6000 * kMs));
  EXPECT_FALSE(check_window(errand, 10s, 6001 * kMs));
}

TEST_F(ClientAgenda, LetsOnlyTheFirstWaiterAskForALease) {
  std::vector<RequestPtr> line(3);
  for (RequestPtr& waiter : line) waiter = start(AcquireLease{.name = "job", .wait = 1h});
  EXPECT_EQ(answer(Stage::leases, {Code::lease_held}), line[0]);
  EXPECT_EQ(answer(Stage::leases, grant()), line[0]);
  agenda_.cancel(line[1]);
  EXPECT_EQ(answer(Stage::leases, grant()), line[2]);
}

TEST_F(ClientAgenda, ReleasesAGrantThatArrivesAfterItsCancellation) {
  start(AcquireLease{"job"});
  for (const RequestPtr& running : agenda_.take(Stage::leases, now_ns_)) {
    agenda_.cancel(tags_);
    running->last = grant();
    agenda_.settle(running, now_ns_);
  }
  const auto ended = agenda_.take_ended();  // The caller need not collect it first.
  EXPECT_EQ(ended.at(0)->outcome->error().code, Code::wait_cancelled);
  EXPECT_TRUE(is_one_of<ReleaseLease>(answer(Stage::leases, {AnyAnswer(Done{})})->request));
  EXPECT_TRUE(agenda_.is_idle());
}

TEST_F(ClientAgenda, EndsEachRequestOnceInAnyOrderOfEvents) {
  test::Random random(test_support::seed_of_run());
  std::vector<RequestPtr> running;
  std::set<uint64_t> ended;
  const Try results[] = {{AnyAnswer(Done{})},
                         {Code::backpressure},
                         {Code::account_frozen},
                         Try::handed_to(Stage::levels),
                         Try::handed_to(Stage::reads)};
  const auto collect = [&] {
    for (const RequestPtr& request : agenda_.take_ended())
      EXPECT_TRUE(ended.insert(*request->tag).second);
  };
  for (int step = 0; step < 20'000; ++step, collect()) {
    if (random.one_in(3))
      start(random.one_in(2) ? AnyRequest(sale()) : AcquireLease{.name = "job", .wait = 3s});
    if (random.one_in(8)) agenda_.cancel(tags_ - random.below(10));
    now_ns_ += static_cast<int64_t>(random.below(200 * kMs));
    if (now_ns_ >= agenda_.next_sweep_ns()) agenda_.sweep(now_ns_);
    for (const RequestPtr& taken :
         agenda_.take(static_cast<Stage>(random.below(kStageCount)), now_ns_)) {
      ASSERT_FALSE(taken->outcome);
      running.push_back(taken);
    }
    if (running.empty() || random.one_in(3)) continue;
    std::swap(running.back(), running[random.below(running.size())]);
    running.back()->last = results[random.below(std::size(results))];
    agenda_.settle(running.back(), now_ns_);
    running.pop_back();
  }
  while (agenda_.next_sweep_ns() != Agenda::kNever) agenda_.sweep(agenda_.next_sweep_ns());
  collect();
  EXPECT_EQ(ended.size(), tags_);
}

}  // namespace
}  // namespace casbook::client::agenda_test
