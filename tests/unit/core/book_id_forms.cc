// Tests that the different forms of one ID name the same payment or account.
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "support/dated_id.h"
#include "support/small_book.h"
#include "support/spilled_book.h"
#include "unit/support/interruption.h"

namespace casbook::book_id_forms_test {
namespace {

using namespace test_support;
using Forms = std::vector<std::string>;

const Forms kUuid = {
    "5b0e7c1a-94d2-4f3e-8a67-c20f9be1d354",   "5b0e7c1a94d24f3e8a67c20f9be1d354",
    "5B0E7C1A94D24F3E8A67C20F9BE1D354",       "5b0E7c1A94D24F3e8a67c20f9BE1d354",
    "{5b0e7c1a-94d2-4f3e-8a67-c20f9be1d354}", "{5B0E7C1A-94D2-4F3E-8A67-C20F9BE1D354}",
    "5B0E7C1A-94D2-4F3E-8A67-C20F9BE1D354",   "urn:uuid:5b0e7c1a-94d2-4f3e-8a67-c20f9be1d354"};

std::string lower_case(std::string text) {
  for (char& c : text) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  return text;
}
// One ULID of now.
Forms ulid_forms() {
  const std::string upper = ulid(base::wall_clock_ms(), 0xabcdef1234).value.text();
  std::string mixed = lower_case(upper);
  mixed[25] = upper[25], mixed[24] = upper[24], mixed[20] = upper[20];
  return {upper, lower_case(upper), mixed, " " + upper};
}

class IdForms : public testing::Test {
 protected:
  Payment payment(std::string_view id) {
    return Payment(payment_id(id)).debit(book_.world, 1).credit(a_, 1);
  }
  SmallBook book_;
  Account a_ = book_.open("a");
};

TEST_F(IdForms, OfAPaymentAreEquivalentInAnyOrder) {
  for (const Forms& forms : {kUuid, ulid_forms(), Forms{"7300481", " 7300481", "7300481\xc2\xa0"}})
    for (size_t first = 0; first < forms.size(); ++first) {
      SmallBook book;
      const Account a = book.open("a");
      const auto pay = [&](const std::string& id) {
        return must(book.session.pay(Payment(payment_id(id)).debit(book.world, 1).credit(a, 1)));
      };
      const Receipt receipt = pay(forms[first]);
      EXPECT_FALSE(receipt.replayed) << forms[first];
      for (const std::string& form : forms) {
        const Receipt again = pay(form);
        EXPECT_TRUE(again.replayed) << forms[first] << ", then " << form;
        EXPECT_EQ(again.position, receipt.position);
        const PaymentInfo info = must(book.book.lookup(payment_id(form)));
        EXPECT_EQ(info.id.value.text(), payment_id(forms[first]).value.text());
      }
      EXPECT_EQ(book.available(a), 1);
      EXPECT_THAT(book.book.check().problems, testing::IsEmpty());
    }
}

TEST_F(IdForms, OfAnAccountAreEquivalentInAnyOrder) {
  for (const Forms& forms : {kUuid, ulid_forms(), Forms{"alice", " alice", "alice\t"}})
    for (size_t first = 0; first < forms.size(); ++first) {
      SmallBook book;
      const Account account = book.open(forms[first]);
      for (const std::string& form : forms) {
        EXPECT_EQ(must(book.book.find_account(account_id(form))), account) << form;
        EXPECT_EQ(book.open(form), account) << forms[first] << ", then " << form;
        EXPECT_EQ(code_of(book.session.open_account(account_id(form), {.ledger = "USD"})),
                  Code::account_exists);
      }
      EXPECT_EQ(must(book.book.account_info(account)).id.value.text(),
                account_id(forms[first]).value.text());
      const AuditReport audit = must(book.book.audit());
      EXPECT_EQ(audit.accounts, 3u);
      EXPECT_THAT(book.book.check().problems, testing::IsEmpty());
    }
}

// Whoever comes second finds the first, wherever in its call that is.
TEST_F(IdForms, OpenedConcurrentlyYieldOneAccount) {
  const AccountOptions options{.ledger = "EUR", .limits = kNoLimits};
  bool has_happened = true;
  for (uint64_t nth = 1; has_happened; ++nth) {
    SmallBook book;
    Book beside = book.attach();
    Session second = must(beside.open_session());
    Account theirs;
    Account ours;
    {
      Interruption opening(
          nth, [&] { theirs = must(second.open_account(account_id(kUuid[1]), options)); });
      ours = must(book.session.open_account(account_id(kUuid[0]), options));
      has_happened = opening.has_happened();
    }
    ASSERT_TRUE(!has_happened || ours == theirs) << "at access " << nth;
  }
}

TEST_F(IdForms, ThatOnlyLookLikeUlidsAreOrdinaryTexts) {
  for (const char* id :
       {"20261218PAYMENT00000000001", "20261218payment00000000001", "20270105REFVND000000000017",
        "00000000000000000000000017", "02034567890123456789012345"}) {
    EXPECT_FALSE(must(book_.session.pay(payment(id))).replayed) << id;
    EXPECT_TRUE(must(book_.session.pay(payment(id))).replayed) << id;
  }
  EXPECT_EQ(book_.available(a_), 5);
}

// Of 64 random ones one has the bits of a UUIDv7, and a date of any century.
TEST_F(IdForms, OfAUuidThatSeemsToBeOfTheFutureAreOneId) {
  const int64_t now = base::wall_clock_ms();
  for (const int64_t time : {now + 1'000'000'000, int64_t{1} << 47}) {
    const std::string uuid = uuid_v7(time, 0xabc).value.text();
    std::string plain = uuid;
    std::erase(plain, '-');
    const Receipt receipt = must(book_.session.pay(payment(plain)));
    EXPECT_EQ(must(book_.session.pay(payment(uuid))).position, receipt.position);
  }
  EXPECT_THAT(book_.book.check().problems, testing::IsEmpty());
}

TEST(SpilledIdForms, AUuidV7ThatWasPaidWithoutHyphensIsNotPaidAgainWithThem) {
  SpilledBook small;
  const PaymentId uuid = uuid_v7(base::wall_clock_ms(), 0xabc);
  std::string plain = uuid.value.text();
  std::erase(plain, '-');
  const Position paid = must(small.session.pay(small.sale(payment_id(plain)))).position;
  small.push_out();
  const Receipt again = must(small.session.pay(small.sale(uuid)));
  EXPECT_TRUE(again.replayed);
  EXPECT_EQ(again.position, paid);
}

}  // namespace
}  // namespace casbook::book_id_forms_test
