// Interrupts a request on the short path of holds and refunds before each of its accesses to the
// book, and runs a rival request there. The outcome must be that of one of the two serial orders,
// and the log must show that order.
#include <functional>
#include <set>

#include <gtest/gtest.h>

#include "support/small_book.h"

namespace casbook::test::common_compound_races_test {
namespace {

using namespace test_support;

enum class Call {
  hold,
  other_hold,
  capture,
  other_capture,
  partial_capture,
  neighbour_capture,
  raise,
  void_hold,
  refund,
  other_refund,
  spend,
  freeze,
  take_id,
  release_lease,
  expire,
};

// Each round has its own card with 100 cents, of which 20 are held twice and 30 were paid.
class Rounds : SmallBook {
 public:
  Rounds() : SmallBook(roomy()), rival_(must(book.open_session())) {
    base::tuning.spins_before_helping = 0;
  }

  // Returns nothing if the first call has fewer accesses.
  std::optional<std::string> interrupt(Call first, Call second, int nth) {
    begin_round();
    static std::function<void()> action;
    static int left;
    std::string rival_answer;
    action = [&] { rival_answer = run(second, rival_); };
    left = nth;
    base::probes.access = [](const void*) {
      if (left-- != 0) return;
      base::probes.access = nullptr;
      action();
    };
    const std::string answer = run(first, session);
    if (std::exchange(base::probes.access, nullptr) != nullptr) return std::nullopt;
    return describe(answer, rival_answer);
  }

  std::set<std::string> run_in_both_orders(Call first, Call second) {
    begin_round();
    const std::string early = run(first, session);
    std::set<std::string> outcomes{describe(early, run(second, rival_))};
    begin_round();
    const std::string rival_answer = run(second, rival_);
    outcomes.insert(describe(run(first, session), rival_answer));
    return outcomes;
  }

  void expect_sound_book() const {
    EXPECT_TRUE(audit_is_ok());
    EXPECT_EQ(book.check().problems, std::vector<std::string>{});
  }

 private:
  static CreateOptions roomy() {
    CreateOptions options = small_options();
    options.accounts = 4000;
    options.payments = 40'000;
    options.holds = 16'000;
    return options;
  }

  PaymentId id(const char* name) const {
    return payment_id("order-2000000" + std::to_string(round_) + "-" + name);
  }
  Payment sale(const char* name, Amount amount) const {
    return Payment(id(name)).debit(card_, amount).credit(shop_, amount);
  }
  Payment debit(const char* name, Amount amount) const {
    return Payment(id(name)).debit(card_, amount);
  }

  void begin_round() {
    ++round_;
    card_ = open_with("card " + std::to_string(round_), 100);
    shop_ = open("shop " + std::to_string(round_));
    must(session.pay(sale("sale", 30)));
    must(session.hold(debit("auth", 20), std::chrono::minutes(1)));
    must(session.hold(debit("next", 20), kHoldForever));
    if (lease_) (void)session.release(*lease_);
    lease_ = must(session.try_acquire("job", {.ttl = std::chrono::hours(1)})).lease;
  }

