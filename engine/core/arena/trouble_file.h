// The text in which a daemon says what is wrong: DIRECTORY/.casbook-troubles.BOOK. It lies beside
// the arena, so it is there before the first arena, outlasts each exchange, and fits any format.
//
//   0  8 bytes   XXH3 of the rest: a reader that meets a write reads again
//   8  the rest  text, filled up with zeros to kTroubleFileBytes
//
// The daemon holds a lock on the first byte. Without that lock the file says nothing.
#pragma once

#include <string>
#include <string_view>

#include "arena/os_file.h"

namespace casbook::arena {

constexpr size_t kTroubleFileBytes = 16 * 1024;

// Not thread-safe. It keeps its descriptor and its room: both may be what is short later.
class TroubleFile {
 public:
  TroubleFile(const std::string& directory, const std::string& book);
  ~TroubleFile();
  TroubleFile(const TroubleFile&) = delete;
  TroubleFile& operator=(const TroubleFile&) = delete;

  // Replaces the text; what does not fit is cut off. Makes the file if it is missing, and lets the
  // readers of the book read it. Does nothing while another daemon has it, or it cannot be made.
  void write(std::string_view text);

 private:
  bool has_name() const;

  const std::string directory_, book_, path_;
  OsFile file_;
};

// Returns the text of the living daemon of that book; else an empty one.
std::string read_trouble_file(const std::string& directory, const std::string& book);
// Removes the file if a dead daemon left it. Returns false if its daemon lives.
bool remove_stale_trouble_file(const std::string& directory, const std::string& book);

}  // namespace casbook::arena
