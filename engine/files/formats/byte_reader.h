// The bytes of a file or a pipe, unpacked if they are compressed by gzip.
//
// A gzip file may have several members. Every byte of it must belong to an intact member: zlib's
// gzread() ignores whatever follows the last one, which would drop rows without an error.
#pragma once

#include <memory>
#include <span>
#include <string>

#include "arena/os_file.h"

struct z_stream_s;

namespace casbook::files {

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

}  // namespace casbook::files
