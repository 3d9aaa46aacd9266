#include "transport/key_file.h"

#include <cerrno>
#include <cstring>
#include <string_view>

#include <fcntl.h>
#include <sodium.h>
#include <sys/file.h>

#include "arena/os_file.h"
#include "journal/secret_file.h"
#include "journal/synced_file.h"

namespace casbook::transport {

using arena::OsFile;

namespace {

constexpr std::string_view kWord = "casbook-cluster-key-", kFormat = "1 ";
constexpr size_t kHexBytes = 64;
constexpr size_t kLineBytes = kWord.size() + kFormat.size() + kHexBytes + 1;
constexpr size_t kFileBytesMax = ClusterKeys::kMax * kLineBytes;

Error file_error(int error_number, const char* call, const std::string& path) {
  Error error = arena::os_error(error_number, call, path);
  if (error_number == ENOENT) error.code = Code::bad_argument;
  if (error_number == ENOSPC || error_number == EDQUOT) error.code = Code::no_space;
  return error;
}

Error error_in(const std::string& path, Code code, const std::string& what) {
  return {.code = code, .detail = "key file " + path + what};
}

Result<ClusterKey> new_key() {
  if (sodium_init() < 0)
    return Error{.code = Code::io_error,
                 .detail = "cannot generate a key: the system has no source of randomness"};
  ClusterKey key;
  randombytes_buf(key.bytes.data(), key.bytes.size());
  return key;
}

// --- bytes

std::string text_of(const ClusterKeys& keys) {
  std::string text;
  for (const ClusterKey& key : keys.all()) {
    char hex[kHexBytes + 1];
    sodium_bin2hex(hex, sizeof hex, reinterpret_cast<const unsigned char*>(key.bytes.data()),
                   key.bytes.size());
    text.append(kWord).append(kFormat).append(hex).append("\n");
    sodium_memzero(hex, sizeof hex);
  }
  return text;
}

// Of the first line whose word is ours: a newer program's file says so before anything else.
bool has_newer_format(std::string_view text) {
  for (; text.starts_with(kWord);
       text.remove_prefix(std::min(text.find('\n'), text.size() - 1) + 1)) {
    const std::string_view format = text.substr(kWord.size());
    const size_t digits = format.find_first_not_of("0123456789");
    if (digits != 0 && digits != format.npos && format[digits] == ' ' && format[0] != '0' &&
        format.substr(0, digits) != "1")
      return true;
  }
  return false;
}

bool read_line(std::string_view line, ClusterKey& key) {
  size_t decoded = 0;
  return line.size() == kLineBytes && line.back() == '\n' && line.starts_with(kWord) &&
         line.substr(kWord.size()).starts_with(kFormat) &&
         sodium_hex2bin(reinterpret_cast<unsigned char*>(key.bytes.data()), key.bytes.size(),
                        line.data() + kWord.size() + kFormat.size(), kHexBytes, nullptr, &decoded,
                        nullptr) == 0 &&
         decoded == key.bytes.size();
}

Result<ClusterKeys> parse(std::string_view text, const std::string& path) {
  if (has_newer_format(text))
    return error_in(
        path, Code::format_newer,
        " was written by a newer release. This release reads \"" + std::string(kWord) + "1\"");
  ClusterKey first, second;
  const bool has_two = text.size() == 2 * kLineBytes;
  if (!read_line(text.substr(0, kLineBytes), first) ||
      (has_two ? !read_line(text.substr(kLineBytes), second) : text.size() != kLineBytes))
    return error_in(path, Code::damaged,
                    ": expected one or two lines, each with \"" + std::string(kWord) +
                        std::string(kFormat) +
                        "\" and 64 hexadecimal digits, as casbook cluster keygen writes them");
  if (!has_two) return ClusterKeys(first);
  if (id_of(first) == id_of(second))
    return error_in(path, Code::damaged, ": expected two keys that differ");
  return ClusterKeys(first, second);
}

// --- the file

enum class Use { seal, change };

// Root changes the key file of any user, but seals only with keys that no other user has chosen.
Result<void> check_rights(struct stat status, const std::string& path, Use use) {
  if (!S_ISREG(status.st_mode)) return error_in(path, Code::damaged, " is not a regular file");
  if (use == Use::change && geteuid() == 0) status.st_uid = 0;
  return journal::guard_secret(status, "key file " + path);
}

// A daemon must not wait for a stopped command. A file system without locks is used without them.
Result<OsFile> open_locked(const std::string& path, int lock) {
  OsFile file(open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK));
  if (!file.is_open()) return file_error(errno, "open key file", path);
  if (flock(file.fd(), lock | LOCK_NB) != 0 && errno == EWOULDBLOCK)
    return error_in(path, Code::io_error, " is in use by another process. Try again");
  return file;
}

Result<ClusterKeys> read_keys(const OsFile& file, const std::string& path, struct stat& status, Use use) {
  if (fstat(file.fd(), &status) != 0) return file_error(errno, "stat", path);
  if (auto checked = check_rights(status, path, use); !checked) return checked.error();
  char text[kFileBytesMax + 1];
  ssize_t bytes;
  do bytes = read(file.fd(), text, sizeof text);
  while (bytes < 0 && errno == EINTR);
  if (bytes < 0) return file_error(errno, "read", path);
  auto keys = parse({text, static_cast<size_t>(bytes)}, path);
  sodium_memzero(text, sizeof text);
  return keys;
}

Result<ClusterKeys> changed(const ClusterKeys& keys, KeyChange change, const std::string& path) {
  const auto all = keys.all();
  const size_t needed = change == KeyChange::append ? 1 : 2;
  if (all.size() != needed)
    return error_in(path, Code::bad_argument,
                    " has " + std::to_string(all.size()) + (all.size() == 1 ? " key" : " keys") +
                        "; expected " + std::to_string(needed) +
                        ". Run --append, --swap and --drop in this order");
  if (change == KeyChange::drop) return ClusterKeys(all[0]);
  if (change == KeyChange::swap) return ClusterKeys(all[1], all[0]);
  for (;;) {  // one in 65,536 has the id of the first
    auto fresh = new_key();
    if (!fresh) return fresh.error();
    if (id_of(*fresh) != id_of(all[0])) return ClusterKeys(all[0], *fresh);
  }
}

// The owner of a file with the mode 0400 may change its keys too.
Result<OsFile> open_to_overwrite(const std::string& path, const OsFile& locked, const struct stat& status) {
  const bool is_read_only = (status.st_mode & S_IWUSR) == 0;
  if (is_read_only) (void)fchmod(locked.fd(), status.st_mode | S_IWUSR);
  OsFile file(open(path.c_str(), O_WRONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK));
  const int error_number = errno;
  if (is_read_only) (void)fchmod(locked.fd(), status.st_mode);
  if (!file.is_open()) return file_error(error_number, "open key file", path);
  struct stat opened {};
  if (fstat(file.fd(), &opened) != 0) return file_error(errno, "stat", path);
  if (arena::identity_of(opened) == arena::identity_of(status)) return file;
  return error_in(path, Code::io_error, " was replaced during the change. Try again");
}

// Each change takes effect by one write within the first sector, or by one truncation.
Result<void> overwrite(const OsFile& file, const ClusterKeys& keys, const std::string& path) {
  static_assert(kFileBytesMax <= 512);
  if (keys.all().size() == 1 && ftruncate(file.fd(), kLineBytes) != 0) return file_error(errno, "truncate", path);
  std::string text = text_of(keys);
  auto written = journal::write_and_sync(file, text, path);
  sodium_memzero(text.data(), text.size());
  return written;
}

}  // namespace

