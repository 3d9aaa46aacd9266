#include "arena/beside_book.h"

#include <string_view>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"

namespace casbook::arena {

namespace {

// DIRECTORY/casbook.BOOK becomes DIRECTORY/.casbook-PURPOSE.BOOK, which is the name of no book.
std::string name_beside(const std::string& book_path, const std::string& purpose) {
  constexpr std::string_view kBookPrefix = "casbook.";
  const size_t name = book_path.rfind('/') + 1;
  CASBOOK_ASSERT(book_path.compare(name, kBookPrefix.size(), kBookPrefix) == 0);
  return book_path.substr(0, name) + ".casbook-" + purpose + "." +
         book_path.substr(name + kBookPrefix.size());
}

// Beside the owner, it admits those who have the `rights` over the book.
void share_beside_book(const std::string& path, const std::string& book_path, mode_t rights) {
  struct stat book;
  struct stat file;
  if (lstat(book_path.c_str(), &book) != 0 || lstat(path.c_str(), &file) != 0) return;
  if (file.st_gid != book.st_gid && lchown(path.c_str(), file.st_uid, book.st_gid) != 0) return;
  // Connecting to a socket needs the permission to write.
  const mode_t granted = S_ISSOCK(file.st_mode) ? 0666 : 0444;
  mode_t mode = S_IRUSR | S_IWUSR;
  for (const mode_t users : {S_IRWXG, S_IRWXO})
    if ((book.st_mode & rights & users) != 0) mode |= granted & users;
  if ((file.st_mode & ACCESSPERMS) != mode)
    (void)fchmodat(AT_FDCWD, path.c_str(), mode, AT_SYMLINK_NOFOLLOW);
  if (file.st_uid != book.st_uid) (void)!lchown(path.c_str(), book.st_uid, book.st_gid);
}

}  // namespace

std::string history_socket_path(const std::string& book_path) {
  return name_beside(book_path, "history");
}

std::string call_socket_path(const std::string& book_path) {
  return name_beside(book_path, "calls");
}

std::string holders_file_path(const std::string& book_path) {
  return name_beside(book_path, "holders");
}

std::string id_filter_path(const std::string& book_path) { return name_beside(book_path, "ids"); }

std::string new_id_filter_path(const std::string& book_path) {
  return name_beside(book_path, "new-ids");
}

bool may_write_book(uid_t user, gid_t group, const std::string& book_path) {
  struct stat book;
  if (user == 0) return true;
  if (stat(book_path.c_str(), &book) != 0) return false;
  return user == book.st_uid || (book.st_mode & S_IWOTH) ||
         (group == book.st_gid && (book.st_mode & S_IWGRP));
}

void share_like_book(const std::string& path, const std::string& book_path) {
  share_beside_book(path, book_path, S_IRGRP | S_IROTH);
}

void share_with_writers(const std::string& socket_path, const std::string& book_path) {
  share_beside_book(socket_path, book_path, S_IWGRP | S_IWOTH);
}

std::unique_lock<std::mutex> SharedMapping::try_lock() const {
  constexpr int kAttemptsMax = 100;
  std::unique_lock lock(mutex_, std::try_to_lock);
  for (int attempt = 1; !lock && attempt < kAttemptsMax; ++attempt) (void)lock.try_lock();
  return lock;
}

std::shared_ptr<const void> SharedMapping::try_get() const {
  const auto lock = try_lock();
  return lock ? mapping_ : nullptr;
}

void SharedMapping::offer(std::shared_ptr<const void> mapping) {
  if (const auto lock = try_lock()) mapping_.swap(mapping);
}

}  // namespace casbook::arena
