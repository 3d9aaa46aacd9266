// Holds, refunds and lists under random schedules: sessions race for the same ids and accounts, and
// one of them sleeps in its call until all others are done. Then the log is judged by a plain
// model, and every answer by the log.
#include <map>

#include <gtest/gtest.h>

#include "schedule/support/commit_exploration.h"
#include "support/hunt.h"
#include "support/ledger_day.h"
#include "support/run_settings.h"
#include "support/schedule.h"

namespace casbook::test::ledger_races_test {
namespace {

using namespace test_support;
using base::Mutant;

void demand(bool holds, const std::string& what) {
  if (!holds) throw std::runtime_error(what);
}

// The book after each record, as one thread would keep it. Accounts from 2 on may not go below 0.
struct Model {
  // Returns false where an account has too little.
  bool take(const PaymentInfo& payment) {
    const Posting& first = payment.postings[0];
    const std::string id = payment.id.value.text(), related = payment.related.value.text();
    if (payment.kind == PaymentKind::hold) open[id] = first.amount;
    if (payment.kind == PaymentKind::capture) available[first.account.index] += end(related);
    if (payment.kind > PaymentKind::hold) demand(end(id) == first.amount, "another sum came back");
    if (payment.kind == PaymentKind::refund)
      demand((refunded += first.amount) <= 50, "refunded too much");
    bool is_covered = true;
    for (const Posting& posting : std::span(payment.postings).first(payment.posting_count)) {
      Amount& now = available[posting.account.index];
      now += posting.side == Side::credit ? posting.amount : -posting.amount;
      is_covered &= now >= 0 || posting.account.index < 2;
    }
    return is_covered;
  }
  Amount end(const std::string& hold) {
    demand(open.contains(hold), "hold " + hold + " ended twice");
    return open.extract(hold).mapped();
  }

  std::map<uint32_t, Amount> available;
  std::map<std::string, Amount> open;
  Amount refunded = 0;
};

// Two of the three IDs are so long that their texts take one and two more cells.
std::string name_hold(uint64_t number) {
  constexpr size_t kLetters[] = {50, 1, 100};
  return std::string(kLetters[number], 'h') + std::to_string(number);
}

class Race : SmallBook {
 public:
  explicit Race(uint64_t seed) : random_(seed) {
    must(session.pay(transfer("sale", card_, shop_, 50)));
    must(session.hold(hold_on(name_hold(0), card_, 20), std::chrono::hours(1)));
    base::tuning.spins_before_helping = 0;
    base::tuning.begin_slow = random_.one_in(2) ? 4 : 0;
    if (random_.one_in(2)) base::tuning.narrow_entries_max = 0;
  }

  void run() {
    std::vector<Session> sessions;
    sessions.reserve(3);
    Schedule schedule;
    for (int i = 0; i < 3; ++i) {
      Session* const own = &sessions.emplace_back(must(book.open_session()));
      schedule.spawn(i, [this, own] {
        for (int calls = 0; calls < 3; ++calls) call(*own);
      });
    }
    const auto& processes = schedule.processes();
    const uint64_t sleeps_at = random_.below(6000);
    while (processes[1]->can_run() || processes[2]->can_run()) {
      demand(schedule.now() < 1'000'000, "somebody waits");
      Process& next =
          *processes[schedule.now() < sleeps_at ? random_.below(3) : 1 + random_.below(2)];
      for (uint64_t n = 1 + random_.below(random_.one_in(4) ? 900 : 20); n > 0 && next.can_run();
           --n)
        schedule.step(next);
    }
    demand(schedule.finish(*processes[0]) && !schedule.has_failed(), schedule.failure());
  }