  std::string run(Call call, Session& own) {
    Position& position = positions_[&own == &rival_];
    position = {};
    const auto submit = [&](const PaymentRequest& request) -> std::string {
      const Result<Receipt> answer = own.submit(request);
      if (!answer && answer.error().recorded) position = {answer.error().position};
      if (!answer) return code_name(answer.error().code);
      position = answer->position;
      return testing::PrintToString(std::pair(answer->replayed, answer->available));
    };
    switch (call) {
      case Call::hold:
        return submit(PaymentRequest::hold(debit("new", 25).guard(*lease_), kHoldForever));
      case Call::other_hold:
        return submit(PaymentRequest::hold(debit("other", 10), kHoldForever));
      case Call::capture:
        return submit(PaymentRequest::capture(id("auth"), sale("new", 15).guard(*lease_)));
      case Call::other_capture:
        return submit(PaymentRequest::capture(id("auth"), sale("other", 12)));
      case Call::partial_capture:
        return submit(PaymentRequest::capture_part(id("auth"), sale("part", 8)));
      case Call::neighbour_capture:
        return submit(PaymentRequest::capture(id("next"), sale("beside", 5)));
      case Call::raise:
        return submit(PaymentRequest::change_hold(id("auth"), Payment(id("raise")), {45}));
      case Call::void_hold:
        return submit(PaymentRequest::void_hold(id("auth"), Payment(id("void"))));
      case Call::refund:
        return submit(PaymentRequest::refund({id("sale"), 20}, Payment(id("new"))));
      case Call::other_refund:
        return submit(PaymentRequest::refund({id("sale"), 15}, Payment(id("other"))));
      case Call::spend:
        return submit(sale("spend", 10));
      case Call::take_id:
        return submit(Payment(id("new")).debit(world, 1).credit(spare_, 1)).substr(0, 6);
      case Call::freeze:
        return code_name(code_of(own.change_account(card_, {.frozen = Frozen::both})));
      case Call::release_lease:
        position = must(own.release(*lease_)).position;
        return "";
      case Call::expire:
        step_time(120'000);
        must(own.expire_holds());
        return "";
    }
    return "";
  }

  std::string describe(const std::string& first, const std::string& second) const {
    const Balance card = must(book.balance(card_));
    std::vector<Amount> state{card.available, card.held, available(shop_)};
    for (const HoldInfo& hold : must(book.holds(card_)))
      state.push_back(hold.amount - hold.captured);
    const auto [own, rival] = positions_;
    if (own != Position{} && rival != Position{}) state.push_back(own < rival);
    return first + ", " + second + ": " + testing::PrintToString(state);
  }

  Session rival_;
  const Account spare_ = open("spare");
  uint32_t round_ = 0;
  Account card_;
  Account shop_;
  std::optional<Lease> lease_;
  std::array<Position, 2> positions_;  // of the first call and of its rival
};

// Returns the first outcome that no serial order has.
std::string explore(Call first, Call second, base::Mutant mutant = base::Mutant::none) {
  Rounds rounds;
  const std::set<std::string> serial = rounds.run_in_both_orders(first, second);
  base::probes.mutant = mutant;
  std::set<std::string> seen;
  for (int nth = 0; const auto outcome = rounds.interrupt(first, second, nth); ++nth) {
    if (!serial.contains(*outcome)) return "before access " + std::to_string(nth) + ": " + *outcome;
    seen.insert(*outcome);
  }
  EXPECT_EQ(seen, serial);
  rounds.expect_sound_book();
  return "";
}

void expect_serial(Call first, std::initializer_list<Call> rivals) {
  for (const Call rival : rivals) EXPECT_EQ(explore(first, rival), "") << static_cast<int>(rival);
}

TEST(CommonCompoundRaces, OfAHoldAreSerializable) {
  using enum Call;
  expect_serial(hold, {hold, other_hold, neighbour_capture, spend, freeze, take_id, release_lease});
}

TEST(CommonCompoundRaces, OfACaptureAreSerializable) {
  using enum Call;
  expect_serial(capture, {capture, other_capture, partial_capture, neighbour_capture, other_hold,
                          raise, void_hold, take_id, release_lease, expire});
}

TEST(CommonCompoundRaces, OfAChangeOrAVoidAreSerializable) {
  using enum Call;
  expect_serial(raise, {partial_capture, spend});
  expect_serial(void_hold, {partial_capture, neighbour_capture});
}

TEST(CommonCompoundRaces, OfARefundAreSerializable) {
  using enum Call;
  expect_serial(refund, {refund, other_refund, freeze, take_id});
}

TEST(CommonCompoundRaces, CatchTheirMutants) {
  EXPECT_NE(explore(Call::capture, Call::other_capture, base::Mutant::hold_read_late), "");
  EXPECT_NE(explore(Call::hold, Call::release_lease, base::Mutant::guard_skipped), "");
}

}  // namespace
}  // namespace casbook::test::common_compound_races_test
