// Tests that the different forms of one ID name the same payment or account, also alongside a
// process of release 0.1 and in a book that release 0.1 stored.
#include <cstdlib>
#include <optional>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "support/places.h"
#include "support/small_book.h"
#include "unit/support/aging.h"
#include "unit/support/interruption.h"
#include "unit/support/older_payer.h"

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
      EXPECT_TRUE(audit.notes.empty());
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
TEST_F(IdForms, WithoutHyphensHaveNoDate) {
  const int64_t now = base::wall_clock_ms();
  for (const int64_t time : {now + 1'000'000'000, int64_t{1} << 47}) {
    const std::string uuid = uuid_v7(time, 0xabc).value.text();
    std::string plain = uuid;
    std::erase(plain, '-');
    EXPECT_NE(code_of(book_.session.pay(payment(uuid))), kDone);
    const Receipt receipt = must(book_.session.pay(payment(plain)));
    EXPECT_EQ(must(book_.session.pay(payment(uuid))).position, receipt.position);
  }
  EXPECT_THAT(book_.book.check().problems, testing::IsEmpty());
}

// Paid without hyphens, forgotten, and sent with them: its date says that it may have been paid.
TEST_F(IdForms, AUuidV7ThatWasPaidWithoutHyphensIsNotPaidAgainWithThem) {
  CreateOptions options = small_options();
  options.payments = 1;
  options.window = std::chrono::seconds(10);
  SmallBook book(options);
  const Account a = book.open("a");
  const auto pay = [&](const PaymentId& id) {
    return code_of(book.session.pay(Payment(id).debit(book.world, 1).credit(a, 1)));
  };
  const PaymentId uuid = uuid_v7(base::wall_clock_ms(), 0xabc);
  std::string plain = uuid.value.text();
  std::erase(plain, '-');
  ASSERT_EQ(pay(payment_id(plain)), kDone);
  pass_window(book.book, book.session);
  for (int i = 0; i < 600; ++i) (void)pay(book.fresh_id());
  ASSERT_EQ(code_of(book.book.lookup(uuid)), Code::payment_missing);
  EXPECT_EQ(pay(uuid), Code::payment_too_old);
}

TEST_F(IdForms, StayCompatibleWithProcessesOfRelease01) {
  size_t known = 0;
  Forms texts = {kUuid.begin(), kUuid.begin() + 7};  // it refuses a urn as too long
  for (const std::string& text : ulid_forms()) texts.push_back(text);
  for (const char* text : {"7300481", " 7300482", "7300483    ",
                           "\xc2\xa0"
                           "7300484"})
    texts.emplace_back(text);
  for (const std::string& text : texts) {
    SmallBook book;
    const Payment ours = Payment(payment_id(text)).debit(book.world, 1).credit(book.open("a"), 1);
    {
      OlderPayer beside(book);
      ASSERT_FALSE(must(book.session.pay(ours)).replayed);
      // Once in as many payments as the table has buckets both entries meet; so not always.
      known += beside.knows_or_pays(text, ours);
    }
    SmallBook second;
    OlderPayer first(second);
    const Payment again =
        Payment(payment_id(text)).debit(second.world, 1).credit(second.open("a"), 1);
    ASSERT_FALSE(first.knows_or_pays(text, again));
    EXPECT_TRUE(must(second.session.pay(again)).replayed) << text;
  }
  EXPECT_GE(known, texts.size() - 2);
}

// What release 0.1 stored, see tests/stored/README.md.
class OlderBook : public testing::Test {
 protected:
  static constexpr int64_t kStoredMs = 1'797'854'000'000;  // soon after

  OlderBook() {
    step_wall_clock(kStoredMs - base::wall_clock_ms());
    const std::string file = project_path("tests/stored/casbook.older.gz");
    const std::string unpack = "gzip -dc " + file + " > " + directory_.path() + "/casbook.older";
    if (std::system(unpack.c_str()) != 0) throw std::runtime_error(unpack);
    book_.emplace(must(Book::attach("older", directory_.path())));
    session_.emplace(must(book_->open_session()));
  }
  Account account(std::string_view id) { return must(book_->find_account(account_id(id))); }
  Result<Receipt> pay(std::string_view id) {
    return session_->pay(
        Payment(payment_id(id)).debit(account("bank"), 100).credit(account("tenants"), 100));
  }

  Restored restored_;
  ScratchDirectory directory_;
  std::optional<Book> book_;
  std::optional<Session> session_;
};

TEST_F(OlderBook, KnowsItsPaymentsUnderOtherForms) {
  const std::vector<Forms> paid = {
      {"11111111aaaa4bbb8cccdddddddddddd", "11111111-aaaa-4bbb-8ccc-dddddddddddd",
       "11111111AAAA4BBB8CCCDDDDDDDDDDDD", "{11111111-aaaa-4bbb-8ccc-dddddddddddd}",
       "urn:uuid:11111111-aaaa-4bbb-8ccc-dddddddddddd"},
      {"22222222AAAA4BBB8CCCDDDDDDDDDDDD", "22222222-aaaa-4bbb-8ccc-dddddddddddd"},
      {"{33333333-aaaa-4bbb-8ccc-dddddddddddd}", "33333333-aaaa-4bbb-8ccc-dddddddddddd"},
      {"{44444444-AAAA-4BBB-8CCC-DDDDDDDDDDDD}", "44444444-aaaa-4bbb-8ccc-dddddddddddd"},
      {"55555555aAaA4bbb8cccdddddddddddd"},  // of mixed case: as it was sent
      {"01arz3ndektsv4rrffq69g5fa1", "01ARZ3NDEKTSV4RRFFQ69G5FA1"},
      {" 7300481", "7300481"},
      {"7300482 ", "7300482"},
      {"\xc2\xa0"
       "7300483",
       "7300483"},
      {"7300484      "},  // of many blanks: as it was sent
      {"order 1 ", "order 1"}};
  for (const Forms& forms : paid)
    for (const std::string& form : forms) {
      const auto again = pay(form);
      ASSERT_EQ(code_of(again), kDone) << form;
      EXPECT_TRUE(again->replayed) << form;
      EXPECT_EQ(must(book_->lookup(payment_id(form))).position, again->position);
    }
  EXPECT_EQ(must(book_->balance(account("tenants"))).available, 1100);
  EXPECT_FALSE(must(pay("66666666aaaa4bbb8cccdddddddddddd")).replayed);
  EXPECT_TRUE(must(pay("66666666-aaaa-4bbb-8ccc-dddddddddddd")).replayed);
  EXPECT_THAT(book_->check().problems, testing::IsEmpty());
}

TEST_F(OlderBook, HasTwoAccountsWhereTwoFormsWereOpened) {
  const Account hyphens = account("5b0e7c1a-94d2-4f3e-8a67-c20f9be1d354");
  const Account plain = account("5B0E7C1A94D24F3E8A67C20F9BE1D354");
  EXPECT_NE(hyphens, plain);
  EXPECT_EQ(account("{5b0e7c1a-94d2-4f3e-8a67-c20f9be1d354}"), hyphens);
  EXPECT_EQ(account("01ARZ3NDEKTSV4RRFFQ69G5FAV"), account("01arz3ndektsv4rrffq69g5fav"));
  EXPECT_EQ(account("tenants"), account(" tenants"));
  EXPECT_EQ(must(book_->account_info(account("0C0FFEE094d24f3e8a67c20f9be1dABC"))).id.value.text(),
            "0C0FFEE094d24f3e8a67c20f9be1dABC");
  const AuditReport audit = must(book_->audit());
  EXPECT_TRUE(audit.ok);
  EXPECT_THAT(audit.notes,
              testing::ElementsAre(
                  "accounts \"5b0e7c1a-94d2-4f3e-8a67-c20f9be1d354\" and "
                  "\"5B0E7C1A94D24F3E8A67C20F9BE1D354\" have the same ID in two different forms"));
}

}  // namespace
}  // namespace casbook::book_id_forms_test
