#include "maintenance/host/config.h"

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <filesystem>
#include <initializer_list>
#include <sstream>

#include <fcntl.h>
#include <unistd.h>

#include <toml++/toml.h>

#include "arena/arena.h"
#include "base/byte_size.h"
#include "base/duration.h"
#include "base/error.h"
#include "base/file_rights.h"
#include "base/hash.h"
#include "base/probe.h"
#include "base/quote.h"
#include "journal/format.h"
#include "maintenance/host/bind_address.h"
#include "maintenance/host/memory_defaults.h"
#include "support/listen_address.h"
#include "transport/udp_address.h"

namespace casbook::daemon {

namespace {

using base::bad_argument;
using std::chrono::milliseconds;

constexpr size_t kFileBytesMax = 1 << 20;
constexpr uint64_t kNamesSeed = 0x63617362;  // of what is derived from the cluster's name

uint64_t hash_of(const ClusterConfig& cluster, uint64_t salt) {
  const uint64_t hash = base::hash_bytes(cluster.id.data(), cluster.id.size(), kNamesSeed + salt);
  return hash == 0 ? 1 : hash;
}

// What is wrong with a configuration: the key, and what was expected there.
struct Fault {
  std::string key, what;
};
using MaybeFault = std::optional<Fault>;

std::string got(const toml::node& node) {
  if (const auto text = node.value_exact<std::string>()) return ", got " + base::quoted(*text);
  if (const auto number = node.value_exact<int64_t>()) return ", got " + std::to_string(*number);
  if (const auto flag = node.value_exact<bool>()) return *flag ? ", got true" : ", got false";
  return "";
}

// --- reading: types and names of keys
// --------------------------------------------------------------

// One table of the file. The keys that are asked for are taken out of it in turn; what nobody asked
// for is unknown. Keeps the first fault.
class Section {
 public:
  // `name`: of the table, {} for the file itself.
  Section(const toml::table& file, std::string name, MaybeFault& fault)
      : name_(std::move(name)), fault_(fault) {
    const toml::node* const node = name_.empty() ? &file : file.get(name_);
    if (node && !node->is_table()) fail(*node, "a table", name_);
    if (node) table_ = node->as_table();
  }

