// Reads the input of `apply` from a file or a pipe.
#pragma once

#include <sys/stat.h>

#include <memory>
#include <optional>
#include <span>
#include <string>

#include <casbook/result.h>

#include "arena/os_file.h"
#include "files/formats/csv.h"
#include "files/formats/encoding.h"

struct z_stream_s;

namespace casbook::files {

// The bytes of a file or a pipe, unpacked if they are compressed by gzip.
//
// A gzip file may have several members. Every byte of it must belong to an intact member: zlib's
// gzread() ignores whatever follows the last one, which would drop rows without an error.
class ByteReader {
 public:
  explicit ByteReader(arena::OsFile file) : file_(std::move(file)) {}

  int fd() const { return file_.fd(); }
  // Fills `into` unless the input ends, and returns the number of bytes. Errors: io_error, whose
  // detail is the system's message; bad_argument if the gzip data is cut or damaged, or expands too
  // much.
  Result<size_t> read(std::span<char> into);

 private:
  struct StreamEnder {
    void operator()(z_stream_s* stream) const;
  };
  Result<void> start();
  Result<void> refill();
  Result<size_t> copy(std::span<char> into);
  Result<size_t> unpack(std::span<char> into);
  Result<void> check_expansion() const;

  arena::OsFile file_;
  std::unique_ptr<z_stream_s, StreamEnder> stream_;  // null unless the input is gzip
  std::string buffer_;
  size_t taken_ = 0;  // of buffer_
  uint64_t packed_bytes_ = 0, unpacked_bytes_ = 0;
  bool is_started_ = false, is_at_end_ = false, is_in_member_ = false;
};

// Reads a file or pipe in pieces. It unpacks gzip, and converts the text to UTF-8.
class InputFile {
 public:
  // Reads the first piece. "-" is standard input. Errors: io_error; bad_argument for the encoding.
  static Result<InputFile> open(const std::string& path, const std::string& encoding);

  // Returns the text that has not been consumed. It is valid until read_more().
  std::string_view text() const { return std::string_view(text_).substr(taken_); }
  void take(size_t bytes) { taken_ += bytes; }
  bool is_at_end() const { return is_at_end_; }
  const std::string& encoding() const { return encoding_; }
  // Errors: io_error; bad_argument: gzip or encoding are broken, or the file is being written.
  Result<void> read_more();

 private:
  explicit InputFile(arena::OsFile file) : bytes_(std::move(file)) {}
  Result<void> choose_encoding(const std::string& stated);
  Result<void> read_piece();
  Result<void> convert();
  Result<void> expect_unchanged() const;

  std::string path_, encoding_, raw_, text_;
  ByteReader bytes_;
  struct stat at_first_{};
  std::optional<Converter> converter_;
  size_t taken_ = 0;
  bool is_at_end_ = false;
};

}  // namespace casbook::files
