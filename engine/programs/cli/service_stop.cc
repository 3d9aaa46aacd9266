#include "cli/service_stop.h"

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <filesystem>

#include <fcntl.h>
#include <poll.h>
#include <sys/syscall.h>

#include "arena/life_lock.h"
#include "base/assert.h"
#include "base/error.h"

namespace casbook::cli {

namespace {

std::string describe_service(const RunningService& service) {
  return "the " + service.name + ", process " + std::to_string(service.pid);
}

Error refuse_other_user(const RunningService& service) {
  return base::error_of(Code::no_permission,
                        describe_service(service) + ", belongs to another user. Run this as root");
}

Result<bool> has_locked_file_open(const RunningService& service) {
  namespace fs = std::filesystem;
  std::error_code failure;
  fs::directory_iterator descriptor("/proc/" + std::to_string(service.pid) + "/fd", failure);
  if (failure == std::errc::permission_denied) return refuse_other_user(service);
  for (std::error_code closed; descriptor != fs::directory_iterator();
       descriptor.increment(failure))
    if (fs::equivalent(descriptor->path(), service.locked_file, closed)) return true;
  return false;
}

bool is_still_locked(const RunningService& service) {
  const arena::OsFile file(open(service.locked_file.c_str(), O_RDONLY | O_CLOEXEC));
  return file.is_open() && arena::is_byte_locked(file, 0);
}

}  // namespace

Result<void> stop_service(const RunningService& service, std::chrono::milliseconds timeout) {
  CASBOOK_ASSERT(timeout.count() >= 0);
  // The descriptor keeps naming this process, even if another one gets its ID after the check.
  const arena::OsFile process(static_cast<int>(syscall(SYS_pidfd_open, service.pid, 0)));
  if (!process.is_open() && errno != ESRCH && errno != EINVAL)
    return arena::os_error(errno, "cannot reach", describe_service(service));
  const auto is_service = process.is_open() ? has_locked_file_open(service) : Result<bool>(false);
  if (!is_service) return is_service.error();
  if (!*is_service && !is_still_locked(service)) return {};
  if (!*is_service)
    return base::error_of(
        Code::io_error, "cannot see the " + service.name +
                            " among this host's processes. Run this in the container that runs it");
  if (syscall(SYS_pidfd_send_signal, process.fd(), SIGTERM, nullptr, 0) != 0 && errno != ESRCH)
    return refuse_other_user(service);
  pollfd exit{.fd = process.fd(), .events = POLLIN};
  if (poll(&exit, 1, static_cast<int>(std::min<int64_t>(timeout.count(), INT32_MAX))) == 1)
    return {};
  return base::error_of(Code::wait_timeout,
                        describe_service(service) + ", was told to stop but is still running");
}

}  // namespace casbook::cli
