// Writes the files of a backup or a restore, and computes their checksums on the way. A file gets
// its name only when it is whole, synced and checked. The caller syncs the directory.
#pragma once

#include "backup/manifest.h"
#include "base/hash.h"
#include "book/spill/run_reader.h"
#include "history/archive_file.h"
#include "journal/directory_storage.h"

namespace casbook::backup {

// A file has this prefix until it gets its name.
constexpr const char* kUnfinishedPrefix = "unfinished.";

// Precondition: `bytes` are whole blocks.
Result<ListedFile> write_file(journal::Storage& to, const std::string& name,
                              std::string_view bytes);
// Returns the text with blanks and a line break that fill its last block.
std::string pad_text(std::string text);
// Gives the file that content, unless it has it, and syncs the directory.
Result<void> update_text_file(journal::Storage& to, const std::string& name, std::string text);
Result<std::string> read_text_file(const journal::Storage& from, const std::string& name);
// These copy byte for byte, and fail with `damaged` unless the copy's own checksums match.
Result<ListedFile> copy_archive_file(const journal::Storage& from,
                                     const history::ArchiveHeader& header, journal::Storage& to);
Result<ListedFile> copy_run(const book::RunReader& run, journal::Storage& to);
// This one also marks the copy as part of a backup with a manifest, and describes it in `info`.
Result<ListedFile> copy_checkpoint(const journal::File& from, Position position,
                                   journal::Storage& to, journal::CheckpointInfo& info);

// Reads a file, and returns its size and checksum.
Result<ListedFile> measure_file(const journal::Storage& storage, const std::string& path);
// These compare a file with its entry in a manifest. Errors: damaged, also for a missing file.
Result<void> check_size(const journal::Storage& backup, const std::string& path,
                        const ListedFile& listed);
Result<void> check_sizes(const journal::Storage& backup, const FileList& files);
Result<void> check_content(const journal::Storage& backup, const std::string& path,
                           const ListedFile& listed);

// Removes those files of a directory and of its folders `archive` and `ids` that a backup or a
// restore may have written, unless they are in `kept`. `must_keep` is asked about each finished
// one.
Result<void> remove_unlisted(journal::DirectoryStorage& directory, const FileList& kept,
                             const std::function<bool(const std::string&)>& must_keep = {});

}  // namespace casbook::backup