  void judge() {
    Model model;
    std::map<std::string, PaymentInfo> logged;
    LogReader reader = must(book.read_log());
    while (auto record = must(reader.next())) {
      if (record->payment.record_held) record->linked = {record->payment};
      if (record->linked.empty()) continue;
      Model after = model;
      bool is_covered = true;
      for (const PaymentInfo& payment : record->linked) {
        is_covered &= after.take(payment);
        if (payment.kind <= PaymentKind::hold)
          demand(logged.emplace(payment.id.value.text(), payment).second, "an id twice");
      }
      demand(is_covered == record->linked[0].executed, "a limit was misjudged");
      if (is_covered) model = after;
    }
    for (const auto& [id, answer] : answers_) {
      const PaymentInfo& found = logged[id];
      const Code code = code_of(answer);
      if (answer)
        demand(found.executed && found.position == answer->position &&
                   found.available == answer->available,
               "the receipt of " + id);
      else if (code == Code::hold_ended || code == Code::refund_exceeded)
        demand(!found.executed, id + " was refused for good, and paid");
      else if (code != Code::hold_missing)
        demand(answer.error().recorded && !found.executed &&
                   found.position.value == answer.error().position,
               answer.error().message());
    }
    demand(available(card_) == model.available[card_.index], "the balance");
    demand(are_lists_read_ && must(book.holds(card_)).size() == model.open.size(),
           "the open holds");
    for (const std::string& problem : book.check().problems) demand(false, problem);
  }

 private:
  void call(Session& own) {
    const std::string n = std::to_string(random_.below(2)),
                      hold = name_hold(random_.below(4) / 2 * (1 + random_.below(2)));
    const auto note = [&](const std::string& id, const Result<Receipt>& answer) {
      answers_.emplace_back(id, answer);
    };
    switch (random_.below(8)) {
      case 0:
        return note(hold, own.hold(hold_on(hold, card_, 20), std::chrono::hours(1)));
      case 1:
        return note(hold + n, own.capture(payment_id(hold), transfer(hold + n, card_, shop_, 15)));
      case 2:
        return (void)own.void_hold(payment_id(hold));
      case 3:
        return note("r" + n, own.refund({payment_id("sale"), 30}, Payment(payment_id("r" + n))));
      case 4:
        return note("p" + n, own.pay(transfer("p" + n, card_, shop_, 35)));
      case 5:
        return step_time(7'200'000);
      case 6:
        if (!book.holds(card_)) are_lists_read_ = false;
        return;
      default:
        const auto paid = own.pay_linked(std::array{transfer("out" + n, card_, world, 30),
                                                    transfer("in" + n, world, card_, 25)});
        note("in" + n, paid ? Result<Receipt>(paid->back()) : paid.error());
    }
  }

  Random random_;
  const Account card_ = open_with("card", 120), shop_ = open_with("shop", 100);
  std::vector<std::pair<std::string, Result<Receipt>>> answers_;
  bool are_lists_read_ = true;
};

std::string run_race(uint64_t seed, Mutant mutant) try {
  Race race(seed);
  base::probes.mutant = mutant;
  race.run();
  race.judge();
  return "";
} catch (const std::runtime_error& violation) {
  return std::string("violated: ") + violation.what();
}

TEST(LedgerRaces, LeaveALogThatOneThreadCouldHaveWritten) {
  const auto run = [](uint64_t seed) { return run_race(seed, Mutant::none); };
  const Exploration found =
      explore_for(run, static_cast<double>(number_from("CASBOOK_SECONDS", 4)), first_seed());
  std::printf("%lu schedules\n", found.runs);
  EXPECT_EQ(found.violation, "");
}

TEST(LedgerRaces, CatchTheirMutants) {
  for (const Mutant mutant : {Mutant::hold_read_late, Mutant::list_bounds_of_last}) {
    std::string caught;
    uint64_t seed = 0;
    while (caught.empty() && seed < 20'000) caught = run_race(++seed, mutant);
    std::printf("%s, seed %lu: %s\n", base::mutant_name(mutant), seed, caught.c_str());
    EXPECT_NE(caught, "");
  }
}

TEST(WideCommits, AreExploredWithAllOthers) {
  const std::string caught = hunt_in_child(100, [] {
    base::probes.mutant = Mutant::wide_any_descriptor;
    std::string violation;
    for (uint64_t seed = 8; violation.empty() && seed < 80'000; seed += 8)
      violation = run_followers(seed);
    return violation;
  });
  std::printf("%s\n", caught.c_str());
  EXPECT_NE(caught, "");
}

}  // namespace
}  // namespace casbook::test::ledger_races_test
