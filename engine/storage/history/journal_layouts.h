// Finds the layouts of the records in a journal's segments. Once a cluster has been resized, its
// segments no longer state them, and only its orders to resize show where they change.
#pragma once

#include "history/selection.h"
#include "journal/entry_reader.h"
#include "journal/resize_order.h"

namespace casbook::history {

// A position of this book, and the layout that the book had there.
struct LayoutPoint {
  Position position;
  arena::FixedHeader layout;
};

struct JournalLayouts {
  struct Part {
    Range range;  // The last one has no end.
    arena::FixedHeader layout;
  };

  Range searched{1, 0};
  Result<void> failure{};     // of reading the records after those
  std::vector<Part> parts{};  // in order, without those whose layout is unknown
};

// Reads the entries that have the committed `records`. Precondition: there is a segment.
JournalLayouts find_journal_layouts(const journal::Storage& storage,
                                    std::span<const journal::Segment> segments, Range records,
                                    std::span<const LayoutPoint> layout_points);

// Returns a reader that passes over damage before that record.
journal::EntryReader read_entries_from(const journal::Storage& storage,
                                       std::span<const journal::Segment> segments, uint64_t lsn);

// Gives a plan with the order's limits the order's layout, in which the tables may grow in place.
// Returns false if the release that gave the order lays books out differently.
bool try_match_layout(const journal::ResizeOrder& order, arena::CreateRequest& request);

}  // namespace casbook::history
