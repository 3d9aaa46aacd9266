// The places and sizes of the tables of cells. All of this is part of the arena's format.
//
// A table that can grow in place is followed by addresses for its later cells, so no cell ever
// moves. The header describes these reserved extents. How often each table has doubled is a word
// of the book, which changes by a commit (log/GROWTH.md).
#pragma once

#include <algorithm>
#include <optional>

#include "arena/layout.h"

namespace casbook::arena {

enum class GrowingTable : uint32_t { accounts, ledgers, holds, leases };
constexpr GrowingTable kGrowingTables[] = {GrowingTable::accounts, GrowingTable::ledgers,
                                           GrowingTable::holds, GrowingTable::leases};
constexpr uint32_t kDoublingsMax = 10;
// The word of cell 0 in the table of holds that has the book's Doublings.
constexpr uint32_t kDoublingsWord = 11;

// Counts the doublings of each table, in one byte each.
struct Doublings {
  uint64_t word = 0;

  constexpr uint32_t of(GrowingTable table) const { return word >> shift(table) & 0xff; }
  constexpr Doublings with(GrowingTable table, uint64_t count) const {
    return {(word & ~(uint64_t{0xff} << shift(table))) | count << shift(table)};
  }
  // Returns the larger count for each table.
  constexpr Doublings unite(Doublings other) const {
    Doublings both;
    for (const GrowingTable table : kGrowingTables)
      both = both.with(table, std::max(of(table), other.of(table)));
    return both;
  }
  constexpr bool covers(Doublings other) const { return unite(other) == unite({}); }
  bool operator==(const Doublings&) const = default;

 private:
  static constexpr uint32_t shift(GrowingTable table) { return 8 * static_cast<uint32_t>(table); }
};

struct TableTraits {
  const char* name;  // as in the configuration
  uint64_t capacity_max;
  uint64_t reserved_capacity;  // takes about 16 GiB of addresses at most
};
constexpr TableTraits traits_of(GrowingTable table) {
  constexpr TableTraits kTraits[] = {{"accounts", kAccountsMax, 40'000'000},
                                     {"ledgers", kLedgersMax, kLedgersMax},
                                     {"holds", kHoldsMax, 50'000'000},
                                     {"leases", kLeasesMax, 5'000'000}};
  return kTraits[static_cast<uint32_t>(table)];
}

constexpr uint64_t holds_of(const Geometry& geometry) {
  return geometry.hold_thousands != 0 ? uint64_t{1000} * geometry.hold_thousands
                                      : geometry.payments / 40 + 64;
}
// Returns the capacity that a table has before it first doubles.
constexpr uint64_t first_capacity(const Geometry& geometry, GrowingTable table) {
  if (table == GrowingTable::holds) return holds_of(geometry);
  if (table == GrowingTable::leases) return geometry.leases;
  return table == GrowingTable::accounts ? geometry.accounts : geometry.ledgers;
}

// Returns how often a table can double in a file. A very large table can still do so twice.
constexpr uint32_t count_reserved_doublings(const Geometry& geometry, GrowingTable table) {
  if (!geometry.grows_in_place) return 0;
  const TableTraits traits = traits_of(table);
  const uint64_t first = first_capacity(geometry, table);
  const uint64_t last =
      std::min(std::max(traits.reserved_capacity, 4 * first), traits.capacity_max);
  uint32_t count = 0;
  while (count < kDoublingsMax && first <= last >> (count + 1)) ++count;
  return count;
}

// A table of cells that doubles together with a limit of the book.
struct GrowingCells {
  GrowingTable limit;
  uint32_t units;        // of one cell
  uint32_t fixed_cells;  // which do not double
};
constexpr std::optional<GrowingCells> growth_of(CellTable table) {
  switch (table) {
    case CellTable::ledgers:
      return GrowingCells{GrowingTable::ledgers, 2, 0};
    case CellTable::accounts:
      return GrowingCells{GrowingTable::accounts, 1, 0};
    case CellTable::directory:
    case CellTable::profiles:
      return GrowingCells{GrowingTable::accounts, 4, 0};
    case CellTable::leases:
      return GrowingCells{GrowingTable::leases, 8, 0};
    case CellTable::holds:
      return GrowingCells{GrowingTable::holds, 4, 1};
    case CellTable::settings:
      return GrowingCells{GrowingTable::ledgers, 8, 9};
    default:
      return std::nullopt;
  }
}

// Returns the number of cells for which a table that begins with `count` cells has addresses.
constexpr uint64_t count_reserved_cells(const Geometry& geometry, CellTable table, uint64_t count) {
  const auto cells = growth_of(table);
  if (!cells) return count;
  return cells->fixed_cells +
         ((count - cells->fixed_cells) << count_reserved_doublings(geometry, cells->limit));
}

// Returns the reserved extent of a table, by a header or a request for one. The table of holds
// begins with a cell of its own, and is four fifths full at its capacity. The table of settings has
// such a cell too, and is in proportion to the ledgers.
template <class Header>
constexpr CellTableExtent extent_of(const Header& header, CellTable table) {
  if (table < CellTable::holds) return header.cell_tables[static_cast<uint32_t>(table)];
  const Geometry& geometry = header.geometry;
  const CellTableExtent& leases = header.cell_tables[static_cast<uint32_t>(CellTable::leases)];
  const CellTableExtent holds{
      leases.first_unit + 8 * leases.count,
      count_reserved_cells(geometry, CellTable::holds, 1 + holds_of(geometry) * 5 / 4)};
  if (table == CellTable::holds) return holds;
  const CellTableExtent settings{
      holds.first_unit + 4 * holds.count,
      count_reserved_cells(geometry, CellTable::settings, 1 + 8 + 4 * geometry.ledgers)};
  if (table == CellTable::settings) return settings;
  const CellTableExtent slots{settings.first_unit + 8 * settings.count, kSlotCells};
  if (table == CellTable::slots) return slots;
  return {slots.first_unit + 8 * slots.count, kIncarnationCells};
}
template <class Header>
constexpr uint64_t bytes_of_all_cells(const Header& header) {
  const CellTableExtent last = extent_of(header, CellTable::incarnations);
  return (last.first_unit + last.count) * 64;
}

// Returns the part of a table's reserved extent that is in use after these doublings.
constexpr CellTableExtent extent_after(const FixedHeader& header, CellTable table,
                                       Doublings doublings) {
  const CellTableExtent reserved = extent_of(header, table);
  const auto cells = growth_of(table);
  if (!cells) return reserved;
  const uint32_t all = count_reserved_doublings(header.geometry, cells->limit);
  const uint32_t left = all - std::min(all, doublings.of(cells->limit));
  return {reserved.first_unit,
          cells->fixed_cells + ((reserved.count - cells->fixed_cells) >> left)};
}

}  // namespace casbook::arena
