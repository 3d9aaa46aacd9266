#include "cli/host_status.h"

#include <unistd.h>

#include "arena/arena.h"
#include "daemon/metrics/gateway_status.h"
#include "daemon/metrics/host_capacity.h"
#include "support/time_text.h"

namespace casbook::cli {

namespace {

Json describe_free_bytes(std::optional<uint64_t> bytes, bool as_json) {
  constexpr uint64_t kGibShownFrom = uint64_t{10} << 30;
  if (!bytes) return nullptr;
  if (as_json) return *bytes;
  return *bytes < kGibShownFrom ? std::to_string(*bytes >> 20) + " MiB"
                                : std::to_string(*bytes >> 30) + " GiB";
}

Json describe_backup_age(std::optional<int64_t> age_ms, const std::string& journal, bool as_json) {
  if (as_json) return age_ms ? Json(in_seconds(std::chrono::milliseconds(*age_ms))) : Json();
  if (age_ms) return in_words(std::chrono::milliseconds(*age_ms)) + " ago";
  const bool is_visible = access((journal + "/.").c_str(), X_OK) == 0;
  return is_visible ? "none from this host" : "unknown: cannot read the journal's directory";
}

}  // namespace

void add_host_status(const BookStatus& status, const Common& common, Json& object) {
  const JournalStatus& journal = status.journal;
  const auto is_served = arena::is_served(common.directory, status.name);
  object["daemon_pid"] = is_served && *is_served && journal.journaled ? Json(journal.pid) : Json();
  object["gateways"] = Json::array();
  for (const auto& gateway : daemon::read_gateway_statuses(common.directory, status.name))
    object["gateways"].push_back({{"address", gateway.name}, {"pid", gateway.get("process_id")}});
  const daemon::HostCapacity room = daemon::read_host_capacity(common.directory, journal.directory);
  object[common.json ? "memory_free_bytes" : "memory_free"] =
      describe_free_bytes(room.memory_free_bytes, common.json);
  if (!journal.journaled && !common.json) return;
  object[common.json ? "disk_free_bytes" : "disk_free"] =
      describe_free_bytes(room.disk_free_bytes, common.json);
  object[common.json ? "backup_age_seconds" : "last_backup"] =
      describe_backup_age(room.backup_age_ms, journal.directory, common.json);
}

}  // namespace casbook::cli
