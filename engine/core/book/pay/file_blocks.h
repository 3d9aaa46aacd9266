// Blocks of the record of payment files. Each is a cell in the table of holds, is written once, and
// moves to disk like refunded sums. It never changes or expires.
//
// LINEARIZATION POINT of a block: the claim of its commit. Two writers of one key both write that
// key's home cell, so only one of them commits. A writer that dies leaves a prefix of its blocks,
// which needs no repair: the same write continues after them.
#pragma once

#include <string_view>
#include <vector>

#include "book/file_block.h"
#include "book/pay/holds.h"

namespace casbook::book {

// Returns the blocks from `first` on, and stops before the first one that does not exist.
// Errors: Reason::no_file_record if this book cannot keep such blocks; spill_unreadable().
Result<std::vector<FileBlock>> read_file_blocks(const commit::Store& store, const Tables& tables,
                                                FileBlockKey first, size_t count_max);

// Returns the blocks that a record of the kind file_record has written, in their order.
std::vector<std::pair<FileBlockKey, std::string>> file_blocks_in(const log::Record& record);

// Writes consecutive blocks, and skips any that already has these bytes. Returns a position that
// covers all of them. Further errors: payment_conflict if a block has other bytes; backpressure;
// book_full; bad_argument unless `bytes` are 1 to kFileBlocksInCallMax whole blocks that fit
// their series (file_blocks.cc).
Result<Position> write_file_blocks(log::LogWriter& writer, const Tables& tables, Holds& holds,
                                   FileBlockKey first, std::string_view bytes);

}  // namespace casbook::book
