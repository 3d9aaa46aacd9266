// What those who pay, wait and read see of a cluster: who leads, what a majority has, and a book
// that moves to another file.
#include <chrono>
#include <cstring>
#include <thread>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "api/book_impl.h"
#include "arena/duration_line.h"
#include "arena/event.h"
#include "support/child_process.h"
#include "support/cluster_book.h"
#include "support/process_state.h"

namespace casbook::cluster_sessions_test {
namespace {

using namespace test_support;
using replicate::announce_leading_until;
using std::chrono::milliseconds;
using testing::HasSubstr;

class Cluster : public testing::Test {
 protected:
  Cluster() {
    // A daemon that lives, as far as sessions see.
    must(book_.book.follow(log::kJournalFollower, FullPolicy::drop_follower));
    store().control().journal.lo.initialise(7);
    announce_leading(store(), 1);
  }

  Payment payment(uint64_t id) const {
    return Payment(payment_id(id)).debit(book_.world, 1).credit(a_, 1);
  }
  Result<Receipt> pay(uint64_t id) { return book_.session.pay(payment(id)); }
  // Makes the book that of an event loop, which reports what a program's session would forward.
  void keep_calls_local() {
    book_.book = BookAccess::wrap(BookAccess::core_of(book_.book));
    book_.session = must(book_.book.open_session(Level::memory));
  }
  Result<void> wait_for_majority(Position position, milliseconds timeout = {}) const {
    return api::wait_for_majority(*BookAccess::core_of(book_.book), position, false, timeout);
  }
  const commit::Store& store() const { return below_.store(); }
  arena::ReplicationLines& lines() { return store().replication(); }

