// Payment IDs of 17 to 128 bytes: compared by a digest, and shown whole.
#include <sodium.h>

#include <gmock/gmock.h>

#include "base/blake2b.h"
#include "book/ids/id_form.h"
#include "book/ids/retry_id.h"
#include "daemon/serving/resize_request.h"
#include "support/ledger_day.h"
#include "support/spilled_book.h"
#include "support/stored_key.h"

namespace casbook::book_long_ids_test {
namespace {

using namespace test_support;
using namespace std::chrono_literals;
using testing::ElementsAre;
using testing::HasSubstr;

const std::string kOrder = "order:5f0c2e7a-81d4-4c3b-a6e9-0123456789ab";

std::string of_size(size_t bytes, char last) { return std::string(bytes - 1, 'x') + last; }

TEST(Blake2b, EqualsThatOfLibsodiumForEveryLength) {
  ASSERT_GE(sodium_init(), 0);
  std::string message;
  for (size_t size = 0; size <= 3 * base::kBlake2bBlockBytes + 1; ++size) {
    std::array<uint64_t, 4> expected;
    crypto_generichash(reinterpret_cast<unsigned char*>(expected.data()), sizeof expected,
                       reinterpret_cast<const unsigned char*>(message.data()), size, nullptr, 0);
    EXPECT_EQ(base::blake2b_256(message), expected) << size;
    message += static_cast<char>(37 * size + 200);
  }
}

// The name is part of the stored format.
TEST(Blake2b, NamesTheLeaseOfALongKeyAsLibsodiumDoes) {
  ASSERT_GE(sodium_init(), 0);
  for (size_t size = kLeaseNameBytesMax + 1; size <= kKeyBytesMax; ++size) {
    const std::string key = "{7}" + std::string(size - 3, static_cast<char>('a' + size % 26));
    const std::string message = '\0' + key;
    std::array<unsigned char, 16> digest;
    crypto_generichash(digest.data(), digest.size(),
                       reinterpret_cast<const unsigned char*>(message.data()), message.size(),
                       nullptr, 0);
    char text[32];
    sodium_bin2base64(text, sizeof text, digest.data(), digest.size(),
                      sodium_base64_VARIANT_URLSAFE_NO_PADDING);
    EXPECT_EQ(lease_name_of_lock(key), std::string("casbook~{7}") + text) << size;
  }
}

// The digest is part of the stored format.
TEST(LongId, HasAFixedDigestThatIsTheSameId) {
  const ExternalId id = text_id(kOrder);
  EXPECT_EQ(id.text(), kOrder);
  EXPECT_EQ(id.canonical().text(), "long:rsu7i6telx3oicw7ckckepnifccbptgmxty");
  EXPECT_EQ(id, text_id(id.canonical().text()));
  EXPECT_EQ(id, text_id("  " + kOrder + "\t"));
  EXPECT_EQ(id, ExternalId::of_words(id.kind(), id.size(), id.words()));
  EXPECT_NE(id, text_id(kOrder + "0"));
  EXPECT_FALSE(text_id(of_size(40, 'a')).has_digest());
  EXPECT_FALSE(ExternalId::parse(kOrder + "\n0"));
}

book::IdForm form_of(std::string_view text, bool is_from_file = false) {
  ExternalId id = text_id(text);
  id.mark_from_file(is_from_file);
  book::IdForm form{};
  form.take(id);
  return form;
}

std::array<uint64_t, 5> digest_by_libsodium(std::string_view text) {
  std::array<uint64_t, 5> words{};
  crypto_generichash(reinterpret_cast<unsigned char*>(words.data()), book::kEntryIdBytes,
                     reinterpret_cast<const unsigned char*>(text.data()), text.size(), nullptr, 0);
  return words;
}

// The forms are part of the stored format.
TEST(LongId, IsStoredAsTheDigestOfItsCanonicalText) {
  ASSERT_GE(sodium_init(), 0);
  EXPECT_EQ(form_of(of_size(16, 'z')).kind, book::kTextKind);
  for (size_t bytes = 17; bytes <= kPaymentIdBytesMax; ++bytes) {
    const std::string text = of_size(bytes, 'z');
    const std::string canonical = text_id(text).canonical().text();
    const book::IdForm form = form_of(text);
    EXPECT_EQ(form.kind, book::kDigestKind);
    EXPECT_EQ(form.words, digest_by_libsodium(canonical)) << bytes;
    EXPECT_TRUE(form.is_same(form_of(canonical))) << bytes;
    EXPECT_EQ(form.find_file_tag(), std::nullopt);
  }
}

TEST(LongId, OfAPaymentFileKeepsTheTagOfThatFile) {
  ASSERT_GE(sodium_init(), 0);
  const auto tag_of = [](const char* name) { return book::shorten_tag(book::tag_of_file(name)); };
  const std::string transfer = "MSG-2027-01/SALARY/17";
  std::array<uint64_t, 5> expected = digest_by_libsodium(transfer);
  EXPECT_EQ(form_of(transfer).words, expected);
  expected[1] = (expected[1] & UINT32_MAX) | uint64_t{tag_of("MSG-2027-01")} << 32;
  EXPECT_EQ(form_of(transfer, true).words, expected);
  for (const std::string& id : {transfer, book::make_retry_id(payment_id(transfer)).value.text(),
                                std::string("MSG-2027-01/A/1")})
    EXPECT_EQ(form_of(id, true).find_file_tag(), tag_of("MSG-2027-01")) << id;
  EXPECT_EQ(form_of("may/0123456789abcdef-2", true).find_file_tag(), tag_of("may/"));
  EXPECT_EQ(form_of("MSG-2027-01/SALARY/last", true).find_file_tag(), std::nullopt);
}

TEST(LongId, ThatIsNotFromAFileIsComparedByAllBitsOfItsDigest) {
  book::IdForm other = form_of("MSG-2027-01/SALARY/17");
  other.words[1] ^= uint64_t{1} << 63;
  EXPECT_FALSE(other.is_same(form_of("MSG-2027-01/SALARY/17")));
}

TEST(LongId, IsPaidOnceWhetherItIsFromAFileOrNot) {
  SpilledBook small;
  for (const bool is_first_from_file : {false, true}) {
    PaymentId id = payment_id("MSG-2027-01/SALARY/" + std::to_string(is_first_from_file));
    id.value.mark_from_file(is_first_from_file);
    const Position paid = must(small.session.pay(small.sale(id))).position;
    id.value.mark_from_file(!is_first_from_file);
    EXPECT_EQ(must(small.session.pay(small.sale(id))).position, paid);
    small.push_out();
    EXPECT_EQ(must(small.session.pay(small.sale(id))).position, paid);
  }
  EXPECT_THAT(small.book.check().problems, testing::IsEmpty());
}

class LongIds : public testing::Test, protected SmallBook {
 protected:
  LongIds() : SmallBook(ledger_options()) {}
  void TearDown() override { EXPECT_THAT(book.check().problems, testing::IsEmpty()); }

