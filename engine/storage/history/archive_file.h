// One file of an archive: a run of committed records of one layout, compressed. It says nothing of
// the host that wrote it, so the hosts of a cluster can exchange them. FORMAT.md has the bytes.
#pragma once

#include <functional>
#include <optional>

#include <casbook/types.h>

#include "history/calendar.h"
#include "history/selection.h"
#include "journal/record_body.h"
#include "journal/shape.h"
#include "journal/storage.h"

namespace casbook::history {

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
  // as in files of format 1.
  uint64_t incarnation, incarnation_checksum;

  std::string name() const { return ArchiveBounds{first, last}.name(); }
  Range records() const { return {first.lsn(), last.lsn()}; }
};
static_assert(offsetof(ArchiveHeader, first) == 16 && offsetof(ArchiveHeader, dates) == 48);
static_assert(offsetof(ArchiveHeader, layout) == 88 && sizeof(ArchiveHeader) == 592);
static_assert(std::has_unique_object_representations_v<ArchiveHeader>);

// Follows the header, and lets a reader find a section without reading the earlier ones. It is all
// zeros in files of format 1.
struct SectionTable {
  static constexpr uint64_t kSectionsMax = 436;
  struct Place {
    uint32_t records_before;
    uint32_t block;
  };

  uint64_t count;
  Place places[kSectionsMax];
  uint64_t checksum;
};
static_assert(sizeof(ArchiveHeader) + sizeof(SectionTable) == journal::kBlockBytes);
static_assert(std::has_unique_object_representations_v<SectionTable>);

// The writer ends a file when its records have this size before packing.
constexpr uint64_t kArchiveRecordBytesMax = 256 << 20;

// Errors, naming the file: damaged, format_newer, any disk error.
Result<ArchiveHeader> read_archive_header(const journal::Storage& storage, const std::string& name);
// Returns the checked headers, oldest first.
Result<std::vector<ArchiveHeader>> list_archive(const journal::Storage& storage);
// Passes on the records of `range` that the file has, each checked. Errors: damaged.
Result<void> read_archive_file(const journal::Storage& storage, const ArchiveHeader& header,
                               Range range, const WordSink& sink);
// Passes on wanted records for as long as the file has the next one.
Result<void> read_archive_file(const journal::Storage& storage, const ArchiveHeader& header,
                               Selection& wanted, const WordSink& sink);
// Reads the whole file from the disk and compares its checksums, without decoding its records.
Result<void> check_archive_file(const journal::Storage& storage, const ArchiveHeader& header);
// These also decode each record.
Result<void> verify_archive_file(const journal::Storage& storage, const ArchiveHeader& header);
Result<void> verify_archive_file(const journal::Storage& storage, const std::string& name);

struct ArchiveFrame;
class FrameMaker;

// Writes a run of records to as many files as it takes.
//
// A file is written under a temporary name, synced, read back and renamed, and the directory is
// synced. A crash leaves it whole, or a temporary file that the next writer removes. Writers that
// share a storage at the same time need different temporary names.
class ArchiveWriter {
 public:
  // Returns the incarnation of a position, or 0.
  using IncarnationOf = std::function<uint64_t(Position)>;

  ArchiveWriter(journal::Storage& storage, const arena::FixedHeader& layout,
                IncarnationOf incarnation_of = {}, std::string temporary_name = "records.new");
  // Removes a file that is not finished.
  ~ArchiveWriter();

  // Precondition of both: the records follow the last one, and all are added in the same way.
  Result<void> add(std::span<const uint64_t> record);
  // Takes records that were committed a moment ago. If they come in a rush, they stay uncompressed.
  Result<void> add_new(const ArchiveFrame& frame) { return add_frame(frame, true); }
  // Makes all that was added durable.
  Result<void> finish();

 private:
  class Section;

  Result<void> begin_file(Position first);
  Result<void> add_ended_frames();
  Result<void> add_frame(const ArchiveFrame& frame, bool is_new);
  Result<void> write_section();
  Result<void> finish_file();

  journal::Storage& storage_;
  const arena::FixedHeader layout_;
  const IncarnationOf incarnation_of_;
  const std::string temporary_name_;
  const std::unique_ptr<FrameMaker> frames_;
  const std::unique_ptr<Section> section_;
  std::unique_ptr<journal::File> file_;
  ArchiveHeader header_{};
  SectionTable table_{};
  bool has_only_copied_items_ = true;
};

}  // namespace casbook::history