  void text(const char* key, std::string& into) {
    if (const toml::node* node = take(key)) {
      if (const auto value = node->value_exact<std::string>())
        into = *value;
      else
        fail(*node, "a string in quotes", path(key));
    }
  }
  void texts(const char* key, std::vector<std::string>& into) {
    const toml::node* const node = take(key);
    if (!node) return;
    const toml::array* const list = node->as_array();
    if (!list) return fail(*node, "a list of strings in brackets", path(key));
    for (const toml::node& item : *list) {
      const auto value = item.value_exact<std::string>();
      if (!value) return fail(item, "a string in quotes", path(key));
      into.push_back(*value);
    }
  }
  void flag(const char* key, bool& into) {
    if (const toml::node* node = take(key)) {
      if (const auto value = node->value_exact<bool>())
        into = *value;
      else
        fail(*node, "true or false", path(key));
    }
  }
  void number(const char* key, uint64_t& into) {
    if (const toml::node* node = take(key)) {
      const auto value = node->value_exact<int64_t>();
      if (value && *value >= 0)
        into = static_cast<uint64_t>(*value);
      else
        fail(*node, "a whole number", path(key));
    }
  }
  void bytes(const char* key, uint64_t& into) {
    if (const toml::node* node = take(key)) {
      const auto text = node->value_exact<std::string>();
      const auto number = node->value_exact<int64_t>();
      const auto value = text ? base::parse_bytes(*text) : std::nullopt;
      if (value)
        into = *value;
      else if (number && *number >= 0)
        into = static_cast<uint64_t>(*number);
      else
        fail(*node, "a size like \"64MiB\"", path(key));
    }
  }
  void duration(const char* key, milliseconds& into) {
    parsed(key, "a duration like \"90m\", \"30s\" or \"5ms\"", base::parse_duration, into);
  }
  // A text that `parse` makes something of, or nothing.
  template <class Parse, class Into>
  void parsed(const char* key, const char* expected, Parse parse, Into& into) {
    if (const toml::node* node = take(key)) {
      const auto text = node->value_exact<std::string>();
      const auto value = text ? parse(*text) : decltype(parse(*text))();
      if (value)
        into = *value;
      else
        fail(*node, expected, path(key));
    }
  }
  // [{id = 1, address = "10.0.0.1:7400"}, ...]
  void servers(const char* key, std::vector<raft::Server>& into) {
    const toml::node* const node = take(key);
    if (!node) return;
    const toml::array* const list = node->as_array();
    if (!list) return fail(*node, "a list of {id, address}", path(key));
    for (const toml::node& item : *list) {
      const toml::table* const table = item.as_table();
      const auto id = table ? (*table)["id"].value_exact<int64_t>() : std::nullopt;
      const auto address = table ? (*table)["address"].value_exact<std::string>() : std::nullopt;
      if (!id || *id < 1 || !address || table->size() != 2)
        return fail(item, "{id, address}, like {id = 1, address = \"10.0.0.1:7400\"}", path(key));
      into.push_back({static_cast<uint64_t>(*id), *address});
    }
  }
  // After all others: is there a key that nobody asked for?
  void refuse_others(std::initializer_list<std::string_view> tables = {}) {
    if (!table_) return;
    for (const auto& entry : *table_) {
      const std::string_view key = entry.first.str();
      const auto is = [key](std::string_view known) { return known == key; };
      if (std::none_of(known_.begin(), known_.end(), is) &&
          !std::ranges::contains(migration::kDeletedKeys, path(key), &migration::DeletedKey::key) &&
          std::none_of(tables.begin(), tables.end(), is))
        note({path(key), "unknown key, expected one of " + list_known(tables)});
    }
  }

 private:
  const toml::node* take(const char* key) {
    known_.emplace_back(key);
    return table_ ? table_->get(key) : nullptr;
  }
  std::string path(std::string_view key) const {
    return name_.empty() ? std::string(key) : name_ + "." + std::string(key);
  }
  std::string list_known(std::initializer_list<std::string_view> tables) const {
    std::string list;
    for (const std::string& key : known_) list += (list.empty() ? "" : ", ") + key;
    for (const std::string_view key : tables) list += ", [" + std::string(key) + "]";
    return list;
  }
  void fail(const toml::node& node, const char* expected, const std::string& key) {
    note({key, std::string("expected ") + expected + got(node)});
  }
  void note(Fault fault) {
    if (!fault_) fault_ = std::move(fault);
  }

