// Packing loses nothing, saves most of a payment's bytes, and refuses what it did not write.
#include <numeric>
#include <set>

#include <gtest/gtest.h>

#include "history/archive_file.h"
#include "history/index/keys.h"
#include "journal/packed_payment.h"
#include "journal/record_body.h"
#include "support/faulty_storage.h"
#include "support/varied_payments.h"

namespace casbook::journal::record_body_test {
namespace {

using namespace test_support;

class RecordBody : public testing::Test {
 protected:
  static EncodedRecords read(const std::vector<raft::LogEntry>& entries) {
    EncodedRecords records;
    for (const raft::LogEntry& entry : entries) {
      BodyReader body(entry.body);
      log::EncodedRecord scratch;
      for (BodyRecord record; body.next(record);) {
        const auto words = body.expand(record, scratch);
        records.emplace_back(words.begin(), words.end());
      }
      EXPECT_TRUE(body.is_at_end());
    }
    return records;
  }
  static size_t count_bytes(const std::vector<raft::LogEntry>& entries) {
    size_t bytes = 0;
    for (const raft::LogEntry& entry : entries) bytes += entry.body.size();
    return bytes;
  }

  VariedPayments leader_;
  const EncodedRecords ring_ = records_of(leader_.store(), 1, log::log_end(leader_.store()));
};

TEST_F(RecordBody, BothFormsGiveTheRecordsOfTheRingByteForByte) {
  for (const uint64_t bytes_max : {uint64_t{1}, uint64_t{999}, uint64_t{1} << 20}) {
    EXPECT_EQ(read(leader_.entries(bytes_max)), ring_) << bytes_max;
    EXPECT_EQ(read(leader_.plain_entries(bytes_max)), ring_) << bytes_max;
  }
}

TEST_F(RecordBody, SkippingRecordsChangesNoLaterOne) {
  for (const uint64_t bytes_max : {uint64_t{999}, uint64_t{1} << 20}) {
    for (const raft::LogEntry& entry : leader_.entries(bytes_max)) {
      BodyReader body(entry.body);
      log::EncodedRecord scratch;
      BodyRecord record;
      for (BodyReader reading = body; body.skip(record); reading = body) {
        const uint64_t lsn = record.position.lsn();
        ASSERT_TRUE(reading.next(record));
        ASSERT_TRUE(std::ranges::equal(reading.expand(record, scratch), ring_.at(lsn - 1))) << lsn;
      }
      EXPECT_TRUE(body.is_at_end());
    }
  }
}

TEST_F(RecordBody, TheSampleUsesEveryGroupOfNumbers) {
  int evicting = 0;
  int guarded = 0;
  int moving_gone = 0;
  std::set<uint32_t> extension_slots;
  int with_id_text = 0;
  for (const raft::LogEntry& entry : leader_.entries(1 << 20)) {
    BodyReader body(entry.body);
    for (BodyRecord record; body.next(record);) {
      if (!record.is_packed()) continue;
      evicting += record.payment.words.former[2] != 0;
      guarded += record.payment.words.token != 0;
      moving_gone += record.payment.words.gone[0] != record.payment.words.gone[1];
      extension_slots.insert(commit::count_extension_slots(record.payment.words));
      const commit::PaymentExtension* const extension = commit::extension_of(record.payment);
      with_id_text += extension && extension->shape.id_text_bytes != 0;
    }
  }
  EXPECT_GT(evicting, 100);
  EXPECT_GT(guarded, 50);
  EXPECT_GT(moving_gone, 10);
  EXPECT_GT(with_id_text, 50);
  EXPECT_TRUE(extension_slots.contains(1) && extension_slots.contains(2));
}

// Only a book that is not converted has such records.
TEST_F(RecordBody, KeepsTheSecondEntryOfALongId) {
  const commit::PaidCells& paid = leader_.store().paid_cells();
  PaymentCoder encoder;
  PaymentCoder decoder;
  PaymentCoder skipper;
  int checked = 0;
  for (uint64_t lsn = 1; lsn < log::log_end(leader_.store()); ++lsn) {
    commit::PaymentImage payment;
    if (!log::fetch_payment_words(leader_.store(), lsn, payment)) continue;
    commit::ExtensionShape& shape = payment.extension.shape;
    if (!commit::is_extended(payment.words) || shape.id_text_bytes <= kIdBytesMax) continue;
    commit::PaymentPlaces places = commit::places_of(payment.words);
    shape.has_id_rest = true;
    places.extension_slots = shape.slots();
    commit::set_places(payment.words, places);
    payment.words.answer |= (places.entry + 1 + lsn % 6) % paid.id_bucket.entries + 1;
    std::ranges::iota(payment.extension.id_rest, lsn);
    std::ranges::iota(payment.extension.former_rest, 3 * lsn);
    log::EncodedRecord record;
    ASSERT_TRUE(log::expand_payment(paid, payment, lsn, record));
    ASSERT_TRUE(log::find_payment_words(paid, record.span(), payment));

    const Position position = Position::of(commit::term_of(payment.words), lsn);
    std::vector<std::byte> packed(packed_bytes_max(payment.words));
    packed.resize(encoder.encode(payment, position, packed));
    std::span<const std::byte> decoded(packed);
    std::span<const std::byte> skipped(packed);
    commit::PaymentImage read;
    ASSERT_TRUE(decoder.decode(decoded, position, read) && skipper.skip(skipped));
    ASSERT_TRUE(skipper == decoder);
    log::EncodedRecord again;
    ASSERT_TRUE(log::expand_payment(paid, read, lsn, again));
    ASSERT_TRUE(std::ranges::equal(again.span(), record.span())) << lsn;
    ++checked;
  }
  EXPECT_GT(checked, 10);
}

TEST_F(RecordBody, CopiesIntoBodiesOfOtherSizesGiveTheSameRecords) {
  for (const auto& [from_bytes, to_bytes] : {std::pair(1, 3000), {999, 5000}, {1 << 20, 1500}}) {
    std::vector<raft::LogEntry> copies;
    std::optional<BodyWriter> copy;
    for (const raft::LogEntry& entry : leader_.entries(from_bytes)) {
      BodyReader body(entry.body);
      for (BodyRecord record; body.next(record);) {
        if (copy && copy->copy(record, to_bytes)) continue;
        if (copy) copies.back().body.resize(copy->finish());
        copies.emplace_back().body.resize(room_after(to_bytes));
        copy.emplace(leader_.store().paid_cells(), copies.back().body);
        ASSERT_TRUE(copy->copy(record, to_bytes));
      }
    }
    copies.back().body.resize(copy->finish());
    EXPECT_EQ(read(copies), ring_) << from_bytes;
  }
}

TEST_F(RecordBody, PackingSavesMoreThanHalf) {
  EXPECT_LT(2 * count_bytes(leader_.entries(1 << 20)), count_bytes(leader_.plain_entries(1 << 20)));
}

TEST_F(RecordBody, AnyChangedOrMissingByteIsRefusedBeforeTheFirstRecord) {
  const std::vector<std::byte> whole = leader_.entries(2000).at(5).body;
  BodyRecord record;
  for (size_t at = 0; at < whole.size(); ++at) {
    std::vector<std::byte> changed = whole;
    changed[at] ^= std::byte{0x10};
    EXPECT_FALSE(BodyReader(changed).next(record)) << at;
    EXPECT_FALSE(BodyReader(std::span(whole).first(at)).next(record)) << at;
  }
}

TEST_F(RecordBody, AWriterNeverExceedsItsRoom) {
  const commit::PaidCells& paid = leader_.store().paid_cells();
  for (size_t bytes = 0; bytes < 1200; bytes += 7) {
    std::vector<std::byte> memory(bytes + 64, std::byte{0xee});
    BodyWriter body(paid, std::span(memory).first(bytes));
    for (size_t i = 100; i < ring_.size(); ++i) {
      commit::PaymentImage words;
      const bool is_payment = i % 3 != 0 && log::find_payment_words(paid, ring_[i], words);
      if (!(is_payment ? body.add(words, i + 1) : body.add(ring_[i]))) break;
    }
    EXPECT_LE(body.finish(), bytes);
    EXPECT_EQ(std::ranges::count(std::span(memory).subspan(bytes), std::byte{0xee}), 64);
  }
}

TEST_F(RecordBody, TheWordsOfEveryCommonPaymentAreFoundInItsRecord) {
  const commit::PaidCells& paid = leader_.store().paid_cells();
  int payments = 0;
  for (uint64_t lsn = 1; lsn <= ring_.size(); ++lsn) {
    commit::PaymentImage words;
    if (!log::fetch_payment_words(leader_.store(), lsn, words)) continue;
    ++payments;
    EXPECT_TRUE(log::find_payment_words(paid, ring_[lsn - 1], words)) << lsn;
    log::Record other;
    log::unpack(ring_[lsn - 1], other);
    ++other.changes[lsn % 2].new_value;
    log::EncodedRecord encoded;
    log::encode(log::image_of(other), encoded);
    EXPECT_FALSE(log::find_payment_words(paid, encoded.span(), words)) << lsn;
  }
  EXPECT_GT(payments, 600);
}

TEST_F(RecordBody, APackedPaymentHasTheIndexKeysOfItsRecord) {
  int compared = 0;
  for (uint64_t lsn = 1; lsn <= ring_.size(); ++lsn) {
    commit::PaymentImage payment;
    std::vector<history::IndexKey> keys;
    if (!log::fetch_payment_words(leader_.store(), lsn, payment)) continue;
    history::add_keys(payment, keys);
    log::Record record;
    log::unpack(ring_[lsn - 1], record);
    std::vector<history::IndexKey> expected;
    history::add_keys(book::Tables(leader_.store()), record, expected);
    EXPECT_TRUE(std::ranges::is_permutation(keys, expected)) << lsn;
    ++compared;
  }
  EXPECT_GT(compared, 600);
}

TEST_F(RecordBody, TheArchiveGivesTheSameRecordsBackAcrossTerms) {
  test::FaultyStorage disk(1);
  history::ArchiveWriter writer(disk, leader_.store().mapping().header());
  for (const auto& record : ring_) must(writer.add(record));
  must(writer.finish());
  EncodedRecords archived;
  const auto keep = [&](std::span<const uint64_t> words) {
    archived.emplace_back(words.begin(), words.end());
    return true;
  };
  must(history::read_archive_file(disk, must(history::list_archive(disk)).at(0), {1, UINT64_MAX},
                                  keep));
  EXPECT_EQ(archived, ring_);
}

}  // namespace
}  // namespace casbook::journal::record_body_test
