// Tests that the short path of the common payment gives the same answers and records as the general
// path, whatever happens between two of its memory accesses.
#include <functional>
#include <map>

#include <gtest/gtest.h>

#include "log/log_reader.h"
#include "log/payment_words.h"
#include "support/dated_id.h"
#include "support/id_table.h"
#include "support/spilled_book.h"
#include "workload/random.h"

namespace casbook::book_common_payment_test {
namespace {

using namespace test_support;

bool went_short_way(const IdTable& below, Position position) {
  return commit::is_payment(below.store.slot(position.lsn()).hi.load_relaxed());
}

std::string text_of(const Result<Receipt>& answer) {
  if (!answer) return answer.error().message() + " " + std::to_string(answer.error().position);
  return testing::PrintToString(std::tuple(answer->position.value, answer->time_ms,
                                           answer->replayed, answer->balance_count,
                                           answer->available));
}

// Each change begins where the last one of its word ended, and the last is what the cell holds.
void expect_complete_changes(const SmallBook& small, const IdTable& below) {
  std::map<std::pair<uint64_t, uint32_t>, uint64_t> words;
  LogReader reader = must(small.book.read_log({}, Level::memory));
  while (const auto record = must(reader.next()))
    for (const WordChange& change : record->changes)
      ASSERT_EQ(std::exchange(words[{change.cell, change.word}], change.new_value),
                change.old_value);
  for (uint64_t unit = 0; unit < below.store.units();) {
    const uint32_t count = below.store.word_count(unit);
    for (uint32_t word = 0; word < count; ++word)
      ASSERT_EQ(commit::peek_word(below.store, unit, word).value, (words[{unit, word}]));
    unit += std::max<uint64_t>(1, commit::units_of(count));
  }
}

bool has_extension(const IdTable& below, Position position) {
  commit::PaymentImage payment;
  return log::fetch_payment_words(below.store, position.lsn(), payment) &&
         commit::is_extended(payment.words);
}

// Returns the notes of the record, which say all that a reader learns about the payment.
std::string notes_at(const IdTable& below, Position position) {
  const auto record = std::make_unique<log::Record>();
  EXPECT_EQ(log::fetch(below.store, position.lsn(), *record), log::Fetch::got);
  return testing::PrintToString(std::vector(record->notes, record->notes + record->note_count));
}

PaymentId varied_id(uint64_t n) {
  switch (n % 6) {
    case 0:
      return payment_id(n);
    case 1:
      return uuid_v7(base::wall_clock_ms(), n);
    case 2:
      return ulid(base::wall_clock_ms(), n);
    case 3:
      return payment_id(std::string(13 + n % 111, 'p') + std::to_string(n));
    default:
      return payment_id("t" + std::to_string(n));
  }
}

struct Answers {
  std::vector<std::string> texts;
  uint32_t short_ways = 0;
  uint32_t extended = 0;
};

// The same traffic through several spills, in a time that only this test moves.
Answers answers_to_traffic(bool has_short_way) {
  CreateOptions options = small_options();
  options.records = 8192;
  options.payments = 600;
  SpilledBook small(options);
  const IdTable below(small);
  base::injected_clock.virtual_ns = 1'800'000'000'000'000'000;
  base::tuning.begin_slow = has_short_way ? 0 : 1;  // no payment has 0 accounts
  std::vector<Account> accounts = {small.world,
                                   small.open("a"),
                                   small.open("b", {.min_available = -20}),
                                   small.open("c", {.min_available = 0, .max_available = 30}),
                                   small.open("d", kNoLimits),
                                   small.open("closed")};
  must(small.session.close_account(accounts.back(), {.level = Level::memory}));
  const Lease stale = must(small.session.try_acquire("job")).lease;
  must(small.session.release(stale));
  const Lease held = must(small.session.try_acquire("job")).lease;
  workload::Random random(1);
  Answers answers;
  for (uint64_t i = 0; i < 2000; ++i) {
    if (i % 100 == 0) {
      small.spill();
      step_time(25 * 3'600'000);
    }
    const uint64_t n = i % 100 != 0 && random.one_in(10) ? i - 1 : i;
    Payment payment(varied_id(n));
    const Amount amount = random.one_in(30) ? INT64_MAX : random.below32(20);
    const Account one = accounts[random.below(6)], other = accounts[random.below(5)];
    if (random.one_in(2))
      payment.debit(one, amount).credit(other, amount);
    else
      payment.credit(one, amount).debit(other, amount);
    if (random.one_in(4))
      payment.credit(accounts[random.below(5)], 2)
          .debit(accounts[random.below(5)], 2 + random.one_in(20));
    if (random.one_in(4)) payment.reference(std::string(random.below(kReferenceBytesMax + 2), 'r'));
    if (random.one_in(4)) payment.user(std::string(random.below(kUserNameBytesMax + 2), 'u'));
    payment.code(random.below32(3)).user_data(i, ~i);
    if (random.one_in(3)) payment.guard(random.one_in(4) ? stale : held);
    const Result<Receipt> answer = small.session.pay(payment);
    answers.short_ways += answer && went_short_way(below, answer->position);
    answers.extended += answer && has_extension(below, answer->position);
    if (answer) answers.texts.push_back(notes_at(below, answer->position));
    answers.texts.push_back(text_of(answer) + ", again: " + text_of(small.session.pay(payment)));
  }
  expect_complete_changes(small, below);
  EXPECT_TRUE(small.audit_is_ok());
  EXPECT_EQ(small.book.check().problems, std::vector<std::string>{});
  return answers;
}

TEST(CommonPayment, AnswersAndRecordsAsTheGeneralPathDoes) {
  const Answers general = answers_to_traffic(false), common = answers_to_traffic(true);
  EXPECT_EQ(general.short_ways, 0u);
  EXPECT_GT(common.short_ways, 400u);
  EXPECT_GT(common.extended, 150u);
  ASSERT_EQ(common.texts.size(), general.texts.size());
  for (size_t i = 0; i < general.texts.size(); ++i)
    ASSERT_EQ(common.texts[i], general.texts[i]) << i;
}

TEST(CommonPayment, DoesNotReadLedgerBitsOfAHandleAsFlags) {
  SmallBook small;
  Account a = small.open_with("a", 5), b = small.open("b");
  a.ledger |= book::kOpened, b.ledger |= book::kOpened;
  EXPECT_EQ(code_of(small.session.pay(Payment(small.fresh_id()).debit(a, 1).credit(b, 1))),
            Code::ledger_mismatch);
}

// The parameter says whether the payment has an extension.
class CommonPaymentInterrupted : public testing::TestWithParam<bool> {
 protected:
  // Pays, and runs `between` before its nth access to the book. Nothing: it has fewer.
  std::optional<Result<Receipt>> pay(const Payment& payment, int nth,
                                     std::function<void()> between) {
    static std::function<void()> action;
    static int left;
    action = std::move(between), left = nth;
    base::probes.access = [](const void*) {
      if (left-- != 0) return;
      base::probes.access = nullptr;
      action();
    };
    Result<Receipt> answer = small_.session.pay(payment);
    if (std::exchange(base::probes.access, nullptr) == nullptr) return answer;
    EXPECT_GT(nth, 60);
    EXPECT_TRUE(went_short_way(IdTable(small_), must(answer).position));
    EXPECT_TRUE(small_.audit_is_ok());
    return std::nullopt;
  }
  Payment fresh() {
    if (!GetParam()) return Payment(small_.fresh_id()).debit(small_.world, 1).credit(a_, 1);
    Payment payment(payment_id("pi_3MtwBwLkdIwHu7ix" + small_.fresh_id().value.text()));
    return payment.debit(small_.world, 3).credit(a_, 1).credit(fees_, 2).reference("Invoice 17");
  }
  static CreateOptions roomy() {
    CreateOptions options = small_options();
    options.payments = 100'000;
    return options;
  }

