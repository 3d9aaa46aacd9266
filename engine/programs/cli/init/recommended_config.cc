#include "cli/init/recommended_config.h"

#include <algorithm>
#include <bit>
#include <sstream>

#include "base/assert.h"
#include "base/byte_size.h"
#include "cli/init/certificate_files.h"
#include "cli/init/host_addresses.h"
#include "maintenance/host/arena_room.h"
#include "maintenance/host/book_rights.h"
#include "maintenance/host/memory_defaults.h"
#include "shared/output.h"

namespace casbook::cli {

namespace {

// A JSON string is a TOML string too.
std::string toml_string(const std::string& text) { return Json(text).dump(); }

CreateOptions choose_limits(const HostPlan& plan, uint64_t memory_bytes_max) {
  // Each step adds about 15 MB for 400 MiB of memory. Larger tables would slow down every start.
  constexpr uint64_t kMibPerStep = 400;
  constexpr uint64_t kStepsMax = 16;
  constexpr uint64_t kPaymentsMin = 4000;
  const uint64_t steps = std::bit_floor(
      std::clamp<uint64_t>((plan.book_memory_bytes >> 20) / kMibPerStep, 1, kStepsMax));
  daemon::Config config{.book = plan.book};
  CreateOptions& limits = config.create;
  limits.accounts = 16'000 * steps;
  limits.holds = 16'000 * steps;
  limits.leases = 1'000 * steps;
  limits.sessions = static_cast<uint32_t>(std::max<uint64_t>(32 * steps, 64));
  limits.payments = 500'000;
  for (; limits.payments / 2 >= kPaymentsMin; limits.payments /= 2) {
    const auto book = daemon::plan_book(config);
    if (!book || daemon::count_book_bytes(*book) <= memory_bytes_max) break;
    for (uint64_t* const limit : {&limits.accounts, &limits.holds, &limits.records}) *limit /= 2;
    limits.sessions = std::max(limits.sessions * 3 / 4, 16U);
  }
  return limits;
}

void format_arena(const HostPlan& plan, std::ostream& out) {
  const uint64_t memory_bytes_max =
      daemon::choose_memory_max(plan.arena_directory, plan.book_count);
  const CreateOptions limits = choose_limits(plan, memory_bytes_max);
  out << R"(
# The book in shared memory. These limits apply when the book is created.
# To change them later, use casbook resize.
[arena]
directory = )"
      << toml_string(plan.arena_directory) << "\naccounts = " << limits.accounts
      << "\nholds = " << limits.holds << "\nleases = " << limits.leases
      << "\nsessions = " << limits.sessions;
  if (limits.records != CreateOptions{}.records) out << "\nrecords = " << limits.records;
  out << "\npayments = " << limits.payments
      << R"(          # payment IDs in memory, at 191 bytes each; older ones move to disk
# Accounts, ledgers, leases and holds grow while the book fits in memory_max.
)";
  // The default assumes that the book has its file system to itself.
  if (plan.book_count == 1) out << "# Its default follows from the host's memory.\n#";
  out << "memory_max = \"" << base::format_bytes(memory_bytes_max) << "\"\n";
  if (!plan.is_for_service) return;
  out << R"(owner = "casbook"
group = "casbook"          # the members of this Unix group can move all money in the book
mode = "0660"
)";
}

void format_gateway(const HostPlan& plan, std::ostream& out) {
  std::vector<std::string> listen{"127.0.0.1:" + std::to_string(plan.gateway_port)};
  if (plan.is_gateway_public) listen = add_own_address(listen, plan.own_address());
  out << R"(
# Locks and payments for Redis clients. For clients on other hosts, "listen" needs
# an address of this host. That needs tls_certificate and tls_key, or trust_network = true.
)";
  if (!plan.nodes.empty())
    out << "# In a cluster, this applies to every host: each of them serves any client.\n";
  out << "[gateway]\nlisten = " << format_toml_list(listen)
      << "\nusers = " << toml_string(plan.files + ".users") << '\n';
  if (plan.has_certificate)
    for (const auto& [key, path] : list_tls_settings(plan.files))
      out << (plan.is_gateway_public ? "" : "#") << key << " = " << toml_string(path) << '\n';
  if (!plan.gateway_peers.empty())
    out << "peers = " << format_toml_list(plan.gateway_peers) << '\n';
}

}  // namespace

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
)";
  if (!plan.nodes.empty()) out << format_cluster_table(plan);
  out << R"(
# Serves the status page /ui, /metrics, /healthz and /readyz, without a password.
# To open the page under another name than this host's, list that name in "hosts".
# To see the names and values of leases after a login, name a file in "password_file".
[metrics]
address = "127.0.0.1:)"
      << plan.metrics_port << "\"\n";
  format_gateway(plan, out);
  return out.str();
}

std::string format_cluster_table(const HostPlan& plan) {
  CASBOOK_ASSERT(plan.node >= 1 && plan.node <= plan.nodes.size());
  std::ostringstream out;
  out << R"(
# The hosts that replicate the book. This host is the one that "node" names.
# The hosts must reach each other's port over both UDP and TCP.
[cluster]
id = )"
      << toml_string(plan.book) << "\nnode = " << plan.node << "\nnodes = [\n";
  for (size_t i = 0; i < plan.nodes.size(); ++i)
    out << "  {id = " << i + 1 << ", address = " << toml_string(plan.nodes[i]) << "},\n";
  out << "]\nkey_file = " << toml_string(plan.files + kKeyEnding) << '\n';
  if (plan.is_joining)
    out << "join = true                # with an empty journal, this host fetches a copy of the "
           "book\n";
  return out.str();
}

std::string format_toml_list(const std::vector<std::string>& texts) {
  std::string list;
  for (const std::string& text : texts) list += (list.empty() ? "" : ", ") + toml_string(text);
  return "[" + list + "]";
}

std::string format_users(const HostPlan& plan, const std::string& payer_hash,
                         const std::string& admin_hash) {
  std::ostringstream out;
  out << "# The users of the gateway, with their rights. casbook gateway --hash-password makes a "
         "hash.\n"
      << "# casbook init wrote the password of this user to " << plan.book << kPayerEnding << ".\n"
      << "default password=" << payer_hash << " read lease pay operate settings\n"
      << "# This user opens and changes accounts. With pay, it could create money.\n"
      << "# Its password is in " << plan.book << kAdminEnding << ".\n"
      << "admin password=" << admin_hash << " read manage settings\n";
  return out.str();
}

}  // namespace casbook::cli
