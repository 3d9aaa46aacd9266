// The steps by which a table doubles in place. GROWTH.md has the protocol and its crash windows.
//
// Any thread of any process may call these functions while others use the book.
#pragma once

#include "arena/available_memory.h"
#include "log/log_writer.h"

namespace casbook::log {

// Returns the sizes as of the last commit, even if that has yet to write its words.
arena::Doublings read_doublings(const commit::Store& store);

// Allocates and formats the cells for these sizes, unless the file has them. It blocks for about a
// second for each GiB. Errors: no_memory; damaged if the file has no addresses for them.
Result<void> allocate_tables(const commit::Store& store, arena::Doublings doublings,
                             arena::MemoryLimit limit = arena::MemoryLimit::max);
// Does so for a record that is about to be applied, if that record doubles a table.
Result<void> allocate_for_record(const commit::Store& store, const uint64_t* words);

// Lets sessions commit these sizes. Precondition: the file has their memory.
void approve_growth(const commit::Store& store, arena::Doublings doublings);
bool has_approved_growth(const commit::Store& store);
// Makes one attempt to commit the approved sizes.
void commit_growth(LogWriter& writer);

// Tells callers whether the daemon will enlarge a table.
void offer_growth(const commit::Store& store, arena::GrowingTable table, bool is_offered);
bool is_growth_offered(const commit::Store& store, arena::GrowingTable table);
// Returns whether a call has found no room in the table at its present size.
bool is_growth_urged(const commit::Store& store, arena::GrowingTable table);
void forget_urge(const commit::Store& store, arena::GrowingTable table);

// Returns the error of a call that has found no room in a table of `seen_doublings`. If the table
// can grow, this asks for that and returns backpressure. Otherwise it returns book_full with
// `advice`.
Error refuse_for_room(LogWriter& writer, arena::GrowingTable table, uint32_t seen_doublings,
                      const char* advice);

}  // namespace casbook::log
