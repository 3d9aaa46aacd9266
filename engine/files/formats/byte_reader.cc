#include "files/formats/byte_reader.h"

#include <cerrno>
#include <cstring>

#include <zlib.h>

#include "base/error.h"

namespace casbook::files {

void ByteReader::StreamEnder::operator()(z_stream_s* stream) const {
  inflateEnd(stream);
  delete stream;
}

// Reads the next part of the input if the buffer is used up.
Result<void> ByteReader::refill() {
  constexpr size_t kBufferBytes = 64 << 10;
  if (taken_ < buffer_.size() || is_at_end_) return {};
  buffer_.resize(kBufferBytes);
  taken_ = 0;
  size_t filled = 0;
  while (filled < kBufferBytes && !is_at_end_) {
    const ssize_t count = ::read(fd(), buffer_.data() + filled, kBufferBytes - filled);
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return base::error_of(Code::io_error, std::strerror(errno));
    filled += static_cast<size_t>(count);
    is_at_end_ = count == 0;
  }
  buffer_.resize(filled);
  return {};
}

Result<void> ByteReader::start() {
  constexpr std::string_view kGzipMagic = "\x1f\x8b";
  constexpr int kGzipOnly = 16;  // added to the window's bits
  is_started_ = true;
  if (auto filled = refill(); !filled) return filled;
  if (!buffer_.starts_with(kGzipMagic)) return {};
  stream_.reset(new z_stream{});
  if (inflateInit2(stream_.get(), MAX_WBITS + kGzipOnly) == Z_OK) return {};
  return base::error_of(Code::io_error, std::strerror(ENOMEM));
}

Result<size_t> ByteReader::copy(std::span<char> into) {
  const size_t count = buffer_.copy(into.data(), into.size(), taken_);
  taken_ += count;
  return count;
}

Result<size_t> ByteReader::unpack(std::span<char> into) {
  if (!is_in_member_) inflateReset(stream_.get());
  stream_->next_in = reinterpret_cast<Bytef*>(buffer_.data() + taken_);
  stream_->avail_in = static_cast<uInt>(buffer_.size() - taken_);
  stream_->next_out = reinterpret_cast<Bytef*>(into.data());
  stream_->avail_out = static_cast<uInt>(into.size());
  const int status = inflate(stream_.get(), Z_NO_FLUSH);
  if (status != Z_OK && status != Z_STREAM_END)
    return base::bad_argument(
        "FILE: the gzip data is truncated or damaged, or other data follows it. This run paid "
        "nothing");
  is_in_member_ = status == Z_OK;
  packed_bytes_ += buffer_.size() - stream_->avail_in - taken_;
  taken_ = buffer_.size() - stream_->avail_in;
  const size_t count = into.size() - stream_->avail_out;
  unpacked_bytes_ += count;
  if (auto modest = check_expansion(); !modest) return modest.error();
  return count;
}

// Payments differ from each other, so they compress far less than the 1,000 to 1 that gzip allows.
Result<void> ByteReader::check_expansion() const {
  constexpr uint64_t kUncheckedBytes = 16 << 20;
  constexpr uint64_t kExpansionMax = 200;
  if (unpacked_bytes_ <= kUncheckedBytes + kExpansionMax * packed_bytes_) return {};
  return base::bad_argument(
      "FILE: expected gzip data that expands to at most 16 MiB plus 200 times its size. This run "
      "paid nothing. If the file really holds payments, unpack it first");
}

Result<size_t> ByteReader::read(std::span<char> into) {
  if (!is_started_)
    if (auto started = start(); !started) return started.error();
  size_t filled = 0;
  // Progress: each round consumes input or produces output. inflate() fails if it can do neither.
  while (filled < into.size()) {
    if (auto refilled = refill(); !refilled) return refilled.error();
    if (taken_ == buffer_.size() && !is_in_member_) break;
    auto count = stream_ ? unpack(into.subspan(filled)) : copy(into.subspan(filled));
    if (!count) return count;
    filled += *count;
  }
  return filled;
}

}  // namespace casbook::files
