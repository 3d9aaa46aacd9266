#include "files/formats/input_file.h"

#include <algorithm>
#include <chrono>
#include <cstring>
#include <thread>

#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

#include "base/error.h"
#include "base/quote.h"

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
  struct statx times {};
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
  input.encoding_ = encoding.empty() ? find_wide_encoding(input.raw_) : encoding;
  if (!input.encoding_.empty() && !input.converter_.emplace(input.encoding_, "UTF-8").is_known())
    return base::bad_argument(
        "--encoding: expected a name from iconv --list, such as "
        "windows-1250, got " +
        base::quoted(encoding));
  if (auto converted = input.convert(); !converted) return converted.error();
  while (input.text().starts_with(kByteOrderMark)) input.take(kByteOrderMark.size());
  return input;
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
  struct stat now {};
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
  if (!converter_) text_ += raw_;
  raw_.erase(0, converter_ ? converter_->append(raw_, text_) : raw_.size());
  if (raw_.empty() || (!is_at_end_ && raw_.size() < kCharacterBytesMax)) return {};
  return base::bad_argument("FILE: the text is truncated or is not valid " + encoding_ +
                            " at the bytes " + base::quoted(raw_.substr(0, 16)) +
                            ". This run paid nothing");
}

Result<void> InputFile::read_more() {
  if (auto read = read_piece(); !read) return read;
  return convert();
}

}  // namespace casbook::files
