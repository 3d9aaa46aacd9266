// Linked payments and references, by the public API.
#include <gmock/gmock.h>

#include "support/dated_id.h"
#include "support/id_table.h"
#include "support/ledger_day.h"
#include "support/spilled_book.h"
#include "unit/support/interruption.h"

namespace casbook::ledger_lists_test {
namespace {

using namespace test_support;
using testing::ElementsAre;
using testing::HasSubstr;

class Lists : public testing::Test, protected SmallBook {
 protected:
  Lists() : SmallBook(ledger_options()) {}
  void TearDown() override { EXPECT_THAT(book.check().problems, testing::IsEmpty()); }
  Result<std::vector<Receipt>> pay(const std::vector<Payment>& list) {
    return session.pay_linked(list);
  }

  const Account a_ = open_with("a", 100), b_ = open("b"), c_ = open("c");
};

TEST_F(Lists, HaveOnePositionAndAReceiptForEach) {
  const std::vector list{transfer("1", a_, b_, 70), transfer("2", b_, c_, 50)};
  const auto receipts = must(pay(list));
  ASSERT_EQ(receipts.size(), 2u);
  EXPECT_EQ(receipts[0].available, (std::array<Amount, 8>{30, 70}));
  EXPECT_EQ(receipts[1].available, (std::array<Amount, 8>{20, 50}));
  for (size_t i = 0; i < list.size(); ++i) {
    for (const Receipt& again : {must(pay(list))[i], must(session.pay(list[i]))})
      EXPECT_EQ(std::tuple(again.replayed, again.position, again.available),
                std::tuple(true, book.position(), receipts[i].available));
    EXPECT_EQ(must(book.lookup(list[i].id())).postings, list[i].postings());
  }
  const auto change = [](Amount amount) { return testing::Field(&HistoryLine::change, amount); };
  EXPECT_THAT(must(book.history(b_)), ElementsAre(change(70), change(-50)));
  const LogRecord record = *must(must(book.read_log(receipts[0].position)).next());
  EXPECT_EQ(record.kind, RecordKind::linked_payments);
  EXPECT_EQ(record.linked.at(1).id, payment_id("2"));
  EXPECT_EQ(book.activity().payments, 3u);
}

TEST_F(Lists, AreRefusedAsAWholeAndTheRefusalIsReplayed) {
  const std::vector list{transfer("1", a_, c_, 10), transfer("2", b_, c_, 5),
                         transfer("3", a_, b_, 5)};
  for (const bool is_again : {false, true}) {
    const Error refusal = pay(list).error();
    EXPECT_EQ(refusal.message(),
              "insufficient_available: the account has insufficient available funds (payments[1], "
              "postings[0])");
    EXPECT_EQ(refusal.replayed, is_again);
    fund(b_, 5);
  }
  EXPECT_EQ(code_of(session.pay(list[0])), Code::linked_refused);
  EXPECT_EQ(available(a_), 100);
}

TEST_F(Lists, NameWhatIsWrongAndPayNothing) {
  const auto second = [&](const Payment& payment) {
    const Error refusal = pay({transfer("1", a_, b_, 1), payment}).error();
    EXPECT_EQ(refusal.payment, 1u);
    return refusal.message();
  };
  must(session.pay(transfer("paid", a_, c_, 1)));
  EXPECT_THAT(second(transfer("paid", a_, c_, 1)), HasSubstr("linked with"));
  EXPECT_THAT(second(transfer("1", a_, b_, 1)), HasSubstr("occurs twice"));
  EXPECT_THAT(second(transfer("2", a_, b_, -1)), HasSubstr("amount"));
  EXPECT_THAT(second(transfer("2", a_, world_usd, 1)), HasSubstr("each ledger"));
  EXPECT_THAT(second(transfer("2", a_, {world_usd.index, 0}, 1)), HasSubstr("ledger_mismatch"));
  EXPECT_THAT(second(transfer("2", a_, {79, 0}, 1)), HasSubstr("account_missing"));
  EXPECT_THAT(second(transfer("2", c_, b_, INT64_MAX)), HasSubstr("amount_overflow"));
  EXPECT_THAT(second(transfer("2", a_, b_, 1).guard({})), HasSubstr("lease_missing"));
  const PaymentId future = ulid(base::wall_clock_ms() + 86'400'000, 1);
  EXPECT_THAT(second(Payment(future).debit(a_, 1).credit(b_, 1)), HasSubstr("from_future"));
  EXPECT_EQ(code_of(pay({})), Code::bad_argument);
  EXPECT_EQ(code_of(book.lookup(payment_id("1"))), Code::payment_missing);
  EXPECT_EQ(available(b_), 0);
}

TEST_F(Lists, Take64PostingsWithTheLongestIds) {
  std::vector<Payment> list;
  for (int i = 10; i < 42; ++i) {
    const std::string number = std::to_string(i);
    list.push_back(transfer(std::string(38, 'x') + number, open("from" + number, kNoLimits),
                            open("to" + number), i));
  }
  std::vector more = list;
  more[0].debit(a_, 1).credit(b_, 1);
  EXPECT_THAT(pay(more).error().detail, HasSubstr("at most 64"));
  more = list;
  for (Payment& payment : more) payment.reference(std::string(kReferenceBytesMax, 'r'));
  EXPECT_THAT(pay(more).error().detail, HasSubstr("too large"));
  base::tuning.begin_slow = 1;  // more busy accounts than there is room for
  EXPECT_EQ(must(pay(list)).back().available[1], 41);
  for (const Payment& payment : list)
    EXPECT_EQ(available(payment.postings()[1].account), payment.postings()[1].amount);
}

TEST(SpilledLists, KeepIdsThatShareABucketAlsoWhereOthersAreEvicted) {
  SpilledBook small(ledger_options());
  const IdTable below(small);
  for (int round = 0; round < 3; ++round) {
    std::vector<Payment> list;
    while (list.size() < 12)
      if (const PaymentId id = small.fresh_id(); below.bucket(id, 0) == 5)
        list.push_back(small.sale(id, 1));
    must(small.session.pay_linked(list));
    for (const Payment& payment : list) EXPECT_TRUE(must(small.session.pay(payment)).replayed);
    small.spill();
  }
  EXPECT_EQ(small.available(small.shop), 36);
}

TEST_F(Lists, AreNotStarvedByPaymentsOnTheirAccounts) {
  Session other = must(book.open_session());
  const Storm storm(40,
                    [&] { must(other.pay(Payment(fresh_id()).debit(world, 1).credit(b_, 1))); });
  const auto receipts = must(pay({transfer("1", a_, b_, 70), transfer("2", b_, c_, 50)}));
  base::probes.access = nullptr;
  EXPECT_GT(receipts[1].available[0], 20);
  EXPECT_EQ(receipts[1].available, must(book.lookup(payment_id("2"))).available);
  EXPECT_EQ(available(b_), 20 + static_cast<Amount>(storm.payments()));
}

using References = Lists;

TEST_F(References, OfEachLengthAreKeptByteForByte) {
  for (std::string text; text.size() <= kReferenceBytesMax;
       text += static_cast<char>(255 - text.size())) {
    Payment payment(fresh_id());
    for (size_t i = 0; i <= text.size() % 4; ++i) payment.debit(world, 1).credit(b_, 1);
    must(session.pay(payment.reference(text)));
    EXPECT_EQ(must(book.lookup(payment.id())).reference(), text);
    EXPECT_TRUE(must(session.pay(payment)).replayed);
    EXPECT_EQ(session.pay(payment.reference("other")).error().detail, "differs in: reference");
  }
}

TEST_F(References, AreNeverCut) {
  for (const std::string& text :
       {std::string(141, 'x'), std::string(9999, 'x'), std::string("a\0b", 3)})
    EXPECT_THAT(session.pay(transfer("1", a_, b_, 1).reference(text)).error().detail,
                HasSubstr("reference: expected"));
}

}  // namespace
}  // namespace casbook::ledger_lists_test
