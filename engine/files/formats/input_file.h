// Reads a file or pipe in pieces. It unpacks gzip, and converts UTF-16, UTF-32 or a named encoding
// to UTF-8.
#pragma once

#include <optional>

#include <sys/stat.h>

#include <casbook/result.h>

#include "files/formats/byte_reader.h"
#include "files/formats/encoding.h"

namespace casbook::files {

class InputFile {
 public:
  // Reads the first piece. "-" is standard input. Errors: io_error; bad_argument for the encoding.
  static Result<InputFile> open(const std::string& path, const std::string& encoding);

  // Returns the text that has not been consumed. It is valid until read_more().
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
