// One file of an archive: a run of committed records of one layout, compressed. It says nothing of
// the host that wrote it, so the hosts of a group can exchange them. FORMAT.md has the bytes.
#pragma once

#include <functional>
#include <optional>

#include <casbook/types.h>

#include "history/dates.h"
#include "history/selection.h"
#include "journal/record_body.h"
#include "journal/shape.h"
#include "journal/storage.h"

namespace casbook::past {

// The first and the last record of a file.
struct ArchiveBounds {
  Position first, last;

  // Returns "records-FIRST-LAST", both positions in 20 digits.
  std::string name() const;
};
// Returns nothing for a name that no file of an archive has.
std::optional<ArchiveBounds> parse_archive_name(const std::string& name);

struct ArchiveHeader {
  uint64_t magic;
  uint32_t format, header_bytes;
  Position first, last;
  uint64_t file_bytes, record_bytes;
  Dates dates;
  arena::FixedHeader layout;  // of the arena whose cells the records name
  uint64_t checksum;
  // The incarnation of the last record, and a checksum of that id. Both are 0 if it is not known,
  // as in the files of release 0.2, which ignores these bytes.
  uint64_t incarnation, incarnation_checksum;

  std::string name() const { return ArchiveBounds{first, last}.name(); }
  Range records() const { return {first.lsn(), last.lsn()}; }
};
static_assert(offsetof(ArchiveHeader, first) == 16 && offsetof(ArchiveHeader, dates) == 48);
static_assert(offsetof(ArchiveHeader, layout) == 88 && sizeof(ArchiveHeader) == 592);
static_assert(std::has_unique_object_representations_v<ArchiveHeader>);

// Follows the header, and lets a reader find a frame without reading the earlier ones. It is all
// zeros in the files of release 0.2.
struct FrameTable {
  static constexpr uint64_t kFramesMax = 436;
  struct Place {
    uint32_t records_before;
    uint32_t block;
  };

  uint64_t count;
  Place places[kFramesMax];
  uint64_t checksum;
};
static_assert(sizeof(ArchiveHeader) + sizeof(FrameTable) == journal::kBlockBytes);
static_assert(std::has_unique_object_representations_v<FrameTable>);

// Returns the checked headers, oldest first. Errors, naming the file: damaged, format_newer.
Result<std::vector<ArchiveHeader>> list_archive(const journal::Storage& storage);
// Passes on the records of `range` that the file has, each checked. Errors: damaged.
Result<void> read_archive_file(const journal::Storage& storage, const ArchiveHeader& header,
                               Range range, const WordSink& sink);
// Passes on wanted records for as long as the file has the next one.
Result<void> read_archive_file(const journal::Storage& storage, const ArchiveHeader& header,
                               Selection& wanted, const WordSink& sink);
Result<void> verify_archive_file(const journal::Storage& storage, const ArchiveHeader& header);
Result<void> verify_archive_file(const journal::Storage& storage, const std::string& name);

// Writes a run of records to as many files as it takes. One at a time in a storage.
//
// A file is written as `records.new`, synced, read back, renamed, and the directory synced. A crash
// leaves it whole, or a `records.new` that the next writer removes.
class ArchiveWriter {
 public:
  // Returns the incarnation of a position, or 0.
  using IncarnationOf = std::function<uint64_t(Position)>;

  ArchiveWriter(journal::Storage& storage, const arena::FixedHeader& layout,
                IncarnationOf incarnation_of = {})
      : storage_(storage), layout_(layout), incarnation_of_(std::move(incarnation_of)) {}
  // Removes a file that is not finished.
  ~ArchiveWriter();

  // Precondition: the record follows the last one.
  Result<void> add(std::span<const uint64_t> record);
  // Makes all that was added durable.
  Result<void> finish();

 private:
  Result<void> begin_file(Position first);
  bool add_to_frame(std::span<const uint64_t> record);
  Result<void> write_frame();

  journal::Storage& storage_;
  const arena::FixedHeader layout_;
  const commit::PaidCells paid_ = commit::paid_cells_of(layout_);
  const IncarnationOf incarnation_of_;
  std::unique_ptr<journal::File> file_;
  ArchiveHeader header_{};
  FrameTable frames_{};
  std::vector<uint64_t> room_;                  // for the body of a frame
  std::optional<journal::BodyWriter> pending_;  // in `room_`
};

}  // namespace casbook::past
