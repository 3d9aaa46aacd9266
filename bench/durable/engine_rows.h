// casbook's own durable path beside its floors.
#pragma once

#include <string>

#include "durable/disk.h"
#include "durable/effort.h"
#include "served/served_book.h"
#include "table.h"

namespace casbook::bench {

// {what, floor, casbook, ratio}; the book is served and filled.
void add_one_caller_rows(const std::string& what, const Effort& effort, ServedBook& book,
                         SyncedFile& file, Table& table);
void add_group_rows(const Effort& effort, ServedBook& book, Table& table);
// Prints a host alone beside a group of one voter, measured in turn.
void print_one_voter(const Effort& effort, ServedBook& alone, ServedBook& voter);

}  // namespace casbook::bench
