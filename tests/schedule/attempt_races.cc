// end_attempts() races with a stamped attempt on each path of a payment. If it reports the ID as
// unused, the attempt never commits, wherever either process stops or dies.
#include <gtest/gtest.h>

#include "api/attempts.h"
#include "base/error.h"
#include "support/group_books.h"
#include "support/ledger_day.h"
#include "support/run_settings.h"
#include "support/schedule.h"

namespace casbook::test::attempt_races_test {
namespace {

using namespace test_support;
using base::Mutant;

enum class Path { pair, extended, general, slow_lane, hold, capture, linked };
constexpr const char* kPathNames[] = {"pair", "extended", "general", "slow_lane",
                                      "hold", "capture",  "linked"};

bool is_stale(const Result<Receipt>& answer) {
  return !answer && answer.error().reason == base::Reason::stale_stamp;
}

// A book with one request, which takes the given path.
class RequestBook : public SmallBook {
 public:
  explicit RequestBook(Path path) : path_(path) {
    if (path == Path::capture) must(session.hold(hold_on("held", card_, 10), kHoldForever));
    // With a clock that stands still and a session that has paid before, each run takes the same
    // path.
    base::injected_clock = {
        .wall_offset_ms = base::wall_clock_ms() - base::boot_clock_ns() / base::kNsPerMs,
        .virtual_ns = base::boot_clock_ns()};
    must(paying.pay(transfer("first", world, shop_, 1)));
    base::tuning.spins_before_helping = 0;
    if (path == Path::general) base::tuning.begin_slow = 1;
    if (path == Path::slow_lane) base::tuning.begin_slow = 4;
  }

  Result<Receipt> attempt(Session& own, Position stamp) {
    const auto scope = api::stamp_session(own, {stamp});
    Payment payment = transfer(id_, card_, shop_, 10);
    if (path_ == Path::extended)
      payment = transfer(id_, card_, shop_, 9).credit(world, 1).debit(other_, 1);
    if (path_ == Path::hold) return own.hold(hold_on(id_, card_, 10), kHoldForever);
    if (path_ == Path::capture) return own.capture(payment_id("held"), payment);
    if (path_ != Path::linked) return own.pay(payment);
    const auto paid = own.pay_linked(std::array{transfer("fee", other_, shop_, 1), payment});
    return paid ? Result<Receipt>(paid->back()) : paid.error();
  }
  book::EndedAttempts end(Session& own) {
    return must(api::end_attempts(own, payment_id(id_), {}));
  }
  // The payment finishes any commit that a dead process has left on the accounts.
  bool is_paid() {
    must(session.pay(Payment(fresh_id()).debit(card_, 1).credit(shop_, 1)));
    return static_cast<bool>(book.lookup(payment_id(id_)));
  }

  Session paying = must(book.open_session());

 private:
  const Path path_;
  const std::string id_ = "order";
  const Account card_ = open_with("card", 100), other_ = open_with("other", 100),
                shop_ = open("shop");
};

class Race : RequestBook {
 public:
  using RequestBook::RequestBook;

  // Lets one of the two make so many accesses alone. Returns false if it has ended by then.
  bool begin(bool is_payer_first, uint64_t accesses) {
    Process& first = is_payer_first ? payer_ : ender_;
    advance(first, accesses);
    return first.can_run();
  }

  // One process stops for good after up to four switches. The book is judged as after its crash,
  // and again when it has continued after all. Returns the violation, if there is one.
  std::string finish(Random& random) {
    for (uint64_t switches = random.below(5); switches > 0; --switches)
      advance(random.one_in(2) ? payer_ : ender_, random.below(random.one_in(2) ? 20 : 200));
    const uint64_t survivor = random.below(3);  // With 2, both stop.
    if (survivor < 2 && !schedule_.finish(survivor == 0 ? payer_ : ender_))
      return "a process waits for the other";
    const book::EndedAttempts ended = ended_ ? *ended_ : end(session);
    if (random.one_in(2) && is_paid() != ended.is_id_used)
      return "the report is wrong after a crash";
    for (Process* process : {&payer_, &ender_})
      if (process->can_run() && !schedule_.finish(*process)) return "a process does not end";
    if (schedule_.has_failed()) return schedule_.failure();
    if (is_paid() != ended.is_id_used || ended_->is_id_used != ended.is_id_used)
      return "the report is wrong after a pause";
    if (ended.is_id_used ? !answer_ || answer_->position > ended.floor : !is_stale(answer_))
      return "the attempt's answer contradicts the report";
    const auto again = attempt(session, std::max(ended.floor, ended_->floor));
    if (!again || again->replayed != ended.is_id_used)
      return "a new stamp does not pay exactly once";
    const CheckReport report = book.check();
    return report.ok ? "" : report.problems.front();
  }

 private:
  void advance(Process& process, uint64_t accesses) {
    for (; accesses > 0 && process.can_run(); --accesses) schedule_.step(process);
  }

