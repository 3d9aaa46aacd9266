// Tests that an archive file is either complete or absent, and that any damage in it is detected.
#include <cstring>
#include <thread>

#include <gtest/gtest.h>

#include "api/plan.h"
#include "history/archive_compaction.h"
#include "history/archive_frames.h"
#include "history/archive_reader.h"
#include "journal/paced_storage.h"
#include "log/record.h"
#include "support/faulty_storage.h"
#include "support/small_book.h"

namespace casbook::past_archive_file_test {
namespace {

using namespace test_support;
using test::FaultyStorage;

Result<void> write(FaultyStorage& disk, uint64_t count, uint64_t records_per_ms = 1,
                   bool is_new = false) {
  const auto shape = must(journal::shape_of(must(api::plan_arena("b", small_options()))));
  history::ArchiveWriter writer(disk, shape.header);
  log::Record record;
  log::EncodedRecord encoded;
  history::FrameMaker new_frames(commit::paid_cells_of(shape.header));
  record.note_count = 20;
  for (uint64_t lsn = 1; lsn <= count; ++lsn) {
    record.position = Position::of(1, lsn);
    record.time_ms = static_cast<int64_t>(1 + (lsn - 1) / records_per_ms);
    std::fill_n(record.notes, record.note_count, lsn);
    log::encode(log::image_of(record), encoded);
    if (is_new)
      new_frames.add(encoded.span());
    else if (auto added = writer.add(encoded.span()); !added)
      return added;
  }
  new_frames.end_frame();
  for (const history::ArchiveFrame& frame : new_frames.take_frames())
    if (auto added = writer.add_new(frame); !added) return added;
  return writer.finish();
}

Result<uint64_t> count_records(const FaultyStorage& disk, history::Range range = {1, UINT64_MAX}) {
  const auto files = history::list_archive(disk);
  if (!files) return files.error();
  uint64_t count = 0;
  for (const history::ArchiveHeader& file : *files) {
    const auto read = history::read_archive_file(
        disk, file, range,
        [&](std::span<const uint64_t> words) { return words.back() == range.first + count++; });
    if (!read) return read.error();
  }
  return count;
}

TEST(ArchiveFile, IsCompressedAndReadFromAnyRecord) {
  FaultyStorage disk(1);
  must(write(disk, 12'000));  // many frames
  const history::ArchiveHeader file = must(history::list_archive(disk)).at(0);
  EXPECT_LT(file.file_bytes, file.record_bytes / 3);
  EXPECT_EQ(must(count_records(disk)), 12'000u);
  EXPECT_EQ(must(count_records(disk, {6001, 11'500})), 5500u);
}

TEST(ArchiveFile, ALookupReadsOneSmallFrame) {
  FaultyStorage disk(1);
  must(write(disk, 40'000));
  const history::ArchiveHeader file = must(history::list_archive(disk)).at(0);
  uint64_t read_bytes = 0;
  const journal::PacedStorage counted(disk, [&](uint64_t bytes) {
    read_bytes += bytes;
    return Result<void>();
  });
  uint64_t found = 0;
  must(history::read_archive_file(counted, file, {39'000, 39'000}, [&](auto words) {
    found = words.back();
    return true;
  }));
  EXPECT_EQ(found, 39'000u);
  EXPECT_LE(read_bytes, 16u << 10);
}

uint64_t look_up(history::ArchiveReader& reader, uint64_t lsn) {
  history::Selection wanted({lsn, lsn});
  uint64_t found = 0;
  must(reader.read(wanted, [&](auto words) {
    found = words.back();
    return true;
  }));
  return found;
}

TEST(ArchiveFile, AnOpenFileReadsEachDirectoryOnce) {
  FaultyStorage disk(1);
  must(write(disk, 40'000));
  const history::ArchiveHeader file = must(history::list_archive(disk)).at(0);
  uint64_t read_count = 0;
  const journal::PacedStorage counted(disk, [&](uint64_t) {
    ++read_count;
    return Result<void>();
  });
  const auto reader = must(history::ArchiveReader::open(counted, file.name(), file,
                                                        history::ArchiveReader::Purpose::lookups));
  for (uint64_t lsn = 40'000; lsn > 0; lsn -= 400) ASSERT_EQ(look_up(*reader, lsn), lsn);
  read_count = 0;
  for (uint64_t lsn = 40'000; lsn > 0; lsn -= 400) ASSERT_EQ(look_up(*reader, lsn), lsn);
  EXPECT_EQ(read_count, 100u);
}

TEST(ArchiveFile, ServesLookupsOfSeveralCallersAtOnce) {
  FaultyStorage disk(1);
  must(write(disk, 40'000));
  const history::ArchiveHeader file = must(history::list_archive(disk)).at(0);
  const auto reader = must(history::ArchiveReader::open(disk, file.name(), file,
                                                        history::ArchiveReader::Purpose::lookups));
  std::vector<std::jthread> threads;
  for (uint64_t first = 1; first <= 4; ++first)
    threads.emplace_back([&reader, first] {
      for (uint64_t lsn = first; lsn <= 40'000; lsn += 397) EXPECT_EQ(look_up(*reader, lsn), lsn);
    });
}

TEST(ArchiveFile, FailsItsCheckIfItsTableNamesAPlaceBeyondItsRecords) {
  FaultyStorage disk(1);
  must(write(disk, 12'000));
  const history::ArchiveHeader file = must(history::list_archive(disk)).at(0);
  std::vector<std::byte> bytes = disk.content(file.name());
  history::SectionTable table;
  std::memcpy(&table, &bytes[sizeof file], sizeof table);
  table.places[table.count++] = {.records_before = 12'000, .block = 1};
  table.checksum = history::sum_header(table, file.checksum);
  std::memcpy(&bytes[sizeof file], &table, sizeof table);
  disk.put(file.name(), bytes);
  EXPECT_EQ(code_of(history::check_archive_file(disk, file)), Code::damaged);
}

TEST(ArchiveFile, MergesLeaveFewFilesAndRewriteEachRecordSeldom) {
  std::vector<uint64_t> sizes;
  uint64_t total = 0;
  uint64_t rewritten = 0;
  for (uint64_t hour = 0; hour < 87'600; ++hour) {
    total += sizes.emplace_back(hour % 24 < 8 ? 1 : 1 + hour * 7919 % 500);
    const size_t count = history::count_files_to_merge(sizes);
    for (size_t i = 1; i < count; ++i, sizes.pop_back()) sizes[sizes.size() - 2] += sizes.back();
    rewritten += count == 0 ? 0 : sizes.back();
    ASSERT_LE(sizes.size(), 7 + std::bit_width(total));
  }
  EXPECT_LE(rewritten, 17 * total);
}

TEST(ArchiveFile, PassesOnScatteredRecordsWithOrWithoutItsTableOfSections) {
  FaultyStorage disk(1);
  must(write(disk, 12'000));
  const history::ArchiveHeader file = must(history::list_archive(disk)).at(0);
  const auto read_scattered = [&] {
    history::Selection wanted;
    for (const history::Range range : {history::Range{2, 3}, {7000, 7000}, {11'999, 12'001}})
      wanted.add(range);
    std::vector<uint64_t> lsns;
    must(history::read_archive_file(disk, file, wanted, [&](std::span<const uint64_t> words) {
      lsns.push_back(words.back());
      return true;
    }));
    EXPECT_EQ(wanted.next(), 12'001u);
    return lsns;
  };
  const std::vector<uint64_t> expected{2, 3, 7000, 11'999, 12'000};
  EXPECT_EQ(read_scattered(), expected);
  std::vector<std::byte> bytes = disk.content(file.name());
  std::fill(bytes.begin() + sizeof file, bytes.begin() + journal::kBlockBytes, std::byte{});
  disk.put(file.name(), bytes);
  EXPECT_EQ(read_scattered(), expected) << "in an older format";
}

TEST(ArchiveFile, IsCompressedUnlessNewRecordsArriveAtAHighRate) {
  constexpr uint64_t kCount = 150'000;
  const auto count_bytes = [&](uint64_t records_per_ms, bool is_new) {
    FaultyStorage disk(1);
    must(write(disk, kCount, records_per_ms, is_new));
    EXPECT_EQ(must(count_records(disk)), kCount);
    return must(history::list_archive(disk)).at(0).file_bytes;
  };
  const uint64_t hurried_bytes = count_bytes(200, true);
  EXPECT_LT(2 * count_bytes(20, true), hurried_bytes);
  EXPECT_LT(2 * count_bytes(200, false), hurried_bytes);
}

TEST(ArchiveFile, EndsWhenItsTableOfSectionsIsFull) {
  FaultyStorage disk(1);
  const auto shape = must(journal::shape_of(must(api::plan_arena("b", small_options()))));
  history::ArchiveWriter writer(disk, shape.header);
  log::Record record;
  log::EncodedRecord encoded;
  for (uint64_t term = 1; term <= 60'000; ++term) {  // Each term takes a frame.
    record.position = Position::of(term, term);
    log::encode(log::image_of(record), encoded);
    must(writer.add(encoded.span()));
  }
  must(writer.finish());
  const auto files = must(history::list_archive(disk));
  ASSERT_EQ(files.size(), 2u);
  EXPECT_EQ(files[0].records(), (history::Range{1, 435 * 128 + 1}));
}

TEST(ArchiveFile, IsCompleteOrAbsentAfterAnyPowerLoss) {
  for (uint64_t seed = 0; seed < 200; ++seed) {
    FaultyStorage disk(seed);
    disk.lose_power_at(1 + seed % 10);
    const bool is_told_durable = static_cast<bool>(write(disk, 100));
    disk.crash();
    const uint64_t count = must(count_records(disk));
    EXPECT_TRUE(count == 100 || (count == 0 && !is_told_durable)) << seed;
    must(write(disk, 100));
    EXPECT_EQ(must(disk.list()).size(), 1u);
  }
}

TEST(ArchiveFile, RefusesFlippedBytesAndACutEnd) {
  FaultyStorage disk(1);
  must(write(disk, 100));
  const std::string name = must(disk.list()).at(0);
  const history::ArchiveHeader header = must(history::read_archive_header(disk, name));
  must(history::check_archive_file(disk, header));
  std::vector<std::byte> bytes = disk.content(name);
  for (size_t at = 0; at < bytes.size(); at += 7) {
    bytes[at] ^= std::byte{4};
    disk.put(name, bytes);
    EXPECT_FALSE(count_records(disk)) << at;
    EXPECT_FALSE(history::check_archive_file(disk, header)) << at;
    bytes[at] ^= std::byte{4};
  }
  disk.put(name, std::span(bytes).first(journal::kBlockBytes));
  EXPECT_EQ(code_of(count_records(disk)), Code::damaged);
}

}  // namespace
}  // namespace casbook::past_archive_file_test
