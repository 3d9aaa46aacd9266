// Runs holds and their steps, refunds, balancing payments and linked payments under random
// schedules. Sessions race for the same IDs and accounts, and one of them is paused in its call
// until all others are done. The log is then checked against a simple model, and every answer
// against the log.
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
    if (payment.kind == PaymentKind::hold)
      open[payment.id.value.text()] = {first.amount, 0};
    else if (payment.kind != PaymentKind::payment && payment.kind != PaymentKind::refund)
      take_hold_step(payment);
    if (payment.balanced != BalancedSide::none)
      demand(first.amount == std::min(available[first.account.index], payment.asked),
             "a balancing payment moved another sum");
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
  void take_hold_step(const PaymentInfo& step) {
    const Posting& first = step.postings[0];
    const std::string id = (step.related == PaymentId{} ? step.id : step.related).value.text();
    demand(open.contains(id), "hold " + id + " was used after its end");
    auto& [amount, captured] = open[id];
    if (step.kind == PaymentKind::hold_change) {
      const Amount raise = first.side == Side::debit ? first.amount : -first.amount;
      demand(raise == step.asked - amount && step.asked > captured, "a change moved another sum");
      amount = step.asked;
      return;
    }
    if (step.kind == PaymentKind::capture) {
      captured += first.amount;
      demand(captured <= amount, "captured too much");
      const bool stays_open = step.keeps_hold && captured < amount;
      available[first.account.index] += first.amount + (stays_open ? 0 : amount - captured);
      if (stays_open) return;
    } else {
      demand(first.amount == amount - captured, "another sum came back");
    }
    open.erase(id);
  }

  std::map<uint32_t, Amount> available;
  std::map<std::string, std::pair<Amount, Amount>> open;  // amount and captured sum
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
        is_covered = is_covered && after.take(payment);
        if (payment.kind <= PaymentKind::hold || payment.related != PaymentId{})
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
      else if (code != Code::hold_missing && code != Code::hold_exceeded)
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
    if (has_requests_ && random_.below(3) != 0) return submit(own, hold, n);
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

  void submit(Session& own, const std::string& hold, const std::string& n) {
    const PaymentId held = payment_id(hold);
    const auto bare = [&](const char* name) { return Payment(payment_id(name + n + hold)); };
    const auto sale = [&](const char* name, Amount amount) {
      return transfer(name + n + hold, card_, shop_, amount);
    };
    const std::vector<PaymentRequest> lists[] = {
        {PaymentRequest::change_hold(held, bare("c"), {n == "0" ? 10 : 45})},
        {PaymentRequest::capture_part(held, sale("p", 12))},
        {PaymentRequest::balancing(sale("b", 40))},
        {PaymentRequest::void_hold(held, bare("v")),
         PaymentRequest::hold(hold_on("n" + n + hold, card_, 30), kHoldForever),
         PaymentRequest::hold(hold_on("m" + n + hold, card_, 15), kHoldForever)},
        {PaymentRequest::refund({payment_id("sale"), 20}, bare("f")),
         PaymentRequest::change_hold(held, bare("u"), {70}),
         PaymentRequest::capture(held, sale("k", 33))},
        {PaymentRequest::balancing(sale("s", 25)), sale("t", 20)}};
    const std::vector<PaymentRequest>& list = lists[random_.below(std::size(lists))];
    const std::string id = list.back().payment.id().value.text();
    Result<Receipt> answer = Code::outcome_unknown;
    if (list.size() == 1) {
      answer = own.submit(list[0]);
    } else {
      const auto paid = own.submit_linked(list);
      answer = paid ? Result<Receipt>(paid->back()) : paid.error();
    }
    answers_.emplace_back(id, answer);
  }

  Random random_;
  const bool has_requests_ = random_.one_in(2);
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

TEST(LedgerRaces, ProduceASerializableLog) {
  const auto run = [](uint64_t seed) { return run_race(seed, Mutant::none); };
  const Exploration found = explore_seeds(run, scaled_count(600), first_seed());
  std::printf("%lu schedules\n", found.runs);
  EXPECT_EQ(found.violation, "");
}

TEST(LedgerRaces, CatchTheirMutants) {
  for (const Mutant mutant :
       {Mutant::hold_read_late, Mutant::list_bounds_of_last, Mutant::balancing_at_any_version}) {
    std::string caught;
    uint64_t seed = 0;
    while (caught.empty() && seed < 20'000) caught = run_race(++seed, mutant);
    std::printf("%s, seed %lu: %s\n", base::mutant_name(mutant), seed, caught.c_str());
    EXPECT_NE(caught, "");
  }
}

TEST(WideCommits, WrongDescriptorMutantIsDetected) {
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
