#include "daemon/runtime/members_file.h"

#include <cerrno>
#include <cstdlib>
#include <sstream>

#include <fcntl.h>

#include "arena/arena.h"
#include "arena/beside_book.h"
#include "arena/members_path.h"
#include "transport/member_address.h"

namespace casbook::daemon {

namespace {

constexpr std::string_view kMembersHeading = "casbook-members 1\n";
constexpr off_t kMembersFileBytesMax = 16 * 1024;  // a line has at most 277 bytes

std::optional<MemberAddresses> parse_members_text(const std::string& text) {
  if (!text.starts_with(kMembersHeading) || !text.ends_with('\n')) return std::nullopt;
  MemberAddresses members;
  std::istringstream lines(text.substr(kMembersHeading.size()));
  for (std::string line; std::getline(lines, line);) {
    uint64_t id = 0;
    std::string address;
    std::istringstream(line) >> id >> address;
    if (!transport::parse_member_address("", address)) return std::nullopt;
    members[id] = address;
  }
  return members;
}

}  // namespace

Result<void> write_members_file(const std::string& directory, const std::string& book,
                                const MemberAddresses& members) {
  const auto book_path = arena::book_path(directory, book);
  if (!book_path) return book_path.error();
  std::string text(kMembersHeading);
  for (const auto& [id, address] : members)
    if (transport::parse_member_address("", address))
      text += std::to_string(id) + " " + address + "\n";
  const std::string path = arena::members_path(directory, book);
  std::string temporary = directory + "/.casbook-new-members.XXXXXX";
  const arena::OsFile file(mkostemp(temporary.data(), O_CLOEXEC));
  if (!file.is_open()) return arena::os_error(errno, "cannot create", path);
  errno = ENOSPC;  // a short write sets none
  if (write(file.fd(), text.data(), text.size()) == std::ssize(text)) {
    arena::share_like_book(temporary, *book_path);
    if (rename(temporary.c_str(), path.c_str()) == 0) return {};
  }
  Error error = arena::os_error(errno, "cannot write", path);
  unlink(temporary.c_str());
  return error;
}

std::optional<MemberAddresses> read_members_file(const std::string& directory,
                                                 const std::string& book) {
  const auto book_path = arena::book_path(directory, book);
  if (!book_path) return std::nullopt;
  const arena::OsFile file(open(arena::members_path(directory, book).c_str(),
                                O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY));
  struct stat status{};
  if (!file.is_open() || fstat(file.fd(), &status) != 0) return std::nullopt;
  if (!S_ISREG(status.st_mode) || status.st_size > kMembersFileBytesMax) return std::nullopt;
  if (status.st_uid != geteuid() &&
      !arena::may_write_book(status.st_uid, status.st_gid, *book_path))
    return std::nullopt;
  std::string text(static_cast<size_t>(status.st_size), '\0');
  if (read(file.fd(), text.data(), text.size()) != status.st_size) return std::nullopt;
  return parse_members_text(text);
}

}  // namespace casbook::daemon
