// casbook's own durable path beside its floors.
#pragma once

#include <string>

#include "durable/effort.h"
#include "served/place.h"
#include "served/served_book.h"
#include "table.h"

namespace casbook::bench {

// The floors alone, where there is no daemon to compare with.
void add_floor_rows(const Place& place, const Effort& effort, Table& table);

// {what, floor, casbook, ratio}; the book is served and filled.
void add_group_rows(const Place& place, const Effort& effort, ServedBook& book, Table& table);
void add_follower_rows(const Effort& effort, ServedBook& book, Table& table);
// Prints a host alone beside a group of one voter, measured in turn.
void print_one_voter(const Effort& effort, ServedBook& alone, ServedBook& voter);

}  // namespace casbook::bench
