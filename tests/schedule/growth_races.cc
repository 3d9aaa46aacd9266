// Tables double while two sessions insert the same keys. One of the three is paused at each of its
// shared accesses in turn, and the others run under a random schedule until they are done.
#include <set>

#include <gtest/gtest.h>

#include "schedule/support/commit_exploration.h"
#include "support/growing_book.h"
#include "support/run_settings.h"
#include "support/schedule.h"

namespace casbook::test::growth_races_test {
namespace {

using namespace test_support;
using arena::GrowingTable;
using base::Mutant;

void demand(bool holds, const std::string& what) {
  if (!holds) throw std::runtime_error(what);
}

class GrowthRace : GrowingBook {
 public:
  GrowthRace(GrowingTable table, uint64_t seed) : table_(table), random_(seed) {
    log::offer_growth(core->store, table, true);
    const Account shop = must(open(session, "shop"));
    sale_ = must(book.lookup(pay_sale(shop)));
    base::tuning.spins_before_helping = 0;
  }

  // Returns false if the paused process needs fewer steps than `awake`.
  bool run(uint32_t paused, uint64_t awake, bool grows_first) {
    Session other = must(book.open_session());
    Schedule schedule;
    schedule.spawn(0, [&] { insert(session, "first"); });
    schedule.spawn(1, [&] { insert(other, "second"); });
    schedule.spawn(2, [&] { grow(table_); });
    const auto& processes = schedule.processes();
    Process& sleeper = *processes[paused];
    for (uint64_t n = 0; n < awake && sleeper.can_run(); ++n) schedule.step(sleeper);
    const bool was_paused = sleeper.can_run();
    if (grows_first) schedule.finish(*processes[2], kStepsMax);
    const auto may_run = [&](const auto& each) {
      return each.get() != &sleeper && each->can_run();
    };
    while (std::ranges::any_of(processes, may_run)) {
      demand(schedule.now() < kStepsMax, "a process waits for the paused one");
      const auto& next = processes[random_.below(3)];
      for (uint64_t n = 1 + random_.below(random_.one_in(2) ? 9000 : 30); n > 0 && may_run(next);
           --n)
        schedule.step(*next);
    }
    demand(schedule.finish(sleeper, kStepsMax) && !schedule.has_failed(), schedule.failure());
    return was_paused;
  }

  void judge() {
    // The daemon repeats a commit that has met a conflict.
    must(daemon::grow_in_place(*core, arena::Doublings{}.with(table_, 1)));
    insert(session, "last");
    demand(refusal_.empty(), refusal_);
    demand(winners_.size() == 1, std::to_string(winners_.size()) + " insertions of one key");
    demand(core->mapping->count_doublings(table_) == 1, "the table has not doubled once");
    demand(book.check().problems.empty() && must(book.audit()).ok, "the book is damaged");
  }

 private:
  static constexpr uint64_t kStepsMax = 1'000'000;

  PaymentId pay_sale(Account shop) {
    must(session.pay(Payment(payment_id("sale")).debit(bank, 10).credit(shop, 10)));
    return payment_id("sale");
  }

  // Two first refunds of one payment have different IDs, so only the table keeps them apart.
  void insert(Session& own, const std::string& id) {
    if (table_ == GrowingTable::accounts) {
      const auto account = open(own, "new");
      note(code_of(account), Code::backpressure, account ? account->index : 0);
    } else if (table_ == GrowingTable::leases) {
      const auto grant = acquire(own, "new");
      note(code_of(grant), Code::lease_held, grant ? grant->lease.token.value : 0);
    } else {
      const auto receipt =
          own.refund({.of = sale_.id, .amount = 6, .original = sale_}, Payment(payment_id(id)));
      note(code_of(receipt), Code::refund_exceeded, receipt ? receipt->position.value : 0);
    }
  }

  void note(Code code, Code allowed, uint64_t winner) {
    if (code == kDone) winners_.insert(winner);
    if (code != kDone && code != allowed) refusal_ = code_name(code);
  }

  const GrowingTable table_;
  Random random_;
  PaymentInfo sale_;
  std::set<uint64_t> winners_;
  std::string refusal_;
};

std::string pause_everywhere(GrowingTable table, uint64_t seed, Mutant mutant) try {
  uint64_t runs = 0;
  for (const auto& [paused, grows_first] : {std::pair{0U, true}, {0U, false}, {2U, false}})
    for (uint64_t awake = 0;; ++awake) {
      GrowthRace race(table, seed << 20 | ++runs);
      base::probes.mutant = mutant;
      const bool was_paused = race.run(paused, awake, grows_first);
      race.judge();
      if (!was_paused) break;
    }
  std::printf("%s: %lu schedules\n", arena::traits_of(table).name, runs);
  return "";
} catch (const std::runtime_error& violation) {
  return violation.what();
}

TEST(GrowthRaces, InsertAKeyOnceAndBlockNoSession) {
  const auto run = [](uint64_t seed) {
    std::string violations;
    for (const auto table : {GrowingTable::accounts, GrowingTable::holds, GrowingTable::leases})
      violations += pause_everywhere(table, seed, Mutant::none);
    return violations;
  };
  EXPECT_EQ(explore_seeds(run, scaled_count(1), first_seed()).violation, "");
}

TEST(GrowthRaces, CatchALookupThatCountsThePartsTooEarly) {
  EXPECT_EQ(pause_everywhere(GrowingTable::leases, 1, Mutant::parts_counted_early),
            "2 insertions of one key");
}

}  // namespace
}  // namespace casbook::test::growth_races_test