Result<ClusterKeys> write_new_key(const std::string& path, std::optional<journal::Owner> owner) {
  auto key = new_key();
  if (!key) return key.error();
  std::string text = text_of(*key);
  const auto done = journal::write_new_file(path, text, {.owner = owner, .description = "key file "});
  sodium_memzero(text.data(), text.size());
  if (done) return ClusterKeys(*key);
  Error error = done.error();
  if (error.error_number == ENOENT) error.code = Code::bad_argument;
  return error;
}

Result<ClusterKeys> read_keys(const std::string& path) {
  const auto file = open_locked(path, LOCK_SH);
  if (!file) return file.error();
  struct stat status;
  return read_keys(*file, path, status, Use::seal);
}

Result<ClusterKeys> change_keys(const std::string& path, KeyChange change) {
  const auto locked = open_locked(path, LOCK_EX);
  if (!locked) return locked.error();
  struct stat status;
  auto keys = read_keys(*locked, path, status, Use::change);
  if (!keys) return keys;
  auto next = changed(*keys, change, path);
  if (!next) return next;
  const auto file = open_to_overwrite(path, *locked, status);
  if (!file) return file.error();
  if (auto written = overwrite(*file, *next, path); !written) return written.error();
  return next;
}

}  // namespace casbook::transport
