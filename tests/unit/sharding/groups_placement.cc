// Tests the slots of IDs, the layout as stored in etcd, balanced slot maps, and malformed messages.
#include <gmock/gmock.h>

#include "slots/layout.h"
#include "support/group_books.h"
#include "support/random.h"

namespace casbook::groups_placement_test {
namespace {

using namespace test_support;
using test::Random;
using testing::HasSubstr;
using Owners = std::vector<uint32_t>;

// The numbers are what CLUSTER KEYSLOT of Redis 7 answers.
TEST(Slots, AreThoseOfRedisCluster) {
  EXPECT_EQ(slot_of("123456789"), 12739u);
  EXPECT_EQ(slot_of("foo"), 12182u);
  EXPECT_EQ(slot_of("x{foo}{bar}"), 12182u);
  EXPECT_EQ(slot_of("foo{{bar}}"), slot_of("{bar"));
  EXPECT_NE(slot_of("foo{}{bar}"), slot_of("bar"));
  EXPECT_EQ(slot_of(account_id(" 123456789 ")), 12739u);
}

TEST(Slots, AreOneForAllFormsOfAnId) {
  const uint32_t slot = slot_of("0f8fad5b-d9cb-469f-a165-70867728950e");
  for (const char* form :
       {"0F8FAD5B-D9CB-469F-A165-70867728950E", "0f8fad5bd9cb469fa16570867728950e",
        "{0F8FAD5B-D9CB-469F-A165-70867728950E}"})
    EXPECT_EQ(slot_of(account_id(form)), slot) << form;
  EXPECT_EQ(slot_of(account_id("01arz3ndektsv4rrffq69g5fav")),
            slot_of("01ARZ3NDEKTSV4RRFFQ69G5FAV"));
}

TEST(Layout, IsReadAsItWasWrittenAndAnyOtherTextIsRefused) {
  sharding::Layout layout{UINT64_MAX, 3, {{1, {"a:1,b:2", 1}}, {32, {"c:3", 2}}}};
  std::fill_n(layout.owners.begin() + 5, 10, 32);
  const std::string text = layout.text();
  const sharding::Layout read = must(sharding::Layout::parse(text));
  EXPECT_EQ(std::tie(read.cluster, read.revision, read.groups, read.owners),
            std::tie(layout.cluster, layout.revision, layout.groups, layout.owners));
  for (const auto& [right, wrong] :
       std::map<std::string, std::string>{{"16383", "16382"},
                                          {"[5,14,32]", "[5,14,2]"},
                                          {"[15,", "[14,"},
                                          {"\"group\":32", "\"group\":33"},
                                          {"\"format\":1", "\"format\":2"},
                                          {"]]}", ""}}) {
    const std::string spoilt = std::string(text).replace(text.find(right), right.size(), wrong);
    EXPECT_THAT(sharding::Layout::parse(spoilt).error().detail, HasSubstr("etcd is invalid"))
        << wrong;
  }
}

class Balancing : public testing::Test {
 public:
  Balancing() {
    Random random(1);
    for (int i = 0; i < 100'000; ++i)
      ++weights.accounts[random.below(kSlotCount)], ++weights.payments[random.below(kSlotCount)];
  }
  // Returns how many slots move.
  double balance(const std::set<uint32_t>& groups) {
    const Owners before = std::exchange(
        owners, sharding::balance_slots(owners, sharding::share_load(weights), groups));
    double moved = 0;
    for (uint32_t slot = 0; slot < kSlotCount; ++slot) moved += before[slot] != owners[slot];
    return moved;
  }
  double load_of(uint32_t group) const {
    const std::vector<double> loads = sharding::share_load(weights);
    double load = 0;
    for (uint32_t slot = 0; slot < kSlotCount; ++slot)
      load += owners[slot] == group ? loads[slot] : 0;
    return load;
  }

  sharding::SlotWeights weights{std::vector<uint64_t>(kSlotCount),
                                std::vector<uint64_t>(kSlotCount)};
  Owners owners = Owners(kSlotCount, 1);
};

TEST_F(Balancing, GivesANewGroupItsShareAndMovesNothingElse) {
  std::set<uint32_t> groups{1};
  for (uint32_t count = 2; count <= 8; ++count) {
    groups.insert(count);
    EXPECT_NEAR(balance(groups), 1.0 * kSlotCount / count, 200);
    for (const uint32_t group : groups) EXPECT_NEAR(load_of(group), 1.0 / count, 0.002);
    EXPECT_EQ(balance(groups), 0);
  }
  EXPECT_LT(sharding::runs_of(owners).size(), 60u);
  groups.erase(3);
  const auto drained = static_cast<double>(std::ranges::count(owners, 3));
  EXPECT_NEAR(balance(groups), drained, 10);
  EXPECT_EQ(load_of(3), 0);
}

TEST_F(Balancing, WeighsTrafficAndDoesNotMoveAHotSlot) {
  balance({1, 2, 3});
  const uint32_t home = owners[7];
  weights.payments[7] = 10'000'000;
  balance({1, 2, 3});
  EXPECT_EQ(owners[7], home);
  EXPECT_EQ(std::ranges::count(owners, home), 1);
  EXPECT_NEAR(load_of(home % 3 + 1), (1 - load_of(home)) / 2, 0.002);
  EXPECT_EQ(balance({1, 2, 3}), 0);
}

TEST(GroupMessages, ThatAreDamagedAreAnsweredAndLeaveEachBookSummingToZero) {
  const GroupFiles files(3);
  GroupBooks books(files);
  books.found();
  tell_group_story(books);
  const auto requests = books.requests;
  Random random(1);
  size_t refused = 0;
  for (int round = 0; round < 5000; ++round) {
    auto [to, bytes] = requests[random.below(requests.size())];
    bytes[random.below(bytes.size())] = static_cast<char>(random.below(256));
    if (random.one_in(9)) bytes.resize(random.below(bytes.size()));
    refused += !sharding::decode_answer(books.answer(to, bytes));
  }
  EXPECT_GT(refused, 1000u);
  for (const uint32_t group : {1, 2, 3}) EXPECT_TRUE(must(books[group].book.audit()).ok);
  EXPECT_THAT(sharding::decode_request(std::string(60'000, '\x81')).error().detail,
              HasSubstr("too deeply"));
}

}  // namespace
}  // namespace casbook::groups_placement_test