  SmallBook small_{roomy()};
  Account a_ = small_.open_with("a", 1);
  Account fees_ = small_.open("fees");
  Session other_ = must(small_.book.open_session());
};

TEST_P(CommonPaymentInterrupted, ByItsOwnIdIsPaidOnce) {
  for (int nth = 0;; ++nth) {
    const Payment payment = fresh();
    Receipt second;
    const auto first = pay(payment, nth, [&] { second = must(other_.pay(payment)); });
    if (!first) break;
    ASSERT_EQ(must(*first).position, second.position) << nth;
    ASSERT_NE(must(*first).replayed, second.replayed) << nth;
    ASSERT_EQ(small_.available(a_), nth + 2);
  }
}

TEST_P(CommonPaymentInterrupted, ByTheReleaseOfItsLeaseIsPaidBeforeOrNotAtAll) {
  Amount paid = 1;
  for (int nth = 0;; ++nth) {
    const Lease lease = must(other_.try_acquire("job")).lease;
    Position released;
    const auto answer = pay(fresh().guard(lease), nth, [&] {
      must(other_.release(lease));
      released = small_.book.status().position;
    });
    if (!answer) break;
    ASSERT_TRUE(*answer ? (*answer)->position < released : code_of(*answer) == Code::lease_missing)
        << nth;
    paid += *answer ? 1 : 0;
    ASSERT_EQ(small_.available(a_), paid) << nth;
  }
}

// With a tick of the book's age due, which is a commit of the same session.
TEST_P(CommonPaymentInterrupted, ByTheEndOfItsTermNeverCommitsAfterTheSeal) {
  for (int nth = 0;; ++nth) {
    step_time(book::kTickMs + 1);
    Position opened;
    const auto answer = pay(fresh(), nth, [&] {
      must(small_.book.set_quarantine(true));
      must(small_.book.set_quarantine(false));
      opened = small_.book.status().position;
    });
    if (!answer) break;
    const Position paid = must(*answer).position;
    ASSERT_EQ(paid.lsn() > opened.lsn(), paid.term() == opened.term()) << nth;
    ASSERT_EQ(small_.available(a_), nth + 2);
  }
}

INSTANTIATE_TEST_SUITE_P(PlainAndExtended, CommonPaymentInterrupted, testing::Bool());

}  // namespace
}  // namespace casbook::book_common_payment_test
