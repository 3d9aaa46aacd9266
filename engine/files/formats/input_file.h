// The bytes of a file or a pipe, piece by piece: unpacked where it is gzip, and as UTF-8 where it
// is UTF-16, UTF-32 or of an encoding that was named.
#pragma once

#include <optional>

#include <sys/stat.h>

#include <casbook/result.h>

#include "files/formats/byte_reader.h"
#include "files/formats/encoding.h"

namespace casbook::files {

class InputFile {
 public:
  // "-" is standard input. Reads the first piece. Errors: io_error; bad_argument: the encoding.
  static Result<InputFile> open(const std::string& path, const std::string& encoding);

  // What was read and not taken yet; valid until read_more().
  std::string_view text() const { return std::string_view(text_).substr(taken_); }
  void take(size_t bytes) { taken_ += bytes; }
  bool is_at_end() const { return is_at_end_; }
  bool is_converted() const { return converter_.has_value(); }
  // Errors: io_error; bad_argument: gzip or encoding are broken, or the file is being written.
  Result<void> read_more();

 private:
  explicit InputFile(arena::OsFile file) : bytes_(std::move(file)) {}
  Result<void> read_piece();
  Result<void> convert();
  Result<void> expect_unchanged() const;

  std::string path_, encoding_, raw_, text_;
  ByteReader bytes_;
  struct stat at_first_ {};
  std::optional<Converter> converter_;
  size_t taken_ = 0;
  bool is_at_end_ = false;
};

}  // namespace casbook::files
