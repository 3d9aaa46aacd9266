// Payment::user(): recorded with a payment, and not part of its content.
#include <gmock/gmock.h>

#include "support/ledger_day.h"

namespace casbook::book_users_test {
namespace {

using namespace test_support;

class PayingUsers : public testing::Test, protected SmallBook {
 protected:
  PayingUsers() : SmallBook(ledger_options()) {}
  void TearDown() override { EXPECT_THAT(book.check().problems, testing::IsEmpty()); }

  Payment by(std::string_view user) {
    return Payment(fresh_id()).debit(world, 1).credit(shop_, 1).user(user);
  }

  const Account shop_ = open("shop");
};

TEST_F(PayingUsers, OfEveryLengthAreReadBackBesideAReference) {
  for (size_t bytes = 0; bytes <= kUserNameBytesMax; ++bytes) {
    const std::string user(bytes, 'u'), reference(bytes % 3 * 8, 'r');
    Payment payment = by(user).reference(reference);
    must(session.pay(payment));
    EXPECT_TRUE(must(session.pay(payment.user("another"))).replayed);
    const PaymentInfo info = must(book.lookup(payment.id()));
    EXPECT_EQ(info.user(), user);
    EXPECT_EQ(info.reference(), reference);
  }
}

TEST_F(PayingUsers, MayAlternateInOneSessionWithEitherSideFirst) {
  for (const char* user : {"ann", "annabel-of-the-second-till", "ann", "an", "", "an", "bo"}) {
    const Payment credit_first = Payment(fresh_id()).credit(shop_, 2).debit(world, 2).user(user);
    for (const Payment& payment : {by(user), credit_first}) {
      must(session.pay(payment));
      const PaymentInfo info = must(book.lookup(payment.id()));
      EXPECT_EQ(info.user(), user);
      EXPECT_EQ(info.postings[0].side, payment.postings()[0].side);
      EXPECT_TRUE(must(session.pay(payment)).replayed);
    }
  }
  EXPECT_EQ(available(shop_), 21);
}

TEST_F(PayingUsers, MayDifferWithinAList) {
  const std::vector<Payment> list{by("ann"), by("ann"), by(""), by("ann"), by("bob"), by("bob")};
  must(session.pay_linked(list));
  for (const Payment& payment : list)
    EXPECT_EQ(must(book.lookup(payment.id())).user(), payment.user());
}

TEST_F(PayingUsers, DoNotDecideWhetherAListFits) {
  uint32_t refused = 0;
  for (size_t bytes = 0; bytes <= kReferenceBytesMax; bytes += 8) {
    for (const size_t count : {28, 31, 32}) {
      std::vector<Payment> list;
      for (size_t i = 0; i < count; ++i) {
        const std::string id = std::string(20, 'x') + fresh_id().value.text();
        list.push_back(transfer(id, world, shop_, 1).reference(std::string(bytes, 'r')));
      }
      const auto send_as = [&](std::string_view user) {
        for (Payment& payment : list) payment.user(user);
        return code_of(session.pay_linked(list));
      };
      const Code code = send_as(std::string(kUserNameBytesMax, 'u'));
      EXPECT_EQ(code, send_as("")) << count << " payments, " << bytes << " bytes";
      refused += code == Code::bad_argument;
    }
  }
  EXPECT_GT(refused, 0u);
  EXPECT_GT(available(shop_), 0);
}

TEST_F(PayingUsers, ChangeNeitherTheCodeNorTheTtlOfAHold) {
  const Payment hold = Payment(fresh_id()).debit(world, 1).code(UINT32_MAX).user("ann");
  must(session.hold(hold, std::chrono::hours(1)));
  EXPECT_EQ(must(book.lookup(hold.id())).ttl, std::chrono::hours(1));
  EXPECT_EQ(must(session.void_hold(hold.id(), {}, "bob")).code, UINT32_MAX);
  EXPECT_EQ(must(book.history(world)).back().payment.user(), "bob");
}

TEST_F(PayingUsers, WithABadNamePayNothing) {
  for (const std::string& name :
       {std::string(65, 'u'), std::string("a b"), std::string("a\0", 2), std::string("\xc3\xa9")}) {
    const Payment payment = by(name);
    EXPECT_THAT(session.pay(payment).error().detail, testing::StartsWith("user: expected"));
    EXPECT_EQ(code_of(session.pay_linked({&payment, 1})), Code::bad_argument);
    EXPECT_EQ(code_of(session.void_hold(payment.id(), {}, name)), Code::bad_argument);
  }
  EXPECT_EQ(available(shop_), 0);
}

}  // namespace
}  // namespace casbook::book_users_test