  SmallBook book_;
  Account a_ = book_.open("a");
  ReplicaArena below_{book_.directory.path(), "book"};
};

// --- who leads ---

TEST_F(Cluster, TheLeadersSessionsPay) {
  EXPECT_EQ(code_of(pay(1)), kDone);
  EXPECT_EQ(code_of(book_.session.try_acquire("till")), kDone);
}

TEST_F(Cluster, PastTheTimeNothingIsCommittedAndTheLeaderIsNamed) {
  keep_calls_local();
  const Lease lease = must(book_.session.try_acquire("till", {.ttl = std::chrono::hours(1)})).lease;
  must(pay(1));
  const Position before = book_.book.position();
  announce_leading_until(store(), static_cast<uint64_t>(base::monotonic_ns()) - 1);
  replicate::announce_leader(store(), {});
  EXPECT_EQ(pay(2).error().detail, "no leader is known");
  replicate::announce_leader(store(), {2, 5, "10.0.0.2:7400"});
  const auto expect_refused = [](const auto& answer) {
    ASSERT_EQ(code_of(answer), Code::not_leader);
    EXPECT_EQ(answer.error().detail, "node 2 at 10.0.0.2:7400 leads");
  };
  expect_refused(pay(2));
  expect_refused(pay(1));  // a replay too: the other leader may know better
  expect_refused(book_.session.pay(payment(2), Level::memory, milliseconds(0)));
  std::vector<Result<Receipt>> answers(12, Code::backpressure);
  const std::vector<Payment> batch(12, payment(3));
  book_.session.pay_batch(batch, answers);
  for (const auto& answer : answers) expect_refused(answer);
  expect_refused(book_.session.open_account(account_id("b"), {.ledger = "EUR"}));
  expect_refused(book_.session.open_ledger("GBP", 2));
  expect_refused(book_.session.set_limits(a_, {}));
  expect_refused(book_.session.close_account(a_));
  expect_refused(book_.session.try_acquire("other"));
  expect_refused(book_.session.wait_acquire("till", {.wait = milliseconds(1)}));
  expect_refused(book_.session.renew(lease, milliseconds(5)));
  expect_refused(book_.session.release(lease));
  EXPECT_EQ(book_.book.position(), before);
  EXPECT_EQ(book_.available(a_), 1) << "reading goes on";

  announce_leading_until(store(), in_an_hour());
  EXPECT_EQ(code_of(pay(2)), kDone);
}

TEST_F(Cluster, AFollowersCallWaitsForALeaderAndThenNeedsTheDaemon) {
  announce_following(store(), 2);
  replicate::announce_leader(store(), {});
  const int64_t began = monotonic_ns();
  EXPECT_EQ(code_of(book_.session.pay(payment(1), Level::durable, milliseconds(20))),
            Code::not_leader);
  EXPECT_GE(monotonic_ns() - began, 20'000'000);
  announce_following(store(), 2);
  EXPECT_EQ(code_of(book_.session.pay(payment(1), Level::durable, milliseconds(20))),
            Code::level_unavailable);
}

TEST_F(Cluster, OfSeveralRefusalsTheFirstIsAnswered) {
  announce_leading_until(store(), 1);
  EXPECT_EQ(code_of(book_.session.pay(Payment(payment_id(1)))), Code::bad_argument);
  EXPECT_EQ(code_of(pay(1)), Code::not_leader);
  announce_leading_until(store(), in_an_hour());
  must(book_.book.set_quarantine(true));
  EXPECT_EQ(code_of(pay(1)), Code::quarantined);
  EXPECT_EQ(code_of(book_.book.set_quarantine(false)), Code::not_leader) << "the cluster opens it";
}

TEST_F(Cluster, AShutGateIsThatOfAFollower) {
  must(below_->seal(1));
  EXPECT_EQ(code_of(pay(1)), Code::not_leader);
  announce_following(store(), 2);
  EXPECT_EQ(pay(1).error().detail, "node 2 at 10.0.0.2:7400 leads");
  replicate::announce_role(store(), arena::ReplicaRole::none);
  announce_leading_until(store(), 0);
  EXPECT_EQ(code_of(pay(1)), Code::book_closed);
}

// The time is over while a caller waits for a lease.
TEST_F(Cluster, WhoWaitsForALeaseLearnsThatItMovedOn) {
  keep_calls_local();
  must(book_.session.try_acquire("till", {.ttl = std::chrono::hours(1)}));
  Session other = must(book_.book.open_session(Level::memory));
  std::jthread later([&] {
    EXPECT_TRUE(await_asleep());
    announce_leading_until(store(), 1);
  });
  EXPECT_EQ(code_of(other.wait_acquire("till", {.owner_id = 7, .wait = std::chrono::seconds(20)})),
            Code::not_leader);
}

// --- what a majority has ---

TEST_F(Cluster, AMajoritysMemoryAcknowledgesNoPayment) {
  const Position at = must(pay(1)).position;
  log::publish_quorum(store(), Position::of(1, at.lsn() - 1));
  EXPECT_EQ(code_of(wait_for_majority(at)), Code::outcome_unknown);
  log::publish_quorum(store(), at);
  EXPECT_EQ(code_of(wait_for_majority(at)), kDone);
  EXPECT_EQ(code_of(book_.session.pay(payment(1), Level::durable, milliseconds(0))),
            Code::outcome_unknown);
  log::publish_quorum(store(), Position::of(1, 1));
  EXPECT_EQ(log::quorum_position(store()), at) << "it only grows";
  EXPECT_EQ(code_of(wait_for_majority(Position::of(2, at.lsn()))), Code::undone)
      << "never had that term";
}

TEST_F(Cluster, ATailThatNoMajorityHasSaysNothingOfALaterLeadersPayment) {
  const Position later = Position::of(2, must(pay(1)).position.lsn());
  for (const Level level : {Level::memory, Level::durable})
    EXPECT_EQ(code_of(book_.book.wait(later, level, milliseconds(0))), Code::outcome_unknown);
}

TEST_F(Cluster, WhatAMajorityHasOnDiskItHasInMemory) {
  const Position at = must(pay(1)).position;
  log::publish_durable(store(), at);
  EXPECT_EQ(code_of(wait_for_majority(at)), kDone);
}

TEST_F(Cluster, WaitersForDurableAreWokenAndCounted) {
  arena::EventLine& demand = store().own_event(arena::kDemandEvent);
  std::jthread majority([&, ticket = arena::prepare_wait(demand)] {
    EXPECT_EQ(arena::wait(demand, ticket, monotonic_ns() + 20'000'000'000),
              arena::WaitEnd::notified);
    EXPECT_TRUE(await_asleep());
    sleep_us(30'000);  // the duration that is to be counted
    log::publish_durable(store(), book_.book.position());
  });
  // A waiter that was not woken would outlast the test's time limit.
  EXPECT_EQ(code_of(book_.session.pay(payment(1), Level::durable, std::chrono::hours(1))), kDone);
  const arena::Durations waits = arena::read_durations(store().mapping().journal().wait);
  EXPECT_EQ(waits.count, 1u);
  EXPECT_GT(waits.quantile_us(1), 10'000u);
}

TEST_F(Cluster, WhoWaitsForAMajorityAndWhoForTheDiskAreWokenEachByHisOwn) {
  arena::EventLine& quorum = store().own_event(arena::kQuorumEvent);
  arena::EventLine& durable = store().own_event(arena::kDurableEvent);
  const Position first = must(pay(1)).position, second = must(pay(2)).position;
  constexpr std::chrono::seconds kPatience{20};
  {
    const std::jthread waiter([&] { EXPECT_EQ(code_of(wait_for_majority(second, kPatience)), kDone); });
    ASSERT_TRUE(await([&] { return arena::is_awaited(quorum); }));
    EXPECT_FALSE(arena::is_awaited(durable));
    const uint64_t before = quorum.sequence.load_relaxed();
    log::publish_durable(store(), first);
    EXPECT_EQ(quorum.sequence.load_relaxed(), before);
    log::publish_quorum(store(), second);
  }
  const std::jthread waiter([&] { EXPECT_EQ(code_of(book_.book.wait(second, Level::durable, kPatience)), kDone); });
  ASSERT_TRUE(await([&] { return arena::is_awaited(durable); }));
  EXPECT_FALSE(arena::is_awaited(quorum));
  const uint64_t before = durable.sequence.load_relaxed();
  log::publish_quorum(store(), Position::of(1, second.lsn() + 1));
  EXPECT_EQ(durable.sequence.load_relaxed(), before);
  log::publish_durable(store(), second);
}

TEST_F(Cluster, AFollowerWaitsByPositionToo) {
  must(pay(1));
  FollowerBook other(below_.mapping());
  ReplicaArena replica = other.open();
  announce_following(replica.store(), 1);
  replica.store().control().journal.lo.initialise(7);
  Book book = other.attach();
  const Position at = book_.book.position();
  EXPECT_EQ(code_of(book.wait(at, Level::durable, milliseconds(5))), Code::outcome_unknown);
  std::jthread applier([&] {
    EXPECT_TRUE(await_asleep());
    must(replica->apply(must(below_->take(1, 1 << 20))));
    log::publish_durable(replica.store(), at);
  });
  EXPECT_EQ(code_of(book.wait(at, Level::durable, std::chrono::seconds(20))), kDone);
  EXPECT_EQ(code_of(book.wait(at, Level::memory, milliseconds(0))), kDone);
}

// --- handles ---

TEST_F(Cluster, NoHandleIsGivenOutBeforeAMajorityHasTheOpening) {
  const int64_t began = monotonic_ns();
  std::jthread majority([&, before = book_.book.status().accounts] {
    await([&] { return book_.book.status().accounts > before; });
    log::publish_quorum(store(), book_.book.position());
    sleep_us(60'000);
    log::publish_durable(store(), book_.book.position());
  });
  const auto opened = book_.session.open_account(account_id("new"), {.ledger = "EUR", .limits = kNoLimits});
  EXPECT_EQ(code_of(opened), kDone);
  EXPECT_GE(monotonic_ns() - began, 50'000'000);
  EXPECT_EQ(must(book_.book.find_account(account_id("new"))), *opened);
}

TEST_F(Cluster, NorByFindingIt) {
  must(book_.session.open_account(account_id("new"), {.ledger = "EUR", .limits = kNoLimits}, {Level::memory}));
  log::publish_quorum(store(), book_.book.position());
  const int64_t began = monotonic_ns();
  std::jthread majority([&] {
    sleep_us(60'000);
    log::publish_durable(store(), book_.book.position());
  });
  EXPECT_EQ(code_of(book_.book.find_account(account_id("new"))), kDone);
  EXPECT_GE(monotonic_ns() - began, 50'000'000);
}

TEST_F(Cluster, ALedgerThatNoMajorityHasIsNotListed) {
  log::publish_durable(store(), book_.book.position());
  const size_t listed = book_.book.ledgers().size();
  ASSERT_EQ(listed, 2u);
  must(book_.session.open_ledger("GBP", 2, {Level::memory}));
  log::publish_quorum(store(), book_.book.position());
  const auto before = book_.book.ledgers();
  ASSERT_EQ(before.size(), listed);
  for (const LedgerInfo& ledger : before) EXPECT_NE(ledger.name, "GBP");
  announce_following(store(), 1);
  EXPECT_EQ(book_.book.ledgers().size(), listed + 1)
      << "a follower has nothing that is not covered";
}

// --- reads that are linearizable ---

TEST_F(Cluster, LeadingIsConfirmedByAMajority) {
  must(pay(1));
  const Position at = book_.book.position();
  EXPECT_EQ(code_of(book_.book.confirm_leading(milliseconds(20))), Code::wait_timeout);
  EXPECT_EQ(replicate::asked_round(store()), 1u);
  {
    const WillingMajority majority(store());
    EXPECT_EQ(must(book_.book.confirm_leading(std::chrono::seconds(20))), at);
    EXPECT_EQ(must(book_.book.confirm_leading(std::chrono::seconds(20))), at);
    EXPECT_EQ(replicate::asked_round(store()), 3u) << "each asks for a round of its own";
  }
  must(pay(2));
  replicate::announce_confirmed(store(), 100);
  EXPECT_EQ(code_of(book_.book.confirm_leading(milliseconds(20))), Code::wait_timeout)
      << "it leads, but what is read may be undone";
  announce_leading_until(store(), 1);
  EXPECT_EQ(code_of(book_.book.confirm_leading(milliseconds(20))), Code::not_leader);
  Book observed = must(Book::observe("book", book_.directory.path()));
  EXPECT_EQ(code_of(observed.confirm_leading(milliseconds(1))), Code::read_only);
}

TEST(WithoutCluster, LeadingIsConfirmedAtOnce) {
  SmallBook book;
  EXPECT_EQ(must(book.book.confirm_leading(milliseconds(0))), book.book.position());
  EXPECT_FALSE(book.book.status().cluster.clustered);
}

TEST_F(Cluster, StatusTellsOfNodesAndPositions) {
  const Position at = must(pay(1)).position;
  log::publish_quorum(store(), Position::of(1, at.lsn() - 2));
  lines().nodes[0].id.store_relaxed(1);
  lines().nodes[0].synced.store_relaxed(at.value);
  lines().nodes[1].id.store_relaxed(2);
  lines().repairs_sent.store_relaxed(9);
  const ClusterStatus status = book_.book.status().cluster;
  EXPECT_TRUE(status.clustered);
  EXPECT_TRUE(status.leads);
  EXPECT_EQ(status.role, "leading");
  EXPECT_EQ(status.leader_address, "10.0.0.1:7400");
  EXPECT_EQ(status.lag, 2u);
  EXPECT_EQ(status.repairs_sent, 9u);
  ASSERT_EQ(status.nodes.size(), 2u);
  EXPECT_TRUE(status.nodes[0].is_leader && status.nodes[0].is_self);
  EXPECT_EQ(status.nodes[0].synced, at);
  EXPECT_FALSE(status.nodes[1].is_leader || status.nodes[1].is_self);
  announce_leading_until(store(), 1);
  EXPECT_FALSE(book_.book.status().cluster.leads);
}

// --- a book that moves ---

// Node 1 led in term 1, and had more in the end than a majority; node 2 goes on in term 3.
class Moving : public Cluster {
 protected:
  Moving() {
    keep_calls_local();
    must(pay(1));
    kept_ = book_.book.position();
    log::publish_durable(store(), kept_);
    committed_ = must(below_->take(1, 1 << 20));
    undone_ = must(pay(2)).position;
  }
  // Seals, and builds the successor as a daemon does.
  void move(const std::function<void()>& meanwhile = [] {}) {
    must(below_->seal(1));
    replicate::announce_role(store(), arena::ReplicaRole::sealed);
    announce_leading_until(store(), 1);
    replace_book(below_.mapping(), book_.directory.path(), meanwhile);
    next_.emplace(book_.directory.path(), "book");
    must((*next_)->apply(committed_));
  }
  // What the other leader did at the position that was undone.
  void follow() {
    FollowerBook other(below_.mapping());
    ReplicaArena leader = other.open();
    must(leader->apply(committed_));
    must(leader->promote(3));
    must((*next_)->apply(must(leader->take(kept_.lsn() + 1, 1 << 20))));
    log::publish_durable(next_->store(), Position::of(3, kept_.lsn() + 1));
  }

  Position kept_, undone_;
  raft::LogEntry committed_;
  std::optional<ReplicaArena> next_;
};

TEST_F(Moving, SessionsAndBooksGoToTheNewFile) {
  Book attached = book_.attach();  // when a cluster kept it already
  Book observed = must(Book::observe("book", book_.directory.path()));
  EXPECT_EQ(book_.available(a_), 2);
  move([&] {
    const auto refused = pay(3);
    EXPECT_EQ(code_of(refused), Code::not_leader);
    EXPECT_THAT(refused.error().detail, HasSubstr("rebuilding"));
    EXPECT_EQ(code_of(book_.session.try_acquire("till")), Code::not_leader);
    EXPECT_EQ(book_.available(a_), 2) << "as before, until the new file is there";
    EXPECT_EQ(must(attached.balance(a_)).available, 2);
  });
  EXPECT_EQ(pay(3).error().detail, "node 2 at 10.0.0.2:7400 leads");
  for (const Book* book : {&book_.book, &attached, &observed}) {
    EXPECT_EQ(must(book->balance(a_)).available, 1) << "what no majority had is gone";
    EXPECT_EQ(code_of(book->lookup(payment_id(2))), Code::payment_missing);
    EXPECT_EQ(book->position(), kept_);
  }
  must((*next_)->promote(5));
  announce_leading(next_->store(), 5);
  EXPECT_EQ(must(pay(2)).position, Position::of(5, kept_.lsn() + 2)) << "executed, once";
  EXPECT_EQ(book_.available(a_), 2);
  EXPECT_TRUE(must(pay(1)).replayed);
  EXPECT_TRUE(book_.audit_is_ok());
  EXPECT_EQ(must(attached.open_session(Level::memory).operator*().pay(payment(7))).position.term(), 5u);
}

TEST_F(Moving, APaymentOfABatchGoesOnInTheNewFile) {
  move();
  must((*next_)->promote(5));
  announce_leading(next_->store(), 5);
  std::vector<Payment> batch;
  for (uint64_t i = 100; i < 120; ++i) batch.push_back(payment(i));
  std::vector<Result<Receipt>> answers(batch.size(), Code::backpressure);
  book_.session.pay_batch(batch, answers);
  for (const auto& answer : answers) EXPECT_EQ(must(answer).position.term(), 5u);
  EXPECT_EQ(book_.available(a_), 21);
}

TEST_F(Moving, WaitersAreAnsweredFromTheNewFile) {
  std::vector<Code> codes(3);
  std::vector<std::jthread> waiters;
  // Published before it retired; undone; of the old term and never heard of again.
  const auto wait = [&](size_t i, Position position, milliseconds timeout) {
    waiters.emplace_back([this, &codes, i, position, timeout] {
      codes[i] = code_of(book_.book.wait(position, Level::durable, timeout));
    });
  };
  wait(0, kept_, std::chrono::seconds(20));
  wait(1, undone_, std::chrono::seconds(20));
  wait(2, Position::of(1, undone_.lsn() + 7), std::chrono::seconds(20));
  EXPECT_TRUE(await_asleep());
  move([] { EXPECT_TRUE(await_asleep()); });
  follow();
  waiters.clear();
  EXPECT_EQ(codes[0], kDone);
  EXPECT_EQ(codes[1], Code::undone);
  EXPECT_EQ(codes[2], Code::undone);
  EXPECT_EQ(code_of(book_.book.wait(undone_, Level::memory, milliseconds(0))), Code::undone);
}

TEST_F(Moving, APaymentThatWaitsIsToldThatItWasUndone) {
  Result<Receipt> answer = Code::backpressure;
  std::jthread payer([&] {
    Session session = must(book_.book.open_session(Level::memory));
    answer = session.pay(payment(8), Level::durable, std::chrono::seconds(20));
  });
  await([&] { return book_.book.position().lsn() > undone_.lsn(); });
  move();
  follow();
  payer.join();
  ASSERT_EQ(code_of(answer), Code::undone);
  EXPECT_EQ(answer.error().position, Position::of(1, undone_.lsn() + 1).value);
}

TEST_F(Moving, UntilTheOtherLeaderWroteThereNothingIsKnown) {
  move();
  EXPECT_EQ(code_of(book_.book.wait(undone_, Level::durable, milliseconds(20))),
            Code::outcome_unknown);
  EXPECT_EQ(code_of(book_.book.wait(kept_, Level::memory, milliseconds(0))), kDone);
}

TEST_F(Moving, ReadersOfTheLogAreTold) {
  LogReader reader = must(book_.book.read_log({}, Level::durable));
  LogReader all = must(book_.book.read_log({}, Level::memory));
  LogFollower follower = must(book_.book.follow("auditor", FullPolicy::refuse_payments));
  move();
  const auto end_of = [](auto& log) {
    for (;;) {
      const auto next = log.next();
      if (!next || !*next) return code_of(next);
    }
  };
  EXPECT_EQ(end_of(reader), Code::book_moved);
  EXPECT_EQ(end_of(all), Code::book_moved);
  EXPECT_EQ(end_of(follower), Code::book_moved);
  LogReader anew = must(book_.book.read_log(kept_, Level::memory));
  EXPECT_EQ(must(anew.next())->position, kept_);
}

TEST_F(Moving, ALeaseKeepsWorkingByItsToken) {
  const Lease undone =
      must(book_.session.try_acquire("late", {.ttl = std::chrono::hours(1)})).lease;
  move();
  must((*next_)->promote(5));
  announce_leading(next_->store(), 5);
  EXPECT_EQ(code_of(book_.session.renew(undone, std::chrono::hours(1))), Code::lease_missing);
  EXPECT_EQ(code_of(book_.session.pay(payment(9).guard(undone))), Code::lease_missing);
  const Lease lease = must(book_.session.try_acquire("late", {.ttl = std::chrono::hours(1)})).lease;
  // And on to a third file that has it.
  const raft::LogEntry more = must((*next_)->take(kept_.lsn() + 1, 1 << 20));
  must((*next_)->seal(5));
  announce_leading_until(next_->store(), 1);
  replace_book(next_->mapping(), book_.directory.path());
  ReplicaArena third(book_.directory.path(), "book");
  must(third->apply(committed_));
  must(third->apply(more));
  must(third->promote(7));
  announce_leading(third.store(), 7);
  EXPECT_EQ(code_of(book_.session.pay(payment(9).guard(lease))), kDone);
  EXPECT_EQ(must(book_.session.renew(lease, std::chrono::hours(1))).lease.token, lease.token);
  EXPECT_EQ(code_of(book_.session.release(lease)), kDone);
}

// The old file is not kept by those who left it.
TEST_F(Moving, TheOldFileIsUnmappedWhenAllHaveLeft) {
  Book attached = book_.attach();
  Session session = must(attached.open_session(Level::memory));
  const auto count_mapped = [] {
    std::FILE* maps = std::fopen("/proc/self/maps", "r");
    char line[512];
    int count = 0;
    while (std::fgets(line, sizeof line, maps))
      count += std::strstr(line, "casbook.book (deleted)") != nullptr;
    std::fclose(maps);
    return count;
  };
  move();
  const int before = count_mapped();
  EXPECT_EQ(code_of(session.pay(payment(5))), Code::not_leader);
  (void)attached.position();
  EXPECT_LT(count_mapped(), before);
}

}  // namespace
}  // namespace casbook::cluster_sessions_test
