#include "client/calls/holding.h"

#include <algorithm>
#include <climits>

#include <unistd.h>

#include "base/assert.h"
#include "base/condition.h"
#include "support/stored_key.h"

namespace casbook::client {

std::string describe_holder(const AcquireLease& request) {
  static const auto host = [] {
    std::array<char, HOST_NAME_MAX + 1> name{};
    gethostname(name.data(), name.size() - 1);
    return name;
  }();
  std::string process = " pid " + std::to_string(getpid());
  if (!request.value.empty()) process.append(" ").append(request.value);
  const size_t room = count_lock_value_room(request.name);
  CASBOOK_ASSERT(process.size() < room);
  return std::string(std::string_view(host.data()).substr(0, room - process.size())) + process;
}

LeaseStatus Holding::status() {
  if (mark_.is_forked()) return {LeaseState::expired};
  const LeaseStatus status = read_status();
  signal_.report(status.state);
  return status;
}

bool Holding::wait_for_loss(std::chrono::milliseconds wait, const std::stop_token& stop) {
  if (has_ended(status().state)) return true;
  const std::stop_token lost = signal_.lost();
  if (wait.count() <= 0) return lost.stop_requested();
  watch();
  std::mutex mutex;
  base::Condition changed;
  const auto wake = [&] {
    const std::lock_guard lock(mutex);
    changed.notify_one();
  };
  const std::stop_callback on_loss(lost, wake);
  const std::stop_callback on_stop(stop, wake);
  std::unique_lock lock(mutex);
  changed.wait_for(lock, std::min(wait, kLeaseTtlMax),
                   [&] { return lost.stop_requested() || stop.stop_requested(); });
  return lost.stop_requested();
}

}  // namespace casbook::client
