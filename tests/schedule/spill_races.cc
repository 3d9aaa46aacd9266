// The hand-over from table to disk under random schedules. A daemon spills, a payer evicts, and a
// third session retries old payments and refunds. One of them sleeps until the others are done.
#include <gtest/gtest.h>

#include "schedule/support/commit_exploration.h"
#include "support/run_settings.h"
#include "support/schedule.h"
#include "support/spilled_book.h"

namespace casbook::test::spill_races_test {
namespace {

using namespace test_support;
using base::Mutant;

void demand(bool holds, const std::string& what) {
  if (!holds) throw std::runtime_error(what);
}

class HandOver : SpilledBook {
 public:
  explicit HandOver(uint64_t seed) : random_(seed) {
    for (uint64_t number = 1; number <= kOldPayments; ++number)
      positions_.push_back(must(session.pay(sale(id_of(number)))).position);
    original_ = must(book.lookup(id_of(kOldPayments)));
    must(refund(session, "first", 4));
    base::tuning.spins_before_helping = 0;
  }

  void run() {
    Session retrier = must(book.open_session(Level::memory));
    Session evictor = must(book.open_session(Level::memory));
    Schedule schedule;
    schedule.spawn(0, [&] { retry(retrier); });
    schedule.spawn(1, [&] { evict(evictor, schedule); });
    schedule.spawn(2, [&] { hand_over(); });
    const auto& processes = schedule.processes();
    Process& sleeper = *processes[random_.one_in(2) ? 0 : random_.below(3)];
    const uint64_t awake = random_.below(&sleeper == processes[0].get() ? 600 : 8000);
    for (uint64_t n = 0; n < awake && sleeper.can_run(); ++n) schedule.step(sleeper);
    const auto may_run = [&](const auto& each) {
      return each.get() != &sleeper && each->can_run();
    };
    while (std::ranges::any_of(processes, may_run)) {
      demand(schedule.now() < 5'000'000, "somebody waits");
      const auto& next = processes[random_.below(3)];
      for (uint64_t n = 1 + random_.below(random_.one_in(4) ? 9000 : 90); n > 0 && may_run(next);
           --n)
        schedule.step(*next);
    }
    demand(schedule.finish(sleeper, 5'000'000) && !schedule.has_failed(), schedule.failure());
  }

  void judge() {
    demand(violation_.empty(), violation_);
    for (uint64_t number = 1; number <= kOldPayments; ++number)
      demand(must(book.lookup(id_of(number))).position == positions_[number - 1], "an ID is lost");
    demand(must(book.refunded(original_))[0] == refunded_, "a refund is forgotten");
    demand(available(shop) == 10 * static_cast<Amount>(kOldPayments + paid_) - refunded_,
           "the balance is wrong");
  }

 private:
  static constexpr uint64_t kOldPayments = 150;

  static PaymentId id_of(uint64_t number) { return payment_id("p" + std::to_string(number)); }

  void note_violation(const char* what) {
    if (violation_.empty()) violation_ = what;
  }

  Result<Receipt> refund(Session& own, const std::string& id, Amount amount) {
    return own.refund({.of = original_.id, .amount = amount, .original = original_},
                      Payment(payment_id(id)));
  }

  void retry(Session& own) {
    for (int i = 0; i < 6; ++i) {
      const uint64_t number = 1 + random_.below(kOldPayments);
      const auto again = own.pay(sale(id_of(number)));
      if (!again || again->position != positions_[number - 1])
        note_violation(again ? "paid twice" : code_name(again.error().code));
    }
    const Code rest = code_of(refund(own, "second", 6));
    if (rest == kDone) refunded_ += 6;
    if (rest != kDone && rest != Code::backpressure) note_violation(code_name(rest));
    const Code excess = code_of(refund(own, "third", 7));
    if (excess != Code::refund_exceeded)
      note_violation(excess == kDone ? "refunded too much" : code_name(excess));
  }

  void evict(Session& own, Schedule& schedule) {
    for (uint64_t number = kOldPayments + 1; number <= 2 * kOldPayments + 50; ++number) {
      const Code code = code_of(own.pay(sale(id_of(number))));
      paid_ += code == kDone;
      if (code != kDone && code != Code::backpressure) note_violation(code_name(code));
      if (code != kDone) schedule.idle();
    }
  }

  void hand_over() {
    begin();
    end();  // too early, as a payer that finds the table full would
    write();
    end();
  }

  Random random_;
  std::vector<Position> positions_;
  PaymentInfo original_;
  Amount refunded_ = 4;
  uint64_t paid_ = 0;
  std::string violation_;
};

std::string run_hand_over(uint64_t seed, Mutant mutant) try {
  HandOver race(seed);
  base::probes.mutant = mutant;
  race.run();
  race.judge();
  return "";
} catch (const std::runtime_error& violation) {
  return std::string("violated: ") + violation.what();
}

TEST(SpillRaces, NeverPayTwiceAndBlockNoSession) {
  const auto run = [](uint64_t seed) { return run_hand_over(seed, Mutant::none); };
  const Exploration found = explore_seeds(run, scaled_count(250), first_seed());
  std::printf("%lu schedules\n", found.runs);
  EXPECT_EQ(found.violation, "");
}

// With either order a retry loses its first answer. It is refused and not paid again, because no
// published run covers its ID, or because its bucket is full.
TEST(SpillRaces, DetectTheMutantsThatReorderSpillSteps) {
  constexpr std::string_view kRefused = "violated: backpressure";
  for (const Mutant mutant : {Mutant::spill_ends_early, Mutant::spill_read_first}) {
    std::string caught;
    uint64_t seed = 0;
    while (caught != kRefused && seed < 2000) caught = run_hand_over(++seed, mutant);
    std::printf("%s, seed %lu: %s\n", base::mutant_name(mutant), seed, caught.c_str());
    EXPECT_EQ(caught, kRefused);
  }
}

}  // namespace
}  // namespace casbook::test::spill_races_test
