#include "arena/trouble_file.h"

#include <cstring>

#include <fcntl.h>

#include "arena/life_lock.h"
#include "base/hash.h"

namespace casbook::arena {
namespace {

struct TroubleImage {
  uint64_t checksum;
  char text[kTroubleFileBytes - sizeof(uint64_t)];
};
static_assert(sizeof(TroubleImage) == kTroubleFileBytes);

std::string trouble_path(const std::string& directory, const std::string& book) {
  return directory + "/.casbook-troubles." + book;
}

OsFile open_read_only(const std::string& path) {
  return OsFile(
      open_descriptor(path.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY));
}

bool stat_book(const std::string& directory, const std::string& book, struct stat& status) {
  const auto path = book_path(directory, book);
  return path && lstat(path->c_str(), &status) == 0 && S_ISREG(status.st_mode);
}

}  // namespace

TroubleFile::TroubleFile(const std::string& directory, const std::string& book)
    : directory_(directory), book_(book), path_(trouble_path(directory, book)) {}

TroubleFile::~TroubleFile() {
  if (has_name()) unlink(path_.c_str());
}

bool TroubleFile::has_name() const {
  struct stat own, named;
  return file_.is_open() && fstat(file_.fd(), &own) == 0 && lstat(path_.c_str(), &named) == 0 &&
         identity_of(own) == identity_of(named);
}

void TroubleFile::write(std::string_view text) {
  if (!has_name()) {
    remove_stale_trouble_file(directory_, book_);
    file_ = OsFile(open_descriptor(path_.c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
    if (!file_.is_open() || !try_lock_byte(file_, 0)) return file_.close();
  }
  TroubleImage image{};
  text.copy(image.text, sizeof image.text);
  image.checksum = base::hash_bytes(image.text, sizeof image.text);
  (void)!pwrite(file_.fd(), &image, sizeof image, 0);
  struct stat book;
  if (stat_book(directory_, book_, book) && (fchown(file_.fd(), book.st_uid, book.st_gid) == 0 ||
                                             fchown(file_.fd(), geteuid(), book.st_gid) == 0))
    (void)fchmod(file_.fd(), 0600 | (book.st_mode & 0044));
}

std::string read_trouble_file(const std::string& directory, const std::string& book) {
  constexpr int kAttemptsMax = 100;
  const OsFile file = open_read_only(trouble_path(directory, book));
  struct stat own, of_book;
  if (!file.is_open() || !is_byte_locked(file, 0) || fstat(file.fd(), &own) != 0) return {};
  // Any user can create a file in /dev/shm, so ignore one whose owner is unrelated to the book.
  if (stat_book(directory, book, of_book) && own.st_uid != 0 && own.st_uid != of_book.st_uid &&
      own.st_gid != of_book.st_gid)
    return {};
  TroubleImage image;
  for (int attempt = 0; attempt < kAttemptsMax; ++attempt) {
    if (pread(file.fd(), &image, sizeof image, 0) != sizeof image) break;
    if (image.checksum == base::hash_bytes(image.text, sizeof image.text))
      return {image.text, strnlen(image.text, sizeof image.text)};
    usleep(1000);
  }
  return {};
}

bool remove_stale_trouble_file(const std::string& directory, const std::string& book) {
  const std::string path = trouble_path(directory, book);
  const OsFile file = open_read_only(path);
  if (is_byte_locked(file, 0)) return false;
  if (file.is_open()) unlink(path.c_str());
  return true;
}

}  // namespace casbook::arena
