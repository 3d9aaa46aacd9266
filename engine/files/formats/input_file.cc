#include "files/formats/input_file.h"

#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <thread>

#include <zlib.h>

#include "base/error.h"
#include "base/quote.h"
#include "base/visible_text.h"
#include "files/formats/foreign_formats.h"

namespace casbook::files {
namespace {

constexpr unsigned kPieceBytes = 256 << 10;

Error cannot_read(const std::string& path, const char* why) {
  return base::error_of(Code::io_error, "FILE: cannot read " + path + ": " + why);
}

// The kernel refuses a read lease on a file that has a writer. Returns false if it cannot tell.
bool is_open_for_writing(int fd) {
  fcntl(fd, F_SETSIG, SIGURG);  // ignored, should a writer come during the lease
  if (fcntl(fd, F_SETLEASE, F_RDLCK) != 0) return errno == EAGAIN;
  fcntl(fd, F_SETLEASE, F_UNLCK);
  return false;
}

// Returns the time from the file's creation to its last write, or 0 if that is unknown.
std::chrono::nanoseconds time_of_writing(int fd) {
  struct statx times{};
  if (statx(fd, "", AT_EMPTY_PATH, STATX_BTIME | STATX_MTIME, &times) != 0 ||
      !(times.stx_mask & STATX_BTIME))
    return {};
  return std::chrono::seconds(
             std::clamp<int64_t>(times.stx_mtime.tv_sec - times.stx_btime.tv_sec, -2, 2)) +
         std::chrono::nanoseconds(int64_t{times.stx_mtime.tv_nsec} - times.stx_btime.tv_nsec);
}

// Waits briefly if the file was just modified, because its writer may not have finished.
void wait_for_writer(int fd, const timespec& written) {
  using std::chrono::nanoseconds;
  constexpr nanoseconds kLeast = std::chrono::milliseconds(30), kMost = 20 * kLeast;
  const nanoseconds quiet =
      is_open_for_writing(fd) ? kMost : std::clamp(2 * time_of_writing(fd), kLeast, kMost);
  const nanoseconds age = std::chrono::system_clock::now().time_since_epoch() -
                          std::chrono::seconds(written.tv_sec) - nanoseconds(written.tv_nsec);
  if (age < quiet) std::this_thread::sleep_for(std::min(quiet, quiet - age));
}

}  // namespace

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

Result<InputFile> InputFile::open(const std::string& path, const std::string& encoding) {
  InputFile input(
      arena::OsFile(path == "-" ? dup(STDIN_FILENO) : ::open(path.c_str(), O_RDONLY | O_CLOEXEC)));
  const bool is_open = input.bytes_.fd() >= 0 && fstat(input.bytes_.fd(), &input.at_first_) == 0;
  const int failure = errno;
  input.path_ = path == "-" ? "standard input" : path;
  if (!is_open) return cannot_read(input.path_, std::strerror(failure));
  if (S_ISDIR(input.at_first_.st_mode))
    return cannot_read(input.path_, "it is a directory, not a file");
  if (auto read = input.read_piece(); !read) return read.error();
  if (auto chosen = input.choose_encoding(encoding); !chosen) return chosen.error();
  if (auto converted = input.convert(); !converted) return converted.error();
  while (input.text().starts_with(kByteOrderMark)) input.take(kByteOrderMark.size());
  return input;
}

Result<void> InputFile::choose_encoding(const std::string& stated) {
  encoding_ = find_encoding(raw_, stated);
  if (!converter_.emplace(encoding_, "UTF-8").is_known())
    return base::bad_argument(
        "--encoding: expected a name from iconv --list, such as windows-1250, got " +
        base::quoted(encoding_));
  // A template's code page would garble a file that was saved again as UTF-8, and so its IDs.
  const std::string_view lines = std::string_view(raw_).substr(0, raw_.rfind('\n'));
  if (encoding_ != stated || !base::is_utf8(lines) || is_ascii(lines) ||
      Converter(stated, "UTF-8").convert(lines) == lines)
    return {};
  if (!lines.starts_with(kRejectsHeader))
    return base::bad_argument("--encoding: expected " + stated +
                              ", but the file is UTF-8. Pass --encoding UTF-8");
  converter_.emplace(encoding_ = "UTF-8", "UTF-8");
  return {};
}

Result<void> InputFile::read_piece() {
  const size_t before = raw_.size();
  raw_.resize(before + kPieceBytes);
  const auto bytes = bytes_.read(std::span(raw_).subspan(before));
  if (!bytes && bytes.error().code == Code::io_error)
    return cannot_read(path_, bytes.error().detail.c_str());
  if (!bytes) return bytes.error();
  raw_.resize(before + *bytes);
  is_at_end_ = *bytes < kPieceBytes;
  return expect_unchanged();
}

Result<void> InputFile::expect_unchanged() const {
  if (!S_ISREG(at_first_.st_mode)) return {};
  if (is_at_end_) wait_for_writer(bytes_.fd(), at_first_.st_mtim);
  struct stat now{};
  if (fstat(bytes_.fd(), &now) != 0) return cannot_read(path_, std::strerror(errno));
  if (now.st_size == at_first_.st_size && now.st_mtim.tv_sec == at_first_.st_mtim.tv_sec &&
      now.st_mtim.tv_nsec == at_first_.st_mtim.tv_nsec)
    return {};
  return base::bad_argument("FILE: " + path_ +
                            " changed while it was being read. This run paid nothing. Apply the "
                            "file once it is completely written");
}

Result<void> InputFile::convert() {
  constexpr size_t kCharacterBytesMax = 4;  // fewer may be the beginning of one
  text_.erase(0, std::exchange(taken_, 0));
  const size_t bytes = converter_->append(raw_, text_);
  const size_t left = raw_.size() - bytes;
  if (left == 0 || (!is_at_end_ && left < kCharacterBytesMax)) {
    raw_.erase(0, bytes);
    return {};
  }
  if (const std::string what = explain_foreign_file(raw_); !what.empty() && encoding_ == "UTF-8")
    return base::bad_argument("FILE: " + what);
  return base::bad_argument("FILE: the text is truncated or is not valid " + encoding_ +
                            " at the bytes " + base::quoted(raw_.substr(bytes, 16)) +
                            ". This run paid nothing. Name its encoding, such as with --encoding "
                            "windows-1252, or save it as UTF-8");
}

Result<void> InputFile::read_more() {
  if (auto read = read_piece(); !read) return read;
  return convert();
}

}  // namespace casbook::files
