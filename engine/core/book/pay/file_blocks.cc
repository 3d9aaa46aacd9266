#include "book/pay/file_blocks.h"

#include <algorithm>
#include <cstring>
#include <map>

#include "base/clock.h"
#include "base/error.h"
#include "book/accounts/accounts.h"
#include "book/file_block.h"
#include "book/pay/hold_reading.h"
#include "book/spill/spill_state.h"
#include "log/durable.h"
#include "log/log_reader.h"

namespace casbook::book {
namespace {

// These checks keep malformed blocks out of the record of files, where they would stay for ever.
//
// They read only blocks that exist, and those never change. So their result still holds at the
// commit. The blocks of a blob are not judged, because nothing reads them without a valid link.

Error refuse_blocks(const std::string& expected) {
  return base::bad_argument("blocks: expected " + expected);
}

Result<void> check_withdrawals(std::string_view bytes) {
  for (; !bytes.empty(); bytes.remove_prefix(kFileBlockBytes)) {
    const Withdrawal by = decode_withdrawals(bytes.substr(0, kFileBlockBytes)).by;
    if (by.version > UINT32_MAX || (by.version == 0) != (by.tag == 0))
      return refuse_blocks("withdrawals in this series");
  }
  return {};
}

Result<void> check_link(const commit::Store& store, const Tables& tables, std::string_view bytes) {
  const auto link = decode_link(bytes);
  if (!link || link->format != kLinkFormat || encode_link(*link) != bytes)
    return refuse_blocks("one link, or the blocks of a blob in its own series");
  const auto blocks =
      read_file_blocks(store, tables, {link->blob_series}, count_blocks(link->blob_bytes));
  if (!blocks) return blocks.error();
  if (join_blob(*blocks, link->blob_series, link->blob_bytes)) return {};
  return refuse_blocks("a link to a blob that the book has");
}

// Errors: as read_file_blocks(); bad_argument; backpressure if the blocks would leave a gap.
// Precondition: `bytes` are whole blocks.
Result<void> check_file_blocks(const commit::Store& store, const Tables& tables, FileBlockKey first,
                               std::string_view bytes) {
  CASBOOK_ASSERT(!bytes.empty() && bytes.size() % kFileBlockBytes == 0);
  if (first.series == kUnrecordedSeries)
    return bytes == std::string(kFileBlockBytes, '\0') ? Result<void>()
                                                       : refuse_blocks("one block of zeros");
  if (first.index != 0) {
    const auto previous = read_file_blocks(store, tables, {first.series, first.index - 1}, 1);
    if (!previous) return previous.error();
    // In a pipeline, the request with that block may have been refused, and be sent again.
    if (previous->empty())
      return base::error_of(Code::backpressure, "the series lacks the block before this one");
  }
  if (is_withdrawal_series(first.series)) return check_withdrawals(bytes);
  if (first.series >= kFirstHashedSeries) {
    if (first.index == 0 && bytes.starts_with(kBlobMagic)) return {};
    const auto head = read_file_blocks(store, tables, {first.series}, first.index == 0 ? 0 : 1);
    if (!head) return head.error();
    if (!head->empty() && head->front().bytes.starts_with(kBlobMagic)) return {};
  } else if (first.series != kCatalogSeries && first.series != kOlderFilesSeries) {
    return base::bad_argument("series: expected one that the record of files has");
  }
  return check_link(store, tables, bytes);
}

constexpr size_t kFewFileBlocks = 16;
constexpr uint32_t kFileDataWords[] = {1, 2, 3, 4, 5, 6, 7, 8, 11, 12, 13};
static_assert(std::size(kFileDataWords) * sizeof(uint64_t) == kFileBlockBytes && kHoldKey == 9);

// Without a journal the blocks could never leave the table, and would crowd out holds.
Result<void> expect_file_records(const commit::Store& store) {
  if (log::is_journaled(store)) return {};
  return base::error_for(base::Reason::no_file_record, "a book without a journal");
}

std::string bytes_of_block(const HoldCell& cell) {
  std::string bytes;
  for (const uint32_t word : kFileDataWords)
    bytes.append(reinterpret_cast<const char*>(&cell.image.value[word]), sizeof(uint64_t));
  return bytes;
}

Result<void> add_block(Holds& holds, commit::WriteSet& set, FileBlockKey at,
                       std::string_view bytes) {
  CASBOOK_ASSERT(bytes.size() == kFileBlockBytes);
  const HoldKey key{{at.series, at.index}, kFileBlockState};
  HoldCell home;
  auto cell = holds.table().recall(key, home);
  if (!cell) return cell.error();
  if (cell->index != 0 && bytes_of_block(*cell) == bytes) return {};
  if (cell->index != 0)
    return base::error_of(Code::payment_conflict, "another run has changed the record of files");
  cell = holds.take_cell(set, key, home);
  if (!cell) return cell.error();
  holds.put(set, *cell, kHoldInfo, kFileBlockState);
  holds.put(set, *cell, kHoldKey, at.series);
  holds.put(set, *cell, kHoldKey + 1, at.index);
  for (const uint32_t word : kFileDataWords) {
    uint64_t value = 0;
    std::memcpy(&value, bytes.data(), sizeof value);
    bytes.remove_prefix(sizeof value);
    holds.put(set, *cell, word, value);
  }
  return {};
}

// A large file must leave room for holds and refunds.
bool is_crowded_by_blocks(const commit::Store& store, const Tables& tables) {
  constexpr uint32_t kSampledCells = 256;
  const HoldFill fill = estimate_hold_fill(store, tables, kSampledCells);
  return fill.used + fill.spillable > tables.hold_cells();
}

}  // namespace

Result<std::vector<FileBlock>> read_file_blocks(const commit::Store& store, const Tables& tables,
                                                FileBlockKey first, size_t count_max) {
  if (auto possible = expect_file_records(store); !possible) return possible.error();
  const HoldTable table(store, tables);
  std::vector<FileBlock> blocks;
  while (blocks.size() < count_max) {
    const auto cell = table.recall({{first.series, first.index + blocks.size()}, kFileBlockState});
    if (!cell) return cell.error();
    if (cell->index == 0) break;
    blocks.push_back({{cell->last_change()}, bytes_of_block(*cell)});
  }
  return blocks;
}

std::vector<std::pair<FileBlockKey, std::string>> file_blocks_in(const log::Record& record) {
  CASBOOK_ASSERT(record.kind == commit::Kind::file_record);
  std::map<Unit, HoldCell> cells;
  for (const log::Change& change : std::span(record.changes, record.change_count))
    if (change.writes() && change.word() < kHoldWords)
      cells[change.unit()].image.value[change.word()] = change.new_value;
  std::vector<std::pair<FileBlockKey, std::string>> blocks;
  for (const auto& [unit, cell] : cells)
    if (const uint64_t* const words = cell.image.value; words[kHoldInfo] == kFileBlockState)
      blocks.push_back({{words[kHoldKey], words[kHoldKey + 1]}, bytes_of_block(cell)});
  std::ranges::sort(blocks, {}, [](const auto& block) { return block.first.index; });
  return blocks;
}

Result<Position> write_file_blocks(log::LogWriter& writer, const Tables& tables, Holds& holds,
                                   FileBlockKey first, std::string_view bytes) {
  const commit::Store& store = writer.store();
  const size_t count = bytes.size() / kFileBlockBytes;
  if (count == 0 || count > kFileBlocksInCallMax || bytes.size() % kFileBlockBytes != 0)
    return base::bad_argument("blocks: expected 1 to 512 blocks of 88 bytes");
  if (auto possible = expect_file_records(store); !possible) return possible.error();
  if (auto sound = check_file_blocks(store, tables, first, bytes); !sound) return sound.error();
  if (count > kFewFileBlocks && is_crowded_by_blocks(store, tables) && urge_spill(writer, tables))
    return awaiting_spill();
  commit::WriteSet set;
  // Progress: a conflict means that another commit has changed one of the cells.
  for (size_t done = 0; done < count;) {
    const size_t end = std::min(count, done + kFileBlocksInCommit);
    set.clear();
    set.describe(commit::Kind::file_record, base::wall_clock_ms());
    for (size_t i = done; i < end; ++i)
      if (auto added = add_block(holds, set, {first.series, first.index + i},
                                 bytes.substr(i * kFileBlockBytes, kFileBlockBytes));
          !added)
        return added.error();
    const commit::Outcome outcome =
        set.entries().empty() ? commit::Outcome::committed : writer.commit(set).outcome;
    if (outcome == commit::Outcome::conflict) continue;
    if (outcome != commit::Outcome::committed) return failure_of(store, outcome);
    done = end;
  }
  return log::last_position(store);
}

}  // namespace casbook::book
