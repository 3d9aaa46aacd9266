// Pauses a call on a slot at any of its memory accesses while that slot moves, and resumes it
// piecewise between the steps of the move. The result that the caller received must match the state
// of the new owner.
#include <gtest/gtest.h>

#include "schedule/support/commit_exploration.h"
#include "support/group_books.h"
#include "support/random.h"
#include "support/run_settings.h"
#include "support/schedule.h"

namespace casbook::test::groups_races_test {
namespace {

using namespace test_support;
using namespace std::chrono_literals;

struct Call {
  const char* name;
  Code (*make)(GroupBooks&, const Payment&);
  const char* effect;  // on what look() says
};

Payment to_second(GroupBooks& books, const char* id) {
  return Payment(payment_id(id))
      .debit(books.handle_of("{a}1"), 7)
      .credit(books.handle_of("{a}2"), 7);
}
Session& home(GroupBooks& books) { return books.home_of("{a}").session; }

constexpr const char* kUntouched = "90/10 0/0";
const Call kCalls[] = {
    {"pay",
     [](GroupBooks& b, const Payment& payment) { return code_of(b[1].session.pay(payment)); },
     "83/10 7/0"},
    {"capture",
     [](GroupBooks& b, const Payment& payment) {
       return code_of(b[1].session.capture(payment_id("h"), payment));
     },
     "93/0 7/0"},
    {"void",
     [](GroupBooks& b, const Payment&) { return code_of(b[1].session.void_hold(payment_id("h"))); },
     "100/0 0/0"},
    {"freeze",
     [](GroupBooks& b, const Payment& payment) {
       return code_of(
           b[1].session.change_account(payment.postings()[0].account, {.frozen = Frozen::both}));
     },
     "90/10 0/0 frozen"},
    {"open",
     [](GroupBooks& b, const Payment&) {
       return code_of(b[1].session.open_account(account_id("{a}3"), {"EUR"}));
     },
     "90/10 0/0 opened"},
    {"lock",
     [](GroupBooks& b, const Payment&) {
       return code_of(
           b[1].session.change_leases([](LeaseStep& step) { step.grant("{a}", "me", 1h); }));
     },
     "90/10 0/0 locked"},
    {"credit", [](GroupBooks& b, const Payment&) { return (void)b.deliver(), kDone; },
     "90/10 5/0"}};

std::string look(GroupBooks& books) {
  const Book& book = books.home_of("{a}").book;
  const bool is_frozen = must(book.account_info(books.handle_of("{a}1"))).frozen != Frozen::no;
  return books.funds_of("{a}1") + " " + books.funds_of("{a}2") + (is_frozen ? " frozen" : "") +
         (book.find_account(account_id("{a}3")) ? " opened" : "") +
         (book.lease("{a}") ? " locked" : "") + books.find_problems();
}

void set_up(GroupBooks& books, bool crosses) {
  books.found();
  books.open("{a}1"), books.open("{a}2"), books.open("bank", kNoLimits);
  must(books.pay(payment_id("funds"), "bank", "{a}1", 100));
  must(home(books).hold(Payment(payment_id("h")).debit(books.handle_of("{a}1"), 10), 1h));
  if (!crosses) return;
  books.move("bank", 2, 1);
  (void)books.send(payment_id("across"), "bank", "{a}2", 5);
}

std::string race(Random random, base::Mutant mutant) {
  const GroupFiles files(2);
  base::tuning.spins_before_helping = 0;
  GroupBooks books(files), own(files);
  const Call& call = kCalls[mutant == base::Mutant::none ? random.below(std::size(kCalls)) : 0];
  const bool crosses = &call == std::end(kCalls) - 1;
  set_up(books, crosses);
  // A handle is valid only in its own book, so it is taken before the move.
  const Payment payment = to_second(own, "p");
  // The retry makes the session take the short path from now on.
  if (!crosses && random.one_in(2))
    must(own[1].session.pay(Payment(payment_id("funds"))
                                .debit(own.handle_of("bank"), 100)
                                .credit(own.handle_of("{a}1"), 100)));
  base::probes.mutant = mutant;
  Code told = kDone;
  Schedule schedule;
  schedule.spawn(0, [&] { told = call.make(own, payment); });
  Process& caller = *schedule.processes()[0];
  const auto run_some = [&] {
    for (uint64_t n = random.below(crosses ? 3000 : 500); n-- > 0 && caller.can_run();)
      schedule.step(caller);
  };
  run_some();
  books.fate = [&](const sharding::Envelope&) {
    if (random.one_in(3)) run_some();
    return GroupBooks::Fate::arrives;
  };
  books.move("{a}", 2, 2);
  books.fate = [](const sharding::Envelope&) { return GroupBooks::Fate::arrives; };
  if (!schedule.finish(caller) || schedule.has_failed()) return "failed: " + schedule.failure();
  if (crosses) must(books.pay(payment_id("across"), "bank", "{a}2", 5));
  const bool is_refused =
      told == Code::slot_moved || told == Code::slot_moving || told == Code::hold_missing;
  const std::string found = look(books);
  if ((told == kDone || is_refused) && found == (is_refused ? kUntouched : call.effect)) return "";
  return std::string(call.name) + " was told " + code_name(told) + ", and the owner has " + found;
}

TEST(GroupRaces, EveryAcknowledgedResultReachesTheNewSlotOwner) {
  const Exploration found =
      explore_seeds([](uint64_t seed) { return race(Random(seed), base::Mutant::none); },
                    scaled_count(150), first_seed());
  std::printf("%lu schedules\n", found.runs);
  EXPECT_EQ(found.violation, "");
}

TEST(GroupRaces, DetectTheMutantThatDoesNotGuardSlots) {
  const auto mutated = [](uint64_t seed) {
    return race(Random(seed), base::Mutant::slots_unguarded);
  };
  const Exploration found = explore_seeds(mutated, 3000, first_seed());
  std::printf("after %lu schedules: %s\n", found.runs, found.violation.c_str());
  EXPECT_NE(found.violation, "");
}

// The process sleeps after each of its accesses in turn, while the whole move is attempted.
TEST(GroupRaces, GrantALeaseOnlyIfItsSlotStays) {
  for (uint64_t steps = 0;; ++steps) {
    const GroupFiles files(2);
    base::tuning.spins_before_helping = 0;
    GroupBooks books(files);
    GroupBooks own(files);
    books.found();
    books.want("{a}", 2, 1);
    Code told = kDone;
    Schedule schedule;
    schedule.spawn(0, [&] { told = code_of(own[1].session.try_acquire("{a}", {.ttl = 1h})); });
    Process& caller = *schedule.processes()[0];
    for (uint64_t step = 0; step < steps && caller.can_run(); ++step) schedule.step(caller);
    const bool has_returned = !caller.can_run();
    (void)books.try_move();
    ASSERT_TRUE(schedule.finish(caller));
    const bool has_stayed = books.group_of("{a}") == 1;
    ASSERT_EQ(told, has_stayed ? kDone : Code::slot_moved) << steps;
    ASSERT_EQ(books[1].book.leases().empty(), !has_stayed) << steps;
    if (has_returned) break;
  }
}

// Two requests for the same money, or the same request twice. One sleeps at any of its accesses,
// also while it delivers, and the other runs meanwhile.
struct Rivals {
  Code (*first)(GroupBooks&);
  Code (*second)(GroupBooks&);
  std::vector<std::string> outcomes;
};

Code capture_across(GroupBooks& books) {
  return books.settle("c", {{"{a}1", -8}, {"{a}2", -1}, {"bank", 9}}, part_of("h"));
}
Code refund_across(GroupBooks& books, const char* id) {
  return books.settle(id, {{"{a}2", -15}, {"bank", 15}}, refund_of("sale"));
}

const Rivals kRivals[] = {
    {capture_across, capture_across, {"90/2 19/0 -111/0"}},
    {capture_across,
     [](GroupBooks& b) { return code_of(b[1].session.void_hold(payment_id("h"))); },
     {"100/0 20/0 -120/0", "92/0 19/0 -111/0", "90/2 19/0 -111/0"}},
    {[](GroupBooks& b) { return refund_across(b, "r1"); },
     [](GroupBooks& b) { return refund_across(b, "r2"); },
     {"90/10 5/0 -105/0"}}};

std::string race_rivals(Random random) {
  const GroupFiles files(2);
  base::tuning.spins_before_helping = 0;
  GroupBooks books(files), own(files);
  set_up(books, false);
  books.move("bank", 2, 1);
  must(books.pay(payment_id("sale"), "bank", "{a}2", 20));
  must(home(books).change_account(books.handle_of("{a}2"), {.limits = kNoLimits}));
  const Rivals& rivals = kRivals[random.below(std::size(kRivals))];
  Schedule schedule;
  schedule.spawn(0, [&] { rivals.first(own); });
  Process& sleeper = *schedule.processes()[0];
  for (uint64_t n = random.below(uint64_t{100} << random.below(8)); n-- > 0 && sleeper.can_run();)
    schedule.step(sleeper);
  rivals.second(books);
  if (!schedule.finish(sleeper) || schedule.has_failed()) return "failed: " + schedule.failure();
  must(books.deliver());
  const std::string found = books.funds_of("{a}1") + " " + books.funds_of("{a}2") + " " +
                            books.funds_of("bank") + books.find_problems();
  return std::ranges::count(rivals.outcomes, found) != 0 ? "" : "the books have " + found;
}

TEST(GroupRaces, PayOnlyOneOfTwoRivalsAcrossGroups) {
  const Exploration found = explore_seeds([](uint64_t seed) { return race_rivals(Random(seed)); },
                                          scaled_count(150), first_seed());
  std::printf("%lu schedules\n", found.runs);
  EXPECT_EQ(found.violation, "");
}

}  // namespace
}  // namespace casbook::test::groups_races_test
