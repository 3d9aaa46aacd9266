// The file in which a daemon reports its troubles: DIRECTORY/.casbook-troubles.BOOK. It is separate
// from the arena, so it works before an arena exists, across replacements, and with any format.
//
//   0  8 bytes   XXH3 of the rest, by which a reader detects a concurrent write and retries
//   8  the rest  text, padded with zeros to kTroubleFileBytes
//
// The daemon holds a lock on the first byte. Readers ignore a file without that lock.
#pragma once

#include <string>
#include <string_view>

#include "arena/os_file.h"

namespace casbook::arena {

constexpr size_t kTroubleFileBytes = 16 * 1024;

// Not thread-safe. Keeps its descriptor and its space, so that it can report a shortage of either.
class TroubleFile {
 public:
  TroubleFile(const std::string& directory, const std::string& book);
  ~TroubleFile();
  TroubleFile(const TroubleFile&) = delete;
  TroubleFile& operator=(const TroubleFile&) = delete;

  // Replaces the text, truncating it to fit. Creates the file if needed, readable by the book's
  // readers. Does nothing if another daemon owns the file or it cannot be created.
  void write(std::string_view text);

 private:
  bool has_name() const;

  const std::string directory_, book_, path_;
  OsFile file_;
};

// Returns the text of the book's running daemon, or an empty string if there is none.
std::string read_trouble_file(const std::string& directory, const std::string& book);
// Removes the file if a dead daemon left it. Returns false if its daemon lives.
bool remove_stale_trouble_file(const std::string& directory, const std::string& book);

}  // namespace casbook::arena
