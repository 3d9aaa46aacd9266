// Reads the records of one archive file. The file is input: every byte is checked before it is
// used.
#pragma once

#include <map>
#include <memory>
#include <mutex>

#include "history/archive_format.h"

namespace casbook::history {

struct ArchiveSection;

// While it exists, the archive file that this thread has read last stays open. Otherwise a file is
// open only during a read, because a deleted file keeps its space for as long as it is open.
class KeptArchiveFile {
 public:
  KeptArchiveFile();
  ~KeptArchiveFile();
  KeptArchiveFile(const KeptArchiveFile&) = delete;
  KeptArchiveFile& operator=(const KeptArchiveFile&) = delete;

 private:
  friend class ArchiveReader;

  KeptArchiveFile* const outer_;
  std::shared_ptr<const journal::File> file_;
};

// Keeps the directories of frames that it has read, so that a wanted record costs one read. Any
// thread may call.
class ArchiveReader {
 public:
  // A reader either picks records through the page cache, or reads the whole file from the disk.
  enum class Purpose { lookups, verification };

  // `storage` must outlive the reader. Errors: damaged, any disk error.
  static Result<std::shared_ptr<ArchiveReader>> open(const journal::Storage& storage,
                                                     const std::string& name,
                                                     const ArchiveHeader& header, Purpose purpose);

  // Passes on wanted records for as long as the file has the next one.
  Result<void> read(Selection& wanted, const WordSink& sink);
  // Precondition: the reader was opened for this.
  Result<void> verify(FrameCheck check);

 private:
  class Window;
  using SectionPtr = std::shared_ptr<const ArchiveSection>;

  uint64_t first_lsn_of(SectionTable::Place place) const {
    return header_.first.lsn() + place.records_before;
  }
  Result<std::shared_ptr<const journal::File>> open_file();
  Result<void> read_table();
  Result<SectionPtr> find_section(uint64_t lsn, Window& window);
  Result<void> read_directory(ArchiveSection& section, Window& window) const;

  const journal::Storage* storage_ = nullptr;
  std::string name_;
  std::string path_;
  ArchiveHeader header_{};
  Purpose purpose_ = Purpose::lookups;
  SectionTable table_{};
  std::mutex mutex_;  // of what follows
  std::weak_ptr<const journal::File> file_;
  std::map<uint64_t, SectionPtr> sections_;  // by their last LSN
};

Error describe_archive_damage(const std::string& path, const std::string& what);

}  // namespace casbook::history
