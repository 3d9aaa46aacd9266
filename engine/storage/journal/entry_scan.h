// Finds what is still intact in segments that may be damaged anywhere. Unlike EntryReader, it
// follows no chain, and looks for an entry's header in every block.
#pragma once

#include <optional>
#include <vector>

#include "journal/entry_reader.h"

namespace casbook::journal {

struct FoundEntry {
  EntryHeader header{};
  std::vector<std::byte> body;
};

// Returns the log's entry of that index, if its header, its body and its segment's header are
// intact. Errors: those of the storage.
Result<std::optional<FoundEntry>> find_intact_entry(const Storage& storage, uint64_t index);

// Returns whether the oldest segment begins after that entry. It passes storage errors on.
Result<bool> is_entry_compacted(const Storage& storage, uint64_t index);

struct IntactLog {
  // The log ends at or before this index and this term. The index is UINT64_MAX if a segment has
  // lost its end, and the term then says nothing.
  uint64_t last_index = 0;
  uint64_t last_term = 0;
  bool may_have_later_term = false;  // an entry whose header is damaged may have begun one
  std::optional<BookShape> shape;    // of the newest segment whose header is intact
};

// Errors: those of the storage.
Result<IntactLog> survey_remains(const Storage& storage, uint64_t journal_id);

// Returns the lowest LSN above `lsn` at which an entry with an intact header begins, or 0.
Result<uint64_t> find_entry_after(const Storage& storage, uint64_t lsn);
// Returns the consecutive segments with intact headers from which a reader can reach that record,
// whichever others are damaged or missing. Errors: those of the storage.
Result<std::vector<Segment>> list_surviving_segments(const Storage& storage, uint64_t lsn);

// Returns the header of a segment, or nothing if it is not intact or the file has another size.
std::optional<SegmentHeader> read_intact_header(const File& segment);

}  // namespace casbook::journal