  // Returns "KIND ID" or "KIND ID of RELATED" for each record of the card after its funding.
  std::vector<std::string> history() const {
    std::vector<std::string> lines;
    for (const auto& line : must(book.history(card_))) {
      const PaymentInfo& info = line.payment;
      const std::string related = info.related.value.text();
      lines.push_back(payment_kind_name(info.kind) + (" " + info.id.value.text()) +
                      (related.empty() ? "" : " of " + related));
    }
    return {lines.begin() + 1, lines.end()};
  }

  const Account card_ = open_with("card", 1000);
  const Account shop_ = open("shop");
};

TEST_F(LongIds, ThatDifferInOneByteAreEachPaidOnce) {
  for (size_t bytes = 39; bytes <= kPaymentIdBytesMax; bytes += bytes < 66 ? 1 : 31) {
    for (const char last : {'a', 'b'}) {
      const std::string id = of_size(bytes, last);
      EXPECT_FALSE(must(session.pay(transfer(id, card_, shop_, 1))).replayed) << id;
      EXPECT_TRUE(must(session.pay(transfer(id, card_, shop_, 1))).replayed) << id;
      EXPECT_EQ(code_of(session.pay(transfer(id, card_, shop_, 2))), Code::payment_conflict);
      EXPECT_EQ(history().back(), "payment " + id);
    }
  }
  EXPECT_EQ(available(shop_), 60);
}

TEST_F(LongIds, AreRefusedForAccountsBeyond64Bytes) {
  const std::string id = of_size(65, 'a');
  EXPECT_THAT(AccountId::parse(id).error().detail, HasSubstr("expected 1 to 64 bytes"));
  EXPECT_THAT(session.open_account({text_id(id)}, {.ledger = "EUR"}).error().message(),
              HasSubstr("expected 1 to 64 bytes"));
  EXPECT_EQ(code_of(book.find_account({text_id(id)})), Code::account_missing);
}

TEST_F(LongIds, StayWholeInEveryKindOfRecord) {
  const std::string held = of_size(128, 'h');
  const std::string voided = of_size(64, 'v');
  const std::string expired = of_size(65, 'e');
  const std::string back = of_size(41, 'r');
  const std::string linked = of_size(127, 'l');
  const std::string reference(kReferenceBytesMax, 'r');
  must(session.hold(hold_on(held, card_, 50).reference(reference), 1h));
  must(session.hold(hold_on(voided, card_, 50), 1h));
  must(session.hold(hold_on(expired, card_, 50), 1min));
  EXPECT_EQ(must(book.holds(card_)).at(0).id.value.text(), held);
  must(session.capture(payment_id(held), transfer(kOrder, card_, shop_, 40)));
  EXPECT_EQ(must(session.void_hold(payment_id(voided))).id.value.text(), voided);
  step_time(120'000);
  EXPECT_EQ(must(session.expire_holds()), 1u);
  must(session.refund({payment_id(kOrder), 5}, Payment(payment_id(back))));
  must(session.pay_linked(
      std::array{transfer("short", world, shop_, 1), transfer(linked, card_, shop_, 1)}));
  EXPECT_THAT(history(), ElementsAre("hold " + held, "hold " + voided, "hold " + expired,
                                     "capture " + kOrder + " of " + held, "hold_void " + voided,
                                     "hold_expiry " + expired, "refund " + back + " of " + kOrder,
                                     "payment " + linked));
  EXPECT_EQ(available(card_), 964);
}

// The table has 112 cells, so this passes only if the texts of spilled holds are freed.
TEST(SpilledLongIds, OfOpenHoldsOutlastManyThatEnd) {
  SpilledBook small(ledger_options());
  const Account card = small.open_with("card", 100);
  const std::string open_hold = of_size(128, 'o');
  must(small.session.hold(hold_on(open_hold, card, 1), kHoldForever));
  for (int i = 0; i < 400; ++i) {
    if (i % 20 == 0) small.spill();
    const std::string id = of_size(100, '-') + std::to_string(i);
    must(small.session.hold(hold_on(id, card, 1), 1h));
    const std::vector<HoldInfo> holds = must(small.book.holds(card));
    ASSERT_EQ(holds.at(0).id.value.text(), open_hold) << i;
    ASSERT_EQ(holds.at(1).id.value.text(), id);
    must(small.session.void_hold(payment_id(id)));
  }
}

TEST_F(LongIds, SurviveAResize) {
  const std::string held = of_size(128, 'h');
  must(session.pay(transfer(kOrder, card_, shop_, 1)));
  must(session.hold(hold_on(held, card_, 50), 1h));
  must(daemon::resize(directory.path(), "book", {.payments = 5000}));
  book = attach();
  session = must(book.open_session());
  EXPECT_TRUE(must(session.pay(transfer(kOrder, card_, shop_, 1))).replayed);
  EXPECT_EQ(must(book.holds(card_)).at(0).id.value.text(), held);
}

}  // namespace
}  // namespace casbook::book_long_ids_test
