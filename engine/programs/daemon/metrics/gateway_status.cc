#include "daemon/metrics/gateway_status.h"

#include <algorithm>
#include <charconv>
#include <optional>
#include <sstream>

#include <fcntl.h>

#include "arena/beside_book.h"
#include "arena/life_lock.h"

namespace casbook::daemon {

namespace {

constexpr std::string_view kStatusHeading = "casbook-status 1\n";
constexpr size_t kStatusFileBytesMax = 8 * 1024;

std::string make_status_path(const std::string& directory, const std::string& book,
                             uint32_t number) {
  return directory + "/.casbook-gateway-" + std::to_string(number) + "." + book;
}

arena::OsFile open_status_file(const std::string& path) {
  return arena::OsFile(
      open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY));
}

void remove_status_if_stale(const std::string& path) {
  const arena::OsFile file = open_status_file(path);
  if (file.is_open() && arena::is_byte_free(file, 0)) unlink(path.c_str());
}

// Any user can create a file in /dev/shm.
bool is_trusted_status(const arena::OsFile& file, const std::string& book_path) {
  struct stat status{};
  if (fstat(file.fd(), &status) != 0 || !S_ISREG(status.st_mode)) return false;
  return status.st_uid == geteuid() ||
         arena::may_write_book(status.st_uid, status.st_gid, book_path);
}

// Returns an empty text if the two copies keep differing.
std::string read_status_text(const arena::OsFile& file) {
  constexpr int kAttemptsMax = 3;
  for (int attempt = 0; attempt < kAttemptsMax; ++attempt) {
    std::string image(kStatusFileBytesMax, '\0');
    if (pread(file.fd(), image.data(), image.size(), 0) <= 0) break;
    std::istringstream copies(image);
    std::string first, second;
    std::getline(copies, first, '\0');
    std::getline(copies, second, '\0');
    if (first == second) return first;
    usleep(1000);
  }
  return {};
}

std::optional<GatewayStatus> parse_status_text(const std::string& text) {
  if (!text.starts_with(kStatusHeading)) return std::nullopt;
  std::istringstream lines(text.substr(kStatusHeading.size()));
  GatewayStatus status;
  std::getline(lines, status.name);
  for (std::string line; std::getline(lines, line);) {
    if (line.ends_with('\r')) line.pop_back();
    const size_t colon = line.find(':');
    if (colon == std::string::npos) continue;
    const char* const end = line.data() + line.size();
    uint64_t value = 0;
    const auto parsed = std::from_chars(line.data() + colon + 1, end, value);
    if (parsed.ec == std::errc() && parsed.ptr == end)
      status.numbers[line.substr(0, colon)] = value;
  }
  return status;
}

}  // namespace

GatewayStatusFile::GatewayStatusFile(std::string directory, std::string book)
    : directory_(std::move(directory)), book_(std::move(book)) {}

GatewayStatusFile::~GatewayStatusFile() {
  if (has_name()) unlink(path_.c_str());
}

void GatewayStatusFile::write(std::string_view name, std::string_view fields) {
  const auto book_path = arena::book_path(directory_, book_);
  if (!book_path || !(has_name() || try_create())) return;
  std::string text(kStatusHeading);
  text.append(name).append("\n").append(fields).push_back('\0');
  const std::string image = text + text;
  (void)!pwrite(file_.fd(), image.data(), image.size(), 0);
  arena::share_like_book(path_, *book_path);
}

bool GatewayStatusFile::has_name() const {
  struct stat own{};
  struct stat named{};
  return file_.is_open() && fstat(file_.fd(), &own) == 0 && lstat(path_.c_str(), &named) == 0 &&
         arena::identity_of(own) == arena::identity_of(named);
}

// Another gateway that starts at the same moment may remove the file before it is locked. The next
// write() then finds that the name is gone, and takes another number.
bool GatewayStatusFile::try_create() {
  for (uint32_t number = 0; number < kStatusFilesMax; ++number) {
    path_ = make_status_path(directory_, book_, number);
    remove_status_if_stale(path_);
    file_ = arena::OsFile(open(path_.c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
    if (file_.is_open() && arena::try_lock_byte(file_, 0)) return true;
  }
  file_.close();
  return false;
}

uint64_t GatewayStatus::get(std::string_view field) const {
  const auto found = numbers.find(field);
  return found == numbers.end() ? 0 : found->second;
}

std::vector<GatewayStatus> read_gateway_statuses(const std::string& directory,
                                                 const std::string& book) {
  std::vector<GatewayStatus> gateways;
  const auto book_path = arena::book_path(directory, book);
  if (!book_path) return gateways;
  for (uint32_t number = 0; number < kStatusFilesMax; ++number) {
    const std::string path = make_status_path(directory, book, number);
    const arena::OsFile file = open_status_file(path);
    if (!file.is_open() || !is_trusted_status(file, *book_path)) continue;
    if (!arena::is_byte_locked(file, 0)) continue;
    auto status = parse_status_text(read_status_text(file));
    if (!status) continue;
    status->path = path;
    // Gateways in different containers can listen on the same address.
    if (std::ranges::count(gateways, status->name, &GatewayStatus::name) != 0)
      status->name += "#" + std::to_string(number);
    gateways.push_back(std::move(*status));
  }
  return gateways;
}

void remove_stale_gateway_statuses(const std::string& directory, const std::string& book) {
  if (!arena::book_path(directory, book)) return;
  for (uint32_t number = 0; number < kStatusFilesMax; ++number)
    remove_status_if_stale(make_status_path(directory, book, number));
}

}  // namespace casbook::daemon
