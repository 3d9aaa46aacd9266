#include "daemon/cluster/other_release.h"

#include <mutex>
#include <optional>

#include "base/assert.h"
#include "maintenance/host/troubles.h"
#include "transport/wire.h"

namespace casbook::daemon {

namespace {

constexpr int64_t kRefusedStreamKeptNs = 60'000'000'000;

struct RefusedStream {
  std::mutex mutex;
  std::optional<int64_t> last_ns;
} refused_stream;

}  // namespace

std::string explain_other_release(uint64_t version) {
  CASBOOK_ASSERT(version != transport::kWireVersion);
  return std::string(version > transport::kWireVersion ? "runs a later" : "runs an earlier") +
         " release, which cannot work with this host's release " CASBOOK_VERSION
         ". Install the same release on every host, and restart all of them. See upgrading.md";
}

void report_refused_stream(const std::string& explanation, int64_t now_ns) {
  const std::lock_guard lock(refused_stream.mutex);
  // The first text stays, so that peers of two releases cannot fill the log.
  if (!refused_stream.last_ns)
    raise_trouble({.name = "stream_refused", .severity = Severity::warn, .text = explanation});
  refused_stream.last_ns = now_ns;
}

void expire_refused_stream(int64_t now_ns) {
  const std::lock_guard lock(refused_stream.mutex);
  if (!refused_stream.last_ns || now_ns - *refused_stream.last_ns < kRefusedStreamKeptNs) return;
  refused_stream.last_ns.reset();
  clear_trouble("stream_refused");
}

}  // namespace casbook::daemon
