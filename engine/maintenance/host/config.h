// The daemon's configuration: a TOML file, or defaults. engine/docs/reference lists the keys.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include <casbook/book.h>

#include "migration/formats/deleted_keys.h"
#include "raft/rules.h"

namespace casbook::daemon {

struct MetricsConfig {
  std::string address{};  // "127.0.0.1:9464"; empty: off
  bool is_public = false;  // the address may be another than of the loopback interface
  std::vector<std::string> hosts{};  // further host names under which the page is served
  std::string password_file{};       // empty: there is no login
  bool trusts_network = false;       // the password may travel beyond loopback
};

struct JournalConfig {
  std::string directory{};               // of journal and checkpoints
  uint64_t segment_bytes = 64ull << 20;  // 4 MiB to 4 GiB
  // A record that nobody waits for is written after this time at the latest. 1 ms to 10 s.
  std::chrono::milliseconds flush_interval{5};
  // For how long waiting callers and the collector poll before they sleep. 0 to 10,000.
  uint64_t spin_us = 0;
  bool direct = true;  // O_DIRECT where the file system can
  bool in_memory = false;  // for tests: a directory in memory is taken, and nothing is durable
  std::string cold_directory{};  // for archive files that are older than `cold_after`
  std::chrono::milliseconds cold_after{std::chrono::days(90)};
};

struct CheckpointConfig {
  uint64_t every_bytes = 1ull << 30;                       // of journal; 0: never by size
  std::chrono::milliseconds every{std::chrono::hours(1)};  // 0: never by time
  bool is_proportional = true;  // `every_bytes` was not configured, and grows with the book
};

struct ScrubConfig {
  std::chrono::milliseconds every{std::chrono::hours(1)};  // between two passes; 0: no scrub
  uint64_t bytes_per_second = 16ull << 20;                 // 0: no limit
};

// Hosts that keep one book together. The same on all of them but `node`, `bind` and
// `interface`.
struct ClusterConfig {
  std::string id{};                        // 1 to 64 bytes; empty: no cluster
  uint64_t node = 0;                       // this one, among `nodes`
  // Three or five; addresses "10.0.0.1:7400". Of an empty directory only: later the log says it.
  std::vector<raft::Server> nodes{};
  std::string bind{};                      // for UDP and TCP; empty: see bind_address.h
  std::string interface {};                // its address, for multicast; empty: that of the node
  // The port is below the nodes' usual ones, which a node with a wildcard could not bind beside it.
  std::string group = "239.192.7.1:7399";
  bool is_multicast = true;  // to each node that it reaches; false: to none
  std::string key_file{};
  // Without a sign of the leader for so long a node asks for votes. 50 ms to 60 s.
  std::chrono::milliseconds election_timeout{150};
  std::chrono::milliseconds heartbeat{30};  // at most a third of that
  uint64_t mtu = 1500;                      // of the path between the nodes; 576 to 65535
  // This node is new, and waits for `casbook cluster add`: its journal begins with a copy of another's.
  // Then `nodes` are those to ask and itself.
  bool is_joining = false;
  uint64_t catch_up_bytes_per_second = 64ull << 20;  // of each copy that it gives; 0: no bound
  // A follower is slowed down for from the first on, and left out beyond the second; of bytes of
  // entries that it is behind. 64 KiB to 1 TiB.
  uint64_t lag_soft_bytes = 16ull << 20, lag_hard_bytes = 256ull << 20;
  // Of cells that are compared with the other nodes' while this one leads. Up to 1 GiB; 0: none are.
  uint64_t digest_bytes_per_second = 8ull << 20;
  uint64_t preferred_leader = 0;  // the node to which this one hands the lead; 0: none
  bool rebuilds_diverged = true;   // this host replaces a diverged book without an operator

  bool is_set() const { return !id.empty(); }
};

// These are derived from the cluster's name, so that all nodes compute the same values.
uint64_t cluster_number(const ClusterConfig& cluster);
uint64_t journal_id_of(const ClusterConfig& cluster);
uint64_t hash_seed_of(const ClusterConfig& cluster);

struct Config {
  std::string book;        // its name
  CreateOptions create{};  // of a book that is not there yet; its directory too
  bool has_mode = false;   // create.mode was configured: it wins over one that the journal recorded
  bool omits_memory_max = false;  // arena.memory_max has this host's default
  std::vector<migration::DeletedKey> deleted_keys{};  // those that the file has
  std::vector<std::string> arena_keys{};  // the keys that the file's table [arena] has
  bool has_gateway = false;               // the file has a table [gateway]
  // Tables grow while the book has at most this size. read_config() and serve() replace 0 with
  // the default (memory_defaults.h).
  uint64_t memory_bytes_max = 0;
  JournalConfig journal{};
  CheckpointConfig checkpoint{};
  ScrubConfig scrub{};
  MetricsConfig metrics{};
  ClusterConfig cluster{};
  std::string log_level = "info";  // debug, info, warn, error
  // The file's keys without its comments. Secrets are in other files, which these keys name.
  std::string text{};
  std::string file{};  // its path without links; empty unless it is a regular file
};

// bad_argument: names the file, the line, the key and what was expected, also for a key that is
// none; io_error, no_permission: the file cannot be read.
Result<Config> read_config(const std::string& path);
// bad_argument, naming the key: a value out of its range, a book without a name, a journal without
// a directory, a metrics address that is not of the loopback interface.
Result<void> check_config(const Config& config);

}  // namespace casbook::daemon