  Session ending_ = must(book.open_session());
  const Position stamp_ = book.position();
  Result<Receipt> answer_ = Code::outcome_unknown;
  std::optional<book::EndedAttempts> ended_;
  Schedule schedule_;
  Process& payer_ = schedule_.spawn(0, [this] { answer_ = attempt(paying, stamp_); });
  Process& ender_ = schedule_.spawn(1, [this] { ended_ = end(ending_); });
};

// Tries every access of either process as the first switch, and returns the first violation.
std::string explore_path(Path path, Random random, Mutant mutant) {
  for (const bool is_payer_first : {true, false})
    for (uint64_t accesses = 0;; ++accesses) {
      Race race(path);
      base::probes.mutant = mutant;
      const bool has_more = race.begin(is_payer_first, accesses);
      if (const std::string violation = race.finish(random); !violation.empty())
        return violation + ", with the first switch at " + std::to_string(accesses);
      if (!has_more) break;
    }
  return "";
}

class StampedAttempt : public testing::TestWithParam<Path> {};

TEST_P(StampedAttempt, NeverCommitsOnceItsIdIsReportedUnused) {
  const uint64_t first = first_seed();
  for (uint64_t seed = first; seed < first + scaled_count(1); ++seed)
    EXPECT_EQ(explore_path(GetParam(), Random(seed), Mutant::none), "") << "seed " << seed;
  EXPECT_NE(explore_path(GetParam(), Random(first), Mutant::stamp_ignored), "");
}

// The attempt sleeps at some access while the book begins a new term in the same file. Only
// the short path reads its term before it checks the stamp. On the other paths, an attempt that has
// passed the check may commit in the new term, but the floor of its ID still ends it.
TEST_P(StampedAttempt, IsStaleInALaterTerm) {
  Random random(first_seed());
  bool has_more = true;
  for (uint64_t accesses = 0; has_more; accesses += 1 + random.below(6)) {
    RequestBook request(GetParam());
    Session& own = request.paying;
    const Position stamp = request.book.position();
    Result<Receipt> answer = Code::outcome_unknown;
    Schedule schedule;
    Process& payer = schedule.spawn(0, [&] { answer = request.attempt(own, stamp); });
    while (schedule.now() < accesses && payer.can_run()) schedule.step(payer);
    has_more = payer.can_run();
    must(request.book.set_quarantine(true));
    must(request.book.set_quarantine(false));
    const bool is_refused = is_stale(request.attempt(request.session, stamp));
    if (GetParam() > Path::extended) request.end(request.session);
    ASSERT_TRUE(!has_more || schedule.finish(payer));
    ASSERT_TRUE(!answer || answer->position.term() == stamp.term())
        << "after " << accesses << " accesses";
    ASSERT_EQ(is_refused, !answer);
    ASSERT_EQ(must(request.attempt(own, request.book.position())).replayed,
              static_cast<bool>(answer));
  }
}

INSTANTIATE_TEST_SUITE_P(On, StampedAttempt,
                         testing::Values(Path::pair, Path::extended, Path::general, Path::slow_lane,
                                         Path::hold, Path::capture, Path::linked),
                         [](const auto& each) {
                           return kPathNames[static_cast<size_t>(each.param)];
                         });

// Opens two accounts in the slot of `tag`, and returns a payment between them whose ID is the tag.
Payment prepare_payment(GroupBooks& books, const std::string& tag) {
  const Account payer = books.open(tag + "1", kNoLimits);
  return transfer(tag, payer, books.open(tag + "2"), 10);
}

// The attempt sleeps at some access while its slot moves to a group that ends it, and moves back.
TEST(StampedAttemptInAGroup, NeverCommitsOnceItsSlotHasMoved) {
  Random random(first_seed());
  bool has_more = true;
  for (uint64_t accesses = 0; has_more; accesses += 1 + random.below(12)) {
    const GroupFiles files(2);
    base::tuning.spins_before_helping = 0;
    GroupBooks books(files);
    books.found();
    const Payment moved = prepare_payment(books, "{a}"), unmoved = prepare_payment(books, "{b}");
    Session own = must(books[1].book.open_session());
    base::tuning.begin_slow = random.one_in(2);  // It selects the general path.
    const auto attempt = [&](const Payment& payment, Position stamp) {
      const auto scope = api::stamp_session(own, {stamp, slot_of(payment.id().value.text())});
      return own.pay(payment);
    };
    const Position stamp = books[1].book.position();
    Schedule schedule;
    Process& payer = schedule.spawn(0, [&] { (void)attempt(moved, stamp); });
    while (schedule.now() < accesses && payer.can_run()) schedule.step(payer);
    has_more = payer.can_run();
    books.move("{a}", 2, 1);
    const bool is_used =
        must(api::end_attempts(books[2].session, moved.id(), slot_of("{a}"))).is_id_used;
    books.move("{a}", 1, 2);
    ASSERT_TRUE(!has_more || schedule.finish(payer));
    ASSERT_EQ(is_stale(attempt(moved, stamp)), !is_used) << "after " << accesses << " accesses";
    ASSERT_EQ(must(attempt(moved, books[1].book.position())).replayed, is_used);
    ASSERT_EQ(books.funds_of("{a}2"), "10/0");
    ASSERT_EQ(code_of(attempt(unmoved, stamp)), kDone);
  }
}

}  // namespace
}  // namespace casbook::test::attempt_races_test
