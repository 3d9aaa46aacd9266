// Tests the copy of a removed group's history in the group that inherits it.
#include <gmock/gmock.h>

#include "protocol/inheritance.h"
#include "support/group_books.h"
#include "support/random.h"

namespace casbook::groups_removal_test {
namespace {

using namespace test_support;
using sharding::ExportItem;
using sharding::InheritedRecord;

constexpr uint32_t kHeir = 1;
constexpr uint32_t kRemoved = 2;

CreateOptions with_long_ring() {
  CreateOptions options = small_options();
  options.records = 4096;
  return options;
}

// Three groups after the story, with no slot left in the second one.
class DrainedGroup {
 public:
  DrainedGroup() {
    books.found();
    tell_group_story(books);
    drain();
  }

  void drain() {
    std::ranges::replace(books.layout.owners, kRemoved, kHeir);
    books.move("bob", kHeir, books.layout.revision + 1);
    page = must(books.ask(kTestCluster, kRemoved, sharding::ReadHistoryExport{}, {}));
  }

  Code inherit(const ExportItem& item) {
    return code_of(
        books.ask(kTestCluster, kHeir, sharding::Inherit{kRemoved, page.edition, 0, {item}}, {}));
  }

  void copy() {
    sharding::HistoryTransfer transfer(books, kTestCluster, kRemoved, kHeir);
    for (bool is_done = false; !is_done;) is_done = must(transfer.advance({}));
  }

  void announce_heir() {
    const uint32_t revision = ++books.layout.revision;
    const sharding::Admit news{{{kRemoved, {"", revision, kHeir}}}, {{kRemoved, revision}}};
    must(sharding::ask_all(books, books.layout, news, {}));
  }

  // Returns the answers of that group to each kind of question about the removed one.
  std::vector<std::string> ask_about_history(uint32_t group) {
    answers_.clear();
    for (const char* name : {"bob", "carol"}) {
      const ExternalId account = account_id(name).value;
      for (const book::OwnershipInterval& interval :
           ask(group, sharding::ListOwnership{kRemoved, account}).known)
        for (const bool is_newest_first : {false, true})
          ask(group, sharding::ReadLines{kRemoved, account, interval.after, interval.until,
                                         is_newest_first, 100});
      for (const char* id : {"across", "too much", "by hearsay", "back"}) {
        ask(group, sharding::FindUses{kRemoved, payment_id(id).value});
        ask(group, sharding::FindPayment{
                       .id = payment_id(id).value, .account = account, .group = kRemoved});
      }
    }
    return answers_;
  }

  GroupFiles files{3, with_long_ring()};
  GroupBooks books{files};
  sharding::ExportPage page;

 private:
  template <class Question>
  typename Question::Answer ask(uint32_t group, const Question& question) {
    auto answer = books.ask(kTestCluster, group, question, {});
    EXPECT_NE(code_of(answer), Code::damaged);
    if (!answer) {
      answers_.emplace_back(code_name(answer.error().code));
      return {};
    }
    // A group does not look up the facts for refunds when it reads a statement of its own.
    if constexpr (std::is_same_v<Question, sharding::ReadLines>)
      for (sharding::PastPayment& line : answer->payments) {
        line.attempt = 0;
        line.refunded = {};
        line.has_scoped_id = false;
      }
    answers_.push_back(sharding::encode(sharding::Answer(*answer)));
    return *answer;
  }

