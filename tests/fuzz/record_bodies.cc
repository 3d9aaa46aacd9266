// Fuzzes packed bodies with arbitrary bytes and a valid checksum. The reader must stay within the
// body and return only valid records. A follower must apply or refuse the body without accessing
// memory outside its arena.
//
// CASBOOK_SCALE multiplies the seeds, and CASBOOK_SEED is the first.
#include <gtest/gtest.h>

#include <cstring>

#include "base/hash.h"
#include "support/child_process.h"
#include "support/run_settings.h"
#include "support/varied_payments.h"

namespace casbook::record_bodies_test {
namespace {

using namespace test_support;

// Returns a vector without spare capacity, so that a sanitizer sees a read past its end.
std::vector<std::byte> spoil(std::vector<std::byte> body, std::mt19937_64& random) {
  for (uint64_t changes = 1 + random() % 3; changes > 0; --changes) {
    const size_t at = random() % body.size();
    const auto place = body.begin() + static_cast<ptrdiff_t>(at);
    const uint64_t kind = random() % 8;
    if (kind == 0)
      body.resize(std::max<size_t>(at, 17));
    else if (kind == 1)
      body.insert(place, 1 + random() % 9, static_cast<std::byte>(random()));
    else if (kind == 2)
      *place = static_cast<std::byte>(random());
    else
      *place ^= static_cast<std::byte>(1 << random() % 8);
  }
  const uint64_t checksum = base::hash_bytes(body.data() + 8, body.size() - 8);
  std::memcpy(body.data(), &checksum, sizeof checksum);
  return {body.begin(), body.end()};
}

// Returns whether the whole body was read.
bool expect_only_valid_records(const std::vector<std::byte>& body) {
  journal::BodyReader reader(body);
  log::EncodedRecord scratch;
  journal::BodyReader skipping(body);
  for (journal::BodyRecord skipped; skipping.skip(skipped);) continue;
  for (journal::BodyRecord record; reader.next(record);) {
    const auto words = reader.expand(record, scratch);
    EXPECT_TRUE(log::is_record(words));
    EXPECT_EQ(words[2], record.position.value);
  }
  EXPECT_TRUE(skipping.is_at_end() || !reader.is_at_end());
  return reader.is_at_end();
}

TEST(RecordBodies, WithArbitraryBytesAreReadWithinBounds) {
  const VariedPayments leader;
  const auto entries = leader.entries(600);
  const uint64_t count = scaled_count(20);
  uint64_t whole = 0;
  uint64_t refused = 0;
  uint64_t diverged = 0;
  const uint64_t first = first_seed();
  uint64_t seed = first;
  do {
    SCOPED_TRACE("seed " + std::to_string(seed));
    std::mt19937_64 random(seed++);
    for (int i = 0; i < 2000; ++i) {
      const auto body = spoil(entries[random() % entries.size()].body, random);
      ++(expect_only_valid_records(body) ? whole : refused);
    }
    const FollowerBook book(leader.replica.mapping());
    const ReplicaArena follower = book.open();
    const size_t first_spoiled = random() % (entries.size() - 30);
    for (size_t i = 0; i < entries.size(); ++i) {
      raft::LogEntry entry = entries[i];
      if (i >= first_spoiled) entry.body = spoil(entry.body, random);
      const auto applied = follower->apply(entry);
      ASSERT_EQ(follower->next_lsn(), log::log_end(follower.store()));
      if (applied) continue;
      ASSERT_GE(i, first_spoiled);
      ASSERT_EQ(applied.error().code, Code::damaged);
      ++diverged;
    }
  } while (seed < first + count && !HasFailure());
  EXPECT_GT(whole, 0u);
  EXPECT_GT(refused, 0u);
  EXPECT_GT(diverged, 0u);
}

}  // namespace
}  // namespace casbook::record_bodies_test