  const toml::table* table_ = nullptr;
  std::string name_;
  MaybeFault& fault_;
  std::vector<std::string> known_;
};

void read_arena(const toml::table& file, Config& config, MaybeFault& fault) {
  CreateOptions& create = config.create;
  uint64_t sessions = create.sessions;
  std::optional<mode_t> mode;
  Section arena(file, "arena", fault);
  arena.text("directory", create.directory);
  arena.number("accounts", create.accounts);
  arena.number("payments", create.payments);
  arena.number("leases", create.leases);
  arena.number("holds", create.holds);
  arena.number("ledgers", create.ledgers);
  arena.number("sessions", sessions);
  arena.number("records", create.records);
  arena.bytes("memory_max", config.memory_bytes_max);
  arena.parsed("owner", "the name or number of a user", base::parse_user, create.owner);
  arena.parsed("group", "the name or number of a group", base::parse_group, create.group);
  arena.parsed("mode", "an octal mode up to 0777 in quotes, like \"0660\"", base::parse_mode, mode);
  arena.refuse_others();
  config.has_mode = mode.has_value();
  if (const toml::table* const table = file["arena"].as_table())
    for (const auto& entry : *table) config.arena_keys.emplace_back(entry.first.str());
  create.mode = mode.value_or(create.mode);
  create.sessions = static_cast<uint32_t>(std::min<uint64_t>(sessions, UINT32_MAX));
}

std::optional<bool> parse_mode_of_sending(const std::string& text) {
  if (text == "multicast") return true;
  if (text == "unicast") return false;
  return std::nullopt;
}

void read_cluster(const toml::table& file, ClusterConfig& cluster, MaybeFault& fault) {
  Section section(file, "cluster", fault);
  section.text("id", cluster.id);
  section.number("node", cluster.node);
  section.servers("nodes", cluster.nodes);
  section.text("bind", cluster.bind);
  section.text("interface", cluster.interface);
  section.text("group", cluster.group);
  section.parsed("mode", "\"multicast\" or \"unicast\"", parse_mode_of_sending,
                 cluster.is_multicast);
  section.text("key_file", cluster.key_file);
  section.duration("election_timeout", cluster.election_timeout);
  section.duration("heartbeat", cluster.heartbeat);
  section.number("mtu", cluster.mtu);
  section.flag("join", cluster.is_joining);
  section.bytes("catch_up_bytes_per_second", cluster.catch_up_bytes_per_second);
  section.bytes("lag_soft_bytes", cluster.lag_soft_bytes);
  section.bytes("lag_hard_bytes", cluster.lag_hard_bytes);
  section.bytes("digest_bytes_per_second", cluster.digest_bytes_per_second);
  section.number("preferred_leader", cluster.preferred_leader);
  section.flag("rebuild_diverged", cluster.rebuilds_diverged);
  section.refuse_others();
}

Config read_tables(const toml::table& file, MaybeFault& fault) {
  Config config;
  Section top(file, "", fault);
  top.text("book", config.book);
  top.refuse_others(
      {"arena", "journal", "checkpoint", "scrub", "cluster", "metrics", "log", "gateway"});
  config.has_gateway = file.contains("gateway");
  read_arena(file, config, fault);
  Section journal(file, "journal", fault);
  journal.text("directory", config.journal.directory);
  journal.bytes("segment", config.journal.segment_bytes);
  journal.duration("flush_interval", config.journal.flush_interval);
  journal.number("spin_us", config.journal.spin_us);
  journal.flag("direct", config.journal.direct);
  journal.flag("in_memory", config.journal.in_memory);
  journal.text("cold_directory", config.journal.cold_directory);
  journal.duration("cold_after", config.journal.cold_after);
  journal.refuse_others();
  Section checkpoint(file, "checkpoint", fault);
  checkpoint.bytes("every_bytes", config.checkpoint.every_bytes);
  config.checkpoint.is_proportional = !file["checkpoint"]["every_bytes"];
  checkpoint.duration("every", config.checkpoint.every);
  checkpoint.refuse_others();
  Section scrub(file, "scrub", fault);
  scrub.duration("every", config.scrub.every);
  scrub.bytes("bytes_per_second", config.scrub.bytes_per_second);
  scrub.refuse_others();
  read_cluster(file, config.cluster, fault);
  Section metrics(file, "metrics", fault);
  metrics.text("address", config.metrics.address);
  metrics.flag("public", config.metrics.is_public);
  metrics.texts("hosts", config.metrics.hosts);
  metrics.text("password_file", config.metrics.password_file);
  metrics.flag("trust_network", config.metrics.trusts_network);
  metrics.refuse_others();
  Section log(file, "log", fault);
  log.text("level", config.log_level);
  log.refuse_others();
  for (const migration::DeletedKey& deleted : migration::kDeletedKeys)
    if (file.at_path(deleted.key)) config.deleted_keys.push_back(deleted);
  return config;
}

// --- checking: values
// ------------------------------------------------------------------------------

struct Range {
  const char* key;
  uint64_t value, min, max;
  std::string (*format)(uint64_t);
};

std::string as_number(uint64_t value) { return std::to_string(value); }
std::string as_duration(uint64_t ms) {
  return base::format_duration(milliseconds(static_cast<int64_t>(ms)));
}

uint64_t ms_of(milliseconds duration) {
  return static_cast<uint64_t>(std::max<int64_t>(duration.count(), 0));
}

MaybeFault find_out_of(std::span<const Range> ranges) {
  for (const Range& range : ranges)
    if (range.value < range.min || range.value > range.max)
      return Fault{range.key, "expected " + range.format(range.min) + " to " +
                                  range.format(range.max) + ", got " + range.format(range.value)};
  return std::nullopt;
}

MaybeFault find_out_of_range(const Config& config) {
  constexpr uint64_t kMemoryBytesMin = 1ull << 20, kMemoryBytesMax = 1ull << 46;
  const CreateOptions& create = config.create;
  const Range ranges[] = {
      {"arena.accounts", create.accounts, 1, kAccountsMax, as_number},
      {"arena.payments", create.payments, 1, kPaymentsMax, as_number},
      {"arena.leases", create.leases, 1, kLeasesMax, as_number},
      {"arena.ledgers", create.ledgers, 1, kLedgersMax, as_number},
      {"arena.sessions", create.sessions, 1, kSessionsMax, as_number},
      {"arena.records", create.records, 64, kRecordsMax, as_number},
      {"arena.memory_max", config.memory_bytes_max == 0 ? kMemoryBytesMin : config.memory_bytes_max,
       kMemoryBytesMin, kMemoryBytesMax, base::format_bytes},
      {"journal.segment", config.journal.segment_bytes,
       journal::kSegmentBytesMin / base::tuning.file_size_divisor,
       journal::kSegmentBytesMax, base::format_bytes},
      {"journal.flush_interval", ms_of(config.journal.flush_interval), 1, 10'000, as_duration},
      {"scrub.every", ms_of(config.scrub.every), 0, uint64_t{365} * 86'400'000, as_duration},
      {"journal.spin_us", config.journal.spin_us, 0, kSpinUsMax, as_number},
  };
  return find_out_of(ranges);
}

MaybeFault find_fault_of_nodes(const ClusterConfig& cluster) {
  if (cluster.is_joining && (cluster.nodes.size() < 2 || cluster.nodes.size() > 16))
    return Fault{"cluster.nodes",
                 "expected 2 to 16 nodes (this node and the members that it may ask for a copy of "
                 "the book), got " +
                     std::to_string(cluster.nodes.size())};
  if (!cluster.is_joining && cluster.nodes.size() != 3 && cluster.nodes.size() != 5)
    return Fault{"cluster.nodes",
                 "expected three or five nodes, got " + std::to_string(cluster.nodes.size())};
  bool is_there = false;
  std::vector<std::string> addresses;
  for (size_t i = 0; i < cluster.nodes.size(); ++i) {
    const raft::Server& one = cluster.nodes[i];
    is_there |= one.id == cluster.node;
    const auto address = transport::parse_member_address("", one.address);
    if (!address)
      return Fault{"cluster.nodes", std::string("expected ") + transport::kMemberAddressExpected +
                                        ", got " + base::quoted(one.address)};
    addresses.push_back(address->canonical_text());
    for (size_t j = 0; j < i; ++j)
      if (cluster.nodes[j].id == one.id || addresses[j] == addresses[i])
        return Fault{"cluster.nodes", "each node needs its own ID and address, but node " +
                                          std::to_string(one.id) + " at " +
                                          base::quoted(one.address) +
                                          " repeats the ID or address of an earlier node"};
  }
  if (!is_there)
    return Fault{"cluster.node", "expected the ID of one of the nodes in cluster.nodes, got " +
                                     std::to_string(cluster.node)};
  return std::nullopt;
}

// Precondition: cluster.nodes has no fault.
MaybeFault find_fault_of_binding(const ClusterConfig& cluster) {
  const auto bound = find_bind_address(cluster);
  if (!bound || !(bound->is_wildcard() || bound->is_of_one_host()))
    return Fault{"cluster.bind",
                 "expected an IP address of this host or a wildcard, with an optional port, like "
                 "\"10.0.0.1:7400\", \"0.0.0.0\" or \"[::]:7400\", got " +
                     base::quoted(cluster.bind)};
  if (const std::string why = explain_unreachable(cluster, *bound); !why.empty())
    return Fault{cluster.bind.empty() ? "cluster.nodes" : "cluster.bind", why};
  for (const raft::Server& server : cluster.nodes) {
    const auto ip = transport::parse_ip_address("", server.address);
    if (!ip || server.id == cluster.node) continue;
    if (const std::string why = explain_unreachable(cluster, *ip); !why.empty())
      return Fault{"cluster.nodes", why};
  }
  return std::nullopt;
}

constexpr uint64_t kLagBytesMin = 64ull << 10, kLagBytesMax = 1ull << 40;

MaybeFault find_fault_of_cluster(const ClusterConfig& cluster) {
  if (!cluster.is_set())
    return cluster.nodes.empty() && cluster.node == 0
               ? MaybeFault{}
               : Fault{"cluster.id",
                       "expected the name of the cluster, because cluster.node or cluster.nodes is "
                       "set"};
  if (cluster.id.size() > 64)
    return Fault{"cluster.id", "expected up to 64 bytes, got " + std::to_string(cluster.id.size())};
  if (auto fault = find_fault_of_nodes(cluster)) return fault;
  if (auto fault = find_fault_of_binding(cluster)) return fault;
  if (cluster.key_file.empty())
    return Fault{"cluster.key_file",
                 "expected the path of a key file. Create one with `casbook cluster keygen FILE`"};
  if (!transport::parse_group_address("", cluster.group))
    return Fault{"cluster.group",
                 "expected a multicast address with a port, like \"239.192.7.1:7399\", got " +
                     base::quoted(cluster.group)};
  const Range ranges[] = {
      {"cluster.election_timeout", ms_of(cluster.election_timeout), 50, 60'000, as_duration},
      {"cluster.heartbeat", ms_of(cluster.heartbeat), 5, ms_of(cluster.election_timeout) / 3,
       as_duration},
      {"cluster.mtu", cluster.mtu, 576, 65'535, as_number},
      {"cluster.lag_soft_bytes", cluster.lag_soft_bytes, kLagBytesMin, kLagBytesMax,
       base::format_bytes},
      {"cluster.lag_hard_bytes", cluster.lag_hard_bytes, cluster.lag_soft_bytes, kLagBytesMax,
       base::format_bytes},
      {"cluster.digest_bytes_per_second", cluster.digest_bytes_per_second, 0, 1ull << 30,
       base::format_bytes},
  };
  return find_out_of(ranges);
}

MaybeFault find_fault_of_page_hosts(const std::vector<std::string>& hosts) {
  const auto is_of_name = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '-' || c == '.' || c == '_';
  };
  for (const std::string& name : hosts)
    if (name.empty() || !std::ranges::all_of(name, is_of_name))
      return Fault{
          "metrics.hosts",
          "expected a host name without a port, like \"pay-1.example\", got " + base::quoted(name)};
  return std::nullopt;
}

MaybeFault find_fault(const Config& config) {
  if (auto path = arena::book_path(config.create.directory, config.book); !path)
    return Fault{"book", "expected the name of a book, got " + base::quoted(config.book) + " (" +
                             path.error().detail + ")"};
  if (config.create.directory.empty()) return Fault{"arena.directory", "expected a directory"};
  if (config.journal.directory.empty())
    return Fault{"journal.directory", "this key is required. Set it to a directory on a disk"};
  if (const std::string& cold = config.journal.cold_directory; !cold.empty() && cold[0] != '/')
    return Fault{"journal.cold_directory", "expected an absolute path, got " + base::quoted(cold)};
  if (auto fault = find_out_of_range(config)) return fault;
  if (config.journal.segment_bytes % journal::kBlockBytes != 0)
    return Fault{"journal.segment", "expected a multiple of 4KiB, got " +
                                        base::format_bytes(config.journal.segment_bytes)};
  if (auto fault = find_fault_of_cluster(config.cluster)) return fault;
  const std::string& address = config.metrics.address;
  const auto parsed = parse_listen_address(address);
  if (!address.empty() &&
      (!parsed || parsed->port == 0 || !(parsed->is_loopback || config.metrics.is_public)))
    return Fault{"metrics.address",
                 "expected a loopback address with a port, like \"127.0.0.1:9464\", got " +
                     base::quoted(address) + ". Other IP addresses require metrics.public = true"};
  if (parsed && !parsed->is_loopback && !config.metrics.password_file.empty() &&
      !config.metrics.trusts_network)
    return Fault{"metrics.password_file",
                 "the password would cross the network in plain text. Use a loopback address "
                 "behind a proxy with TLS, or set metrics.trust_network = true"};
  if (auto fault = find_fault_of_page_hosts(config.metrics.hosts)) return fault;
  const std::string& level = config.log_level;
  if (level != "debug" && level != "info" && level != "warn" && level != "error")
    return Fault{"log.level", "expected debug, info, warn or error, got " + base::quoted(level)};
  return std::nullopt;
}

// "FILE:LINE: key: what", the line only where the key stands in the file.
Error fault_in(const std::string& path, const toml::table& file, const Fault& fault) {
  std::string where = path;
  if (const toml::node* node = file.at_path(fault.key).node())
    where += ":" + std::to_string(node->source().begin.line);
  return bad_argument(where + ": " + fault.key + ": " + fault.what);
}

Result<std::string> read_file(const std::string& path) {
  const arena::OsFile file(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!file.is_open() && errno == ENOENT)
    return Error{
        .code = Code::io_error,
        .detail = "the configuration file " + path +
                  " does not exist. Check the path, or create the file with `casbook init`"};
  if (!file.is_open()) return arena::os_error(errno, "cannot open the configuration file", path);
  std::string content;
  char piece[4096];
  for (;;) {
    const ssize_t bytes = read(file.fd(), piece, sizeof piece);
    if (bytes < 0) return arena::os_error(errno, "cannot read the configuration file", path);
    if (bytes == 0) return content;
    content.append(piece, static_cast<size_t>(bytes));
    if (content.size() > kFileBytesMax)
      return bad_argument(path +
                          ": expected a configuration file, but this file is larger than 1 MiB");
  }
}

}  // namespace

Result<Config> read_config(const std::string& path) {
  auto content = read_file(path);
  if (!content) return content.error();
  try {
    const toml::table file = toml::parse(*content, path);
    MaybeFault fault;
    Config config = read_tables(file, fault);
    if (!fault) fault = find_fault(config);
    if (fault) return fault_in(path, file, *fault);
    complete_memory_max(config);
    std::ostringstream text;
    text << toml::toml_formatter(file, toml::format_flags::indent_array_elements) << '\n';
    config.text = text.str();
    if (std::error_code unknown; std::filesystem::is_regular_file(path, unknown))
      config.file = std::filesystem::canonical(path, unknown);
    return config;
  } catch (const toml::parse_error& error) {
    return bad_argument(path + ":" + std::to_string(error.source().begin.line) + ": " +
                        std::string(error.description()));
  }
}

uint64_t cluster_number(const ClusterConfig& cluster) { return hash_of(cluster, 0); }
uint64_t journal_id_of(const ClusterConfig& cluster) { return hash_of(cluster, cluster.node); }
uint64_t hash_seed_of(const ClusterConfig& cluster) { return hash_of(cluster, UINT64_MAX); }

Result<void> check_config(const Config& config) {
  if (const auto fault = find_fault(config)) return bad_argument(fault->key + ": " + fault->what);
  return {};
}

}  // namespace casbook::daemon