  std::vector<std::string> answers_;
};

TEST(InheritingGroup, AnswersAsTheRemovedGroupDidAfterARepeatedCopy) {
  DrainedGroup drained;
  const auto own_answers = drained.ask_about_history(kRemoved);
  ASSERT_THAT(own_answers, testing::Contains(testing::HasSubstr("invoice 1")));
  for (size_t i = 0; i < drained.page.items.size() / 2; ++i)
    for (int repeat = 0; repeat < 2; ++repeat)
      ASSERT_EQ(drained.inherit(drained.page.items[i]), kDone);
  drained.copy();
  drained.copy();
  drained.announce_heir();
  EXPECT_EQ(drained.ask_about_history(kHeir), own_answers);
}

TEST(InheritingGroup, UsesOnlyTheLastCopyIfSlotsHaveComeBack) {
  DrainedGroup drained;
  drained.copy();
  drained.books.move("bob", kRemoved, drained.books.layout.revision + 1);
  ASSERT_EQ(drained.books.settle("undo", {{"bob", -5}, {"alice", 5}}, refund_of("across")), kDone);
  drained.drain();
  const auto own_answers = drained.ask_about_history(kRemoved);
  drained.copy();
  drained.announce_heir();
  EXPECT_EQ(drained.ask_about_history(kHeir), own_answers);
}

TEST(InheritingGroup, DoesNotAnswerFromAnIncompleteCopy) {
  DrainedGroup drained;
  drained.page.items.pop_back();
  for (const ExportItem& item : drained.page.items) ASSERT_EQ(drained.inherit(item), kDone);
  drained.announce_heir();
  const sharding::ListOwnership question{kRemoved, account_id("bob").value};
  EXPECT_EQ(code_of(drained.books.ask(kTestCluster, kHeir, question, {})), Code::past_missing);
}

TEST(InheritingGroup, RefusesARecordWhosePartsDoNotFitItsKind) {
  DrainedGroup drained;
  ExportItem item = drained.page.items.at(0);
  const InheritedRecord records[] = {{.kind = InheritedRecord::Kind::payment},
                                     {.kind = InheritedRecord::Kind::opening, .payment = {{}}},
                                     {.kind = static_cast<InheritedRecord::Kind>(99)}};
  for (InheritedRecord record : records) {
    for (sharding::PastPayment& payment : record.payment) payment.id = payment_id("p").value;
    item.inherited_record = sharding::encode(record);
    EXPECT_EQ(drained.inherit(item), Code::damaged);
  }
}

TEST(InheritingGroup, StoresTheLargestPayment) {
  DrainedGroup drained;
  const ExternalId id = must(ExternalId::parse(std::string(kPaymentIdBytesMax, 'x')));
  sharding::PastPayment payment{.id = id,
                                .related = id,
                                .user_data = {UINT64_MAX, UINT64_MAX},
                                .reference = std::string(kReferenceBytesMax, 'r'),
                                .user = std::string(kUserNameBytesMax, 'u'),
                                .counterparty = id};
  payment.lines.assign(kPaymentPostingsMax,
                       {id, std::string(40, 'L'), 2, Side::debit, INT64_MAX, INT64_MAX});
  payment.refunded.fill(INT64_MAX);
  InheritedRecord record{.payment = {payment}};
  record.before.assign(kPaymentPostingsMax, {INT64_MAX, INT64_MAX});
  const std::vector<uint64_t> tags(2 * kPaymentPostingsMax + 1, 1);
  EXPECT_EQ(drained.inherit({1, kRemoved, tags, sharding::encode(record)}), kDone);
}

TEST(InheritingGroup, CanReadEachDamagedRecordThatItHasAccepted) {
  size_t accepted = 0;
  size_t refused = 0;
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    test::Random random(seed);
    DrainedGroup drained;
    for (const ExportItem& item : drained.page.items) {
      ExportItem spoiled = item;
      std::vector<std::byte>& bytes = spoiled.inherited_record;
      if (&item != &drained.page.items.back())
        bytes[random.below(bytes.size())] = static_cast<std::byte>(random.below(256));
      ++(drained.inherit(spoiled) == kDone ? accepted : refused);
      ASSERT_EQ(drained.inherit(item), kDone);
    }
    drained.announce_heir();
    drained.ask_about_history(kHeir);
  }
  EXPECT_GT(accepted, 25u);
  EXPECT_GT(refused, 25u);
}

}  // namespace
}  // namespace casbook::groups_removal_test
