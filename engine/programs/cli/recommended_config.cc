#include "cli/recommended_config.h"

#include <algorithm>
#include <bit>
#include <filesystem>
#include <sstream>

#include "arena/available_memory.h"
#include "base/assert.h"
#include "shared/output.h"

namespace casbook::cli {

namespace {

// A JSON string is a TOML string too.
std::string toml_string(const std::string& text) { return Json(text).dump(); }

void format_arena(const HostPlan& plan, std::ostream& out) {
  // Each step adds about 15 MB for 400 MiB of memory. Larger tables would slow down every start.
  constexpr uint64_t kMibPerStep = 400;
  constexpr uint64_t kStepsMax = 16;
  constexpr uint64_t kMemoryMibMin = 2048;
  const uint64_t memory_mib = plan.book_memory_bytes >> 20;
  const uint64_t steps =
      std::bit_floor(std::clamp<uint64_t>(memory_mib / kMibPerStep, 1, kStepsMax));
  out << R"(
# The book in shared memory. These limits apply when the book is created.
# To change them later, use casbook resize.
[arena]
directory = )"
      << toml_string(plan.arena_directory) << "\naccounts = " << 16'000 * steps
      << "\nholds = " << 16'000 * steps << "\nleases = " << 1'000 * steps
      << "\nsessions = " << std::max<uint64_t>(32 * steps, 64) << R"(
payments = 500000          # payment IDs in memory, at 191 bytes each; older ones move to disk
window = "forever"         # how long a payment ID, the idempotency key, is remembered
memory_max = ")"
      << std::max(memory_mib / 2, kMemoryMibMin) / 1024
      << R"(GiB"        # accounts, ledgers, leases and holds grow while the book fits in this
)";
  if (!plan.is_for_service) return;
  out << R"(owner = "casbook"
group = "casbook"          # the members of this Unix group can move all money in the book
mode = "0660"
)";
}

void format_cluster(const HostPlan& plan, std::ostream& out) {
  CASBOOK_ASSERT(plan.node >= 1 && plan.node <= plan.nodes.size());
  out << R"(
# The hosts that replicate the book. Only "node" differs between their files.
# The hosts must reach each other's port over both UDP and TCP.
[cluster]
id = )"
      << toml_string(plan.book) << "\nnode = " << plan.node << "\nnodes = [\n";
  for (size_t i = 0; i < plan.nodes.size(); ++i)
    out << "  {id = " << i + 1 << ", address = " << toml_string(plan.nodes[i]) << "},\n";
  out << "]\nkey_file = " << toml_string(plan.files + ".key") << R"(
forward = true             # every host takes payments and leases, which the leader carries out
rebuild_diverged = true    # a host whose memory went wrong saves the evidence and rebuilds its book
mode = "unicast"           # works on every network, while "multicast" sends each entry only once
)";
}

}  // namespace

uint64_t find_book_memory(const std::string& arena_directory) {
  std::error_code ignored;  // After an error, the capacity is the largest number.
  const uint64_t capacity = std::filesystem::space(arena_directory, ignored).capacity;
  return std::min(arena::total_memory_bytes() / 2, capacity == 0 ? UINT64_MAX : capacity);
}

std::string format_config(const HostPlan& plan) {
  std::ostringstream out;
  out << "# Written by casbook init. For more keys, see man casbook.toml.\nbook = "
      << toml_string(plan.book) << '\n';
  format_arena(plan, out);
  out << R"(
# A payment is durable when it is synced to this directory.
[journal]
directory = )"
      << toml_string(plan.journal_directory) << R"(
archive = true             # keeps all records, compressed, for statements and late refunds
)";
  if (!plan.nodes.empty()) format_cluster(plan, out);
  out << R"(
# Serves the status page /ui, /metrics, /healthz and /readyz, without a password.
# To open the page under another name than this host's, list that name in "hosts".
# To see the values of leases after a login, name a file in "password_file".
[metrics]
address = "127.0.0.1:)"
      << plan.metrics_port << R"("

# Locks and payments for Redis clients. For clients on other hosts, add an
# address of this host to "listen", and set tls_certificate and tls_key.
)";
  if (!plan.nodes.empty())
    out << "# In a cluster, do this on every host: each of them serves any client.\n";
  out << R"([gateway]
listen = ["127.0.0.1:)"
      << plan.gateway_port << "\"]\nusers = " << toml_string(plan.files + ".users") << '\n';
  return out.str();
}

std::string format_users(const HostPlan& plan, const std::string& payer_hash,
                         const std::string& admin_hash) {
  std::ostringstream out;
  out << "# The users of the gateway, with their rights. casbook gateway --hash-password makes a "
         "hash.\n"
      << "# casbook init wrote the password of this user to " << plan.book << kPayerEnding << ".\n"
      << "default password=" << payer_hash << " read lease pay operate\n"
      << "# This user opens and changes accounts. With pay, it could create money.\n"
      << "# Its password is in " << plan.book << kAdminEnding << ".\n"
      << "admin password=" << admin_hash << " read manage settings\n";
  return out.str();
}

}  // namespace casbook::cli
