#include "daemon/runtime/start_delays.h"

#include <cstdlib>
#include <fstream>

#include <unistd.h>

#include "maintenance/host/bind_address.h"
#include "maintenance/host/troubles.h"
#include "support/listen_address.h"
#include "support/service_manager.h"

namespace casbook::daemon {

namespace {

using std::chrono::steady_clock;

constexpr long kStartPollNs = 100'000'000;
constexpr uint64_t kImmediateStartsMax = 20;
constexpr std::chrono::seconds kSteadyRun = std::chrono::minutes(10);    // ends a series of starts
constexpr std::chrono::seconds kRestartDelay = std::chrono::minutes(2);  // 45 days for all terms

// Keeps the trouble raised while `must_wait` holds.
template <class Condition>
bool wait_with_trouble(const Trouble& trouble, bool reports_ready, const StopSignal& stop,
                       const Condition& must_wait) {
  if (!must_wait()) return true;
  raise_trouble(trouble);
  notify_status(trouble.text);
  if (reports_ready) notify_ready();
  while (must_wait())
    if (stop.has_come_within(kStartPollNs)) return false;
  clear_trouble(trouble.name);
  return true;
}

const char* start_count_path() { return std::getenv("CASBOOK_START_COUNT"); }

// Returns the number of this start in its series. The file has that number and the monotonic time.
uint64_t count_start(const char* path) {
  const auto now = duration_cast<std::chrono::seconds>(steady_clock::now().time_since_epoch());
  uint64_t count = 0;
  int64_t last_seconds = 0;
  std::ifstream(path) >> count >> last_seconds;
  if (now - std::chrono::seconds(last_seconds) > kSteadyRun) count = 0;
  std::ofstream(path) << count + 1 << ' ' << now.count() << '\n';
  return count + 1;
}

}  // namespace

bool await_own_address(const ClusterConfig& cluster, const StopSignal& stop) {
  const std::string address = find_bind_address(cluster)->text();
  const Trouble missing{
      .name = "address_missing",
      .text = "waiting for " + address +
              ", which is not an address of this host yet. If the address is wrong, correct "
              "cluster.node, cluster.nodes or cluster.bind and restart the daemon. Behind NAT, set "
              "cluster.bind to an address of this host"};
  // A node is ready without a leader too. Otherwise the boot would wait as long as the daemon.
  return wait_with_trouble(missing, true, stop, [&] { return is_missing_address(address); });
}

bool pace_restarts(const StopSignal& stop) {
  const char* const path = start_count_path();
  if (!path || count_start(path) <= kImmediateStartsMax) return true;
  const Trouble looping{.name = "restarting_too_often",
                        .text =
                            "the daemon keeps failing, so each start is delayed by two minutes. "
                            "Fix the error shown in its log, then restart the service"};
  const auto until = steady_clock::now() + kRestartDelay;
  return wait_with_trouble(looping, false, stop, [until] { return steady_clock::now() < until; });
}

void forget_restarts() {
  if (const char* const path = start_count_path()) (void)unlink(path);
}

}  // namespace casbook::daemon
