#include "arena/arena.h"

#include <algorithm>
#include <cerrno>
#include <filesystem>

#include <fcntl.h>
#include <sys/mman.h>

#include "arena/boot_stamp.h"
#include "arena/header.h"
#include "arena/life_lock.h"
#include "arena/local_socket.h"
#include "arena/mapping_access.h"
#include "arena/members_path.h"
#include "arena/trouble_file.h"
#include "base/clock.h"
#include "base/error.h"
#include "base/file_rights.h"
#include "base/processor.h"
#include "base/quote.h"
#include "base/shell_word.h"

namespace casbook::arena {
namespace {

Error missing_file(const std::string& path) {
  return {.code = Code::book_missing, .detail = path, .reason = base::Reason::no_book_file};
}

bool is_name_character(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' ||
         c == '_' || c == '-';
}

bool is_book_name(const std::string& name) {
  return !name.empty() && name.size() <= kBookNameBytesMax && name.front() != '.' &&
         std::all_of(name.begin(), name.end(), is_name_character);
}

bool is_missing(int error_number) { return error_number == ENOENT || error_number == ENOTDIR; }

Error foreign(const std::string& path) {
  return Error{.code = Code::foreign_file, .detail = path + " is not a regular file"};
}

// The name is looked at before it is opened: opening a FIFO may hang, or wake its writer.
Result<void> look_at(const std::string& path) {
  struct stat status;
  if (lstat(path.c_str(), &status) != 0) {
    if (is_missing(errno)) return missing_file(path);
    return os_error(errno, "cannot stat", path);
  }
  if (!S_ISREG(status.st_mode)) return foreign(path);
  return {};
}

// Returns what lets this user open the book's file, to be appended to "Permission denied".
std::string advise_on_access(const std::string& path, Access access) {
  struct stat status;
  if (stat(path.c_str(), &status) != 0) return "";
  const bool is_reading = access == Access::read_only;
  const mode_t needed = is_reading ? S_IRGRP : S_IRGRP | S_IWGRP;
  if ((status.st_mode & needed) != needed)
    return std::string(". The file's Unix group may not ") + (is_reading ? "read" : "write") +
           " it: run as its owner, or give the book the mode 0660 and a group that this user is in";
  return ". Add this user to the Unix group " + base::name_group(status.st_gid) +
         ", which owns the file, and log in again";
}

Result<OsFile> open_book(const std::string& path, Access access) {
  if (Result<void> looked = look_at(path); !looked) return looked.error();
  const int mode = access == Access::read_only ? O_RDONLY : O_RDWR;
  OsFile file(open_descriptor(path.c_str(), mode | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY));
  if (file.is_open()) return file;
  if (errno == ENOENT) return missing_file(path);
  const int error_number = errno;
  Error error = os_error(error_number, "cannot open", path);
  if (error_number == EACCES) error.detail += advise_on_access(path, access);
  return error;
}

Result<FixedHeader> read_header(const OsFile& file, const std::string& path) {
  struct stat status;
  if (fstat(file.fd(), &status) != 0) return os_error(errno, "cannot stat", path);
  if (!S_ISREG(status.st_mode)) return foreign(path);  // exchanged since look_at()
  FixedHeader header{};
  const ssize_t bytes_read = pread(file.fd(), &header, sizeof header, 0);
  if (bytes_read < 0) return os_error(errno, "cannot read", path);
  Result<void> checked = check_header(header, static_cast<uint64_t>(bytes_read),
                                      static_cast<uint64_t>(status.st_size));
  if (!checked) return checked.error();
  return header;
}

// The command always names the directory, because the reader's shell may have another CASBOOK_DIR.
Error advise_on_conversion(Error error, const std::string& path, const std::string& name) {
  if (error.code != Code::format_older) return error;
  error.detail +=
      ". Restart the book's daemon with this release, which converts the book. If it has no "
      "daemon, run: casbook upgrade --dir " +
      base::shell_path(std::filesystem::path(path).parent_path().string()) +
      (name.starts_with('-') ? " -- " : " ") + name;
  return error;
}

}  // namespace

Result<std::string> book_path(const std::string& directory, const std::string& name) {
  if (!is_book_name(name))
    return Error{
        .code = Code::bad_argument,
        .detail = "book name " + base::quoted(name) +
                  ": expected 1 to 64 letters, digits, '.', '_' or '-', and no dot at the start"};
  return (std::filesystem::path(directory) / ("casbook." + name)).string();
}

Result<std::unique_ptr<Mapping>> attach(const std::string& directory, const std::string& name,
                                        Access access, Layouts layouts) {
  if (const char* why = base::why_processor_is_unfit()) return base::error_of(Code::io_error, why);
  base::arm_fault_from_environment();
  base::read_namespace_offsets();
  std::error_code ignored;  // without a working directory the path stays as it is
  Result<std::string> path =
      book_path(std::filesystem::absolute(directory, ignored).string(), name);
  if (!path) return path.error();
  Result<OsFile> file = open_book(*path, access);
  if (!file) return file.error();
  Result<FixedHeader> header = read_header(*file, *path);
  if (!header) return advise_on_conversion(header.error(), *path, name);
  const Result<uint64_t> stale = find_journal_of_stale(*file, *path);
  if (!stale) return stale.error();
  if (*stale != 0)
    return base::error_of(Code::book_missing,
                          *path +
                              " is from before the last reboot, and may be incomplete. Start "
                              "the daemon, which rebuilds it from the journal");
  if (layouts == Layouts::converted && !header->geometry.is_converted())
    return base::error_of(Code::book_missing,
                          *path +
                              " waits for the leader of its cluster to convert it. Start the "
                              "daemons of this release on all hosts. If they run, `casbook upgrade` "
                              "on the leader tells what it waits for");
  return MappingAccess::map(*file, *path, access, *header, false);
}

Result<bool> is_served(const std::string& directory, const std::string& name) {
  Result<std::string> path = book_path(directory, name);
  if (!path) return path.error();
  Result<OsFile> file = open_book(*path, Access::read_only);
  if (!file) return file.error();
  return is_byte_locked(*file, kDaemonLockOffset);
}

Result<void> shut_damaged(const std::string& directory, const std::string& name) {
  Result<std::string> path = book_path(directory, name);
  if (!path) return path.error();
  Result<OsFile> file = open_book(*path, Access::read_write);
  if (!file) return file.error();
  struct stat status;
  if (fstat(file->fd(), &status) != 0) return os_error(errno, "cannot stat", *path);
  if (static_cast<uint64_t>(status.st_size) < kPageBytes)
    return Error{.code = Code::truncated, .detail = *path};
  void* page = mmap(nullptr, kPageBytes, PROT_READ | PROT_WRITE, MAP_SHARED, file->fd(), 0);
  if (page == MAP_FAILED) return os_error(errno, "cannot map", *path);
  auto& gate =
      reinterpret_cast<ControlLines*>(static_cast<std::byte*>(page) + kControlOffset)->gate;
  // An epoch further, for no OPEN that is in the log raises it again. Bounded: it only grows.
  for (uint64_t seen = gate.load_acquire(); seen & 1; seen = gate.load_acquire())  // [gate]
    if (gate.cas_acq_rel(seen, ((seen >> 1) + 1) << 1)) break;                     // [gate]
  munmap(page, kPageBytes);
  return {};
}

Result<void> destroy(const std::string& directory, const std::string& name) {
  Result<std::string> path = book_path(directory, name);
  if (!path) return path.error();
  // What a killed daemon leaves beside the book.
  if (remove_stale_trouble_file(directory, name)) {
    std::error_code ignored;
    for (const std::string& socket :
         {*path + ".control", history_socket_path(*path), call_socket_path(*path)})
      if (std::filesystem::is_socket(socket, ignored)) unlink(socket.c_str());
    unlink(members_path(directory, name).c_str());
  }
  if (Result<void> looked = look_at(*path); !looked) return looked;
  if (unlink(path->c_str()) == 0) {
    for (const std::string& file :
         {id_filter_path(*path), new_id_filter_path(*path), holders_file_path(*path)})
      unlink(file.c_str());
    return {};
  }
  if (errno == ENOENT) return missing_file(*path);
  return os_error(errno, "cannot remove", *path);
}

}  // namespace casbook::arena
