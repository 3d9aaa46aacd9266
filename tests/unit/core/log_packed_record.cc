// A record of any kind is packed without loss, and the card flow's records shrink to under half.
#include <random>
#include <ranges>

#include <gtest/gtest.h>

#include "log/packed_copy.h"
#include "support/id_table.h"
#include "support/ledger_day.h"
#include "support/varied_payments.h"

namespace casbook::log::packed_record_test {
namespace {

using namespace test_support;

// Its words have every length, and some repeat or resemble earlier ones.
std::vector<uint64_t> draw_record(std::mt19937_64& random, uint32_t changes, uint32_t notes) {
  std::vector<uint64_t> drawn{0};
  const auto draw = [&] {
    const uint64_t earlier = random() % 2 == 0 ? drawn.back() : drawn[random() % drawn.size()];
    const uint64_t bits = random() >> random() % 64;
    return drawn.emplace_back(std::array{earlier, earlier ^ bits, bits}[random() % 3]);
  };
  log::Record record;
  record.position = Position::of(1 + random() % kTermMax, 1 + random() % 1000);
  record.time_ms = static_cast<int64_t>(draw());
  record.kind = log::Kind::hold;
  record.change_count = changes;
  record.note_count = notes;
  for (log::Change& change : std::span(record.changes, changes))
    change = {draw(), draw(), draw(), draw()};
  std::generate_n(record.notes, notes, draw);
  log::EncodedRecord encoded;
  log::encode(log::image_of(record), encoded);
  return {encoded.words, encoded.words + encoded.count};
}

TEST(PackedRecord, OfEverySizeComesBackWordForWord) {
  std::mt19937_64 random(1);
  PackedRecordRoom room;
  EncodedRecord unpacked;
  for (uint32_t changes = 0; changes <= kWideEntriesMax; ++changes) {
    for (const uint32_t notes :
         {0u, 1u, std::min(kWideNoteWordsMax, kWideWordsMax - 4 * changes)}) {
      const std::vector<uint64_t> record = draw_record(random, changes, notes);
      const auto item = pack_record(record, room);
      ASSERT_EQ(find_packed_record(room).size(), item.size());
      ASSERT_TRUE(unpack_record(item, {record[2]}, unpacked));
      ASSERT_TRUE(std::ranges::equal(unpacked.span(), record));
      ASSERT_FALSE(unpack_record(item, {record[2] + 1}, unpacked));
    }
  }
}

TEST(PackedRecord, WithAFlippedBitOrAMissingEndGivesNoOtherRecord) {
  std::mt19937_64 random(2);
  const std::vector<uint64_t> record = draw_record(random, 20, 11);
  PackedRecordRoom room;
  const auto item = pack_record(record, room);
  EncodedRecord unpacked;
  for (size_t bit = 0; bit < 8 * item.size(); ++bit) {
    std::vector<std::byte> bytes(item.begin(), item.end());
    bytes[bit / 8] ^= static_cast<std::byte>(1 << bit % 8);
    const bool is_read = unpack_record(find_packed_record(bytes), {record[2]}, unpacked);
    EXPECT_TRUE(!is_read || std::ranges::equal(unpacked.span(), record)) << bit;
    EXPECT_FALSE(unpack_record(item.first(bit / 8), {record[2]}, unpacked)) << bit;
  }
}

TEST(PackedCopy, HasTheItemOfItsRecordAndNoticesEveryFlippedBit) {
  std::mt19937_64 random(3);
  uint32_t packed_count = 0;
  for (uint32_t changes = 0; changes < 70; ++changes) {
    const std::vector<uint64_t> plain = draw_record(random, changes, 9);
    Record record;
    unpack(plain, record);
    PackedCopy packer;
    auto copy = std::ranges::to<std::vector>(packer.pack(image_of(record)));
    if (copy.empty()) continue;
    ++packed_count;
    ASSERT_LT(copy.size(), plain.size());
    ASSERT_EQ(count_copy_words(copy[1]), copy.size());
    PackedRecordRoom room;
    ASSERT_TRUE(std::ranges::equal(find_item(copy), pack_record(plain, room)));
    for (size_t bit = 0; bit < 64 * copy.size(); ++bit) {
      copy[bit / 64] ^= uint64_t{1} << bit % 64;
      ASSERT_TRUE(find_item(copy).empty()) << bit;
      copy[bit / 64] ^= uint64_t{1} << bit % 64;
    }
  }
  EXPECT_GT(packed_count, 40U);
}

TEST(PackedCopy, IsHowTheRingKeepsAHoldAndItsDamageIsNotJournaled) {
  SmallBook book(ledger_options());
  const ReplicaArena replica(book.directory.path(), "book");
  const Payment hold = Payment(book.fresh_id()).debit(book.world, 900);
  must(book.session.hold(hold, std::chrono::hours(1)));
  const uint64_t lsn = book.book.position().lsn();
  EncodedRecord copy;
  EncodedRecord plain;
  std::span<const std::byte> item;
  ASSERT_EQ(fetch_encoded(replica.store(), lsn, copy, &item), Fetch::got);
  ASSERT_EQ(fetch_encoded(replica.store(), lsn, plain), Fetch::got);
  PackedRecordRoom room;
  EXPECT_TRUE(std::ranges::equal(item, pack_record(plain.span(), room)));
  EXPECT_LT(2 * copy.count, plain.count);
  EXPECT_EQ(peek_kind(replica.store(), lsn), Kind::hold);

  const IdTable table(book);
  base::AtomicU64& word = table.record_words(lsn)[copy.count - 2];
  word.store_relaxed(word.load_relaxed() ^ 1);
  EXPECT_EQ(fetch_encoded(replica.store(), lsn, plain), Fetch::damaged);
  EXPECT_EQ(code_of(replica->take(lsn, 1 << 20)), Code::damaged);
}

TEST(PackedRecord, OfHoldsCapturesRefundsAndRefusalsTakesLessThanHalf) {
  SmallBook book(ledger_options());
  const Account shop = book.open("shop");
  const ReplicaArena replica(book.directory.path(), "book");
  const uint64_t first_lsn = log::log_end(replica.store());
  const Payment hold = Payment(book.fresh_id()).debit(book.world, 900).user("till");
  const Payment sale = Payment(book.fresh_id()).debit(book.world, 900).credit(shop, 900);
  must(book.session.hold(hold, std::chrono::hours(1)));
  must(book.session.capture(hold.id(), sale));
  must(book.session.refund({.of = sale.id()}, Payment(book.fresh_id())));
  EXPECT_EQ(
      code_of(book.session.pay(Payment(book.fresh_id()).debit(shop, 1).credit(book.world, 1))),
      Code::insufficient_available);
  EXPECT_LT(2 * must(replica->take(first_lsn, 1 << 20)).body.size(),
            test_support::take_plain(replica.store(), first_lsn, 1 << 20).body.size());
}

}  // namespace
}  // namespace casbook::log::packed_record_test
