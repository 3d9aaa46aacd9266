// Tests that a damaged entry is rewritten from another journal exactly as it was, or not at all.
#include <gtest/gtest.h>

#include "journal/entry_mending.h"
#include "journal/entry_scan.h"
#include "support/copied_log.h"
#include "support/faulty_storage.h"

namespace casbook::journal::journal_mending_test {
namespace {

using namespace test_support;
using test::FaultyStorage;
using Bytes = std::vector<std::byte>;

constexpr uint64_t kOwn = 7;
constexpr uint64_t kPeer = 9;
constexpr uint64_t kLast = 150;

class JournalEntryRepair : public testing::Test {
 protected:
  // Both have the same log. This one has had a tail replaced, and has synced at other moments.
  JournalEntryRepair() {
    CopiedLog own(own_, kOwn);
    CopiedLog peer(peer_, kPeer);
    must(own.open());
    must(peer.open());
    own.append(49, 2);
    must(own.drive());
    for (uint64_t index = 41; index <= kLast; index += 5) {
      own.replace(index, 5, 3);
      must(own.drive());
    }
    peer.append(39, 2);
    peer.append(kLast - 40, 3);
    must(peer.drive());
    EntryReader reader(own_, must(list_segments(own_, kOwn)));
    while (const auto entry = must(reader.next())) entries_.push_back(*entry);
    end_lsn_ = reader.end().next_lsn;
  }

  const Entry& entry(uint64_t index) const { return entries_.at(index - 1); }
  // Returns the segment as it was.
  Bytes flip(uint64_t index, uint64_t at) {
    const std::string name = segment_name(entry(index).segment);
    Bytes sound = own_.content(name);
    Bytes damaged = sound;
    damaged.at(entry(index).offset + at) ^= std::byte{0x20};
    own_.put(name, damaged);
    return sound;
  }
  std::optional<JournalDamage> find(uint64_t from_lsn = 0) {
    return must(find_damage(own_, kOwn, {.from_lsn = from_lsn, .end_lsn = end_lsn_}));
  }
  bool mend(const JournalEnd& after) {
    const FoundEntry copy = must(find_intact_entry(peer_, after.index + 1)).value();
    return must(repair_entry(own_, kOwn, after, copy_of(copy.header, copy.body)));
  }

  FaultyStorage own_{1};
  FaultyStorage peer_{2};
  std::vector<Entry> entries_;
  uint64_t end_lsn_ = 0;
};

TEST_F(JournalEntryRepair, RestoresEveryFieldOfEveryEntry) {
  ASSERT_EQ(entries_.size(), kLast);
  ASSERT_GE(entry(kLast).segment, 3u);
  EXPECT_FALSE(find());
  for (uint64_t index = 1; index < kLast; ++index) {
    const uint64_t bytes = entry(index).header.bytes;
    for (const uint64_t at : {index % sizeof(EntryHeader), uint64_t{60}, bytes - 1}) {
      SCOPED_TRACE(testing::Message() << "entry " << index << ", byte " << at);
      const Bytes sound = flip(index, at);
      const auto damage = find();
      ASSERT_TRUE(damage && damage->after);
      ASSERT_EQ(damage->after->index + 1, index);
      ASSERT_TRUE(mend(*damage->after));
      own_.crash();
      ASSERT_TRUE(own_.content(segment_name(entry(index).segment)) == sound);
    }
  }
}

TEST_F(JournalEntryRepair, TellsTheLastSyncedEntryFromATornTail) {
  flip(kLast, 70);
  EXPECT_FALSE(must(find_damage(own_, kOwn)));
  ASSERT_TRUE(mend(find().value().after.value()));
  EXPECT_FALSE(find());
}

TEST_F(JournalEntryRepair, RefusesAnotherEntryOfThatIndex) {
  flip(45, 70);
  const JournalEnd after = find().value().after.value();
  const Bytes damaged = own_.content(segment_name(after.segment));
  const FoundEntry right = must(find_intact_entry(peer_, 45)).value();
  CopyEntry other_term = copy_of(right.header, right.body);
  other_term.term = 2;
  EXPECT_FALSE(must(repair_entry(own_, kOwn, after, other_term)));
  Bytes body = right.body;
  body.back() ^= std::byte{1};
  EXPECT_FALSE(must(repair_entry(own_, kOwn, after, copy_of(right.header, body))));
  EXPECT_TRUE(own_.content(segment_name(after.segment)) == damaged);
}

TEST_F(JournalEntryRepair, GivesOnlyIntactEntriesOfTheLogAsItIsNow) {
  flip(44, 3);
  flip(46, 70);
  EXPECT_FALSE(must(find_intact_entry(own_, 44)));
  EXPECT_FALSE(must(find_intact_entry(own_, 46)));
  EXPECT_FALSE(must(find_intact_entry(own_, kLast + 1)));
  EXPECT_EQ(must(find_intact_entry(own_, 45)).value().header.term, 3);
}

TEST_F(JournalEntryRepair, PassesOverDamageOnlyIfNoNeededRecordIsInIt) {
  ASSERT_EQ(entry(60).segment, entry(62).segment);
  flip(60, 3);
  flip(61, 70);
  EXPECT_FALSE(find(entry(62).header.first_lsn));
  EXPECT_TRUE(find(entry(62).header.first_lsn - 1));
  EXPECT_TRUE(find(entry(60).header.first_lsn));
}

TEST_F(JournalEntryRepair, CountsALastEntryWhoseHeaderIsDamaged) {
  flip(kLast, offsetof(EntryHeader, index));
  EXPECT_GE(must(survey_remains(own_, kOwn)).last_index, kLast);
  EXPECT_FALSE(must(survey_remains(own_, kOwn)).may_have_later_term);
  flip(kLast, offsetof(EntryHeader, term));
  EXPECT_TRUE(must(survey_remains(own_, kOwn)).may_have_later_term);
}

TEST_F(JournalEntryRepair, NeverUnderestimatesWhereTheLogEnded) {
  const auto expect_end = [&](uint64_t index) {
    const IntactLog remains = must(survey_remains(own_, kOwn));
    EXPECT_EQ(remains.last_index, index);
    EXPECT_EQ(remains.last_term, 3u);
  };
  flip(kLast - 1, 3);
  expect_end(kLast);
  const std::string last = segment_name(entry(kLast).segment);
  Bytes bytes = own_.content(last);
  own_.put(last, std::span(bytes).first(2 * kBlockBytes));
  expect_end(UINT64_MAX);
  bytes[50] ^= std::byte{1};
  own_.put(last, bytes);
  expect_end(kLast);
}

}  // namespace
}  // namespace casbook::journal::journal_mending_test
