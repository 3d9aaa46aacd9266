#include "daemon/cluster/diagnosis.h"

#include <cstring>
#include <sstream>

#include "daemon/cluster/host_settings.h"
#include "daemon/cluster/other_release.h"

namespace casbook::daemon {

using transport::Refusal;

namespace {

constexpr int64_t kDiagnosisEveryNs = 250 * base::kNsPerMs;
// A restart is shorter than kSilenceNs. A refused peer sends HELLO six times a second.
constexpr int64_t kSilenceNs = 2000 * base::kNsPerMs, kRefusalKeptNs = 5000 * base::kNsPerMs;
constexpr const char* kHowToEmpty =
    "move its journal directory away, run `casbook destroy` on its book";

// Returns the settings of `some` that `other` does not have.
std::string settings_beyond(const std::string& some, const std::string& other) {
  const std::string all = "," + other + ",";
  std::string beyond;
  std::istringstream list(some);
  for (std::string setting; std::getline(list, setting, ',');)
    if (!all.contains("," + setting + ",")) beyond += (beyond.empty() ? "" : ", ") + setting;
  return beyond;
}

}  // namespace

std::string describe_settings(const journal::BookShape& shape) {
  const arena::FixedHeader& header = shape.header;
  const auto* const name = reinterpret_cast<const char*>(header.book_name);
  std::ostringstream text;
  text << "book=" << std::string_view(name, strnlen(name, sizeof header.book_name))
       << ",arena.accounts=" << header.geometry.accounts
       << ",arena.payments=" << header.geometry.payments
       << ",arena.leases=" << header.geometry.leases << ",arena.ledgers=" << header.geometry.ledgers
       << ",arena.holds=" << 1000 * header.geometry.hold_thousands
       << ",format=" << header.format_version;
  return text.str().substr(0, transport::kSettingsBytesMax);
}

Diagnosis::~Diagnosis() {
  for (const auto& [name, subject] : standing_) clear_trouble(name, subject);
}

void Diagnosis::look(const replicate::Node& node, const transport::ClusterKeys& keys,
                     int64_t now_ns) {
  if (now_ns < next_ns_) return;
  next_ns_ = now_ns + kDiagnosisEveryNs;
  expire_refused_stream(now_ns);
  const auto before = std::exchange(standing_, {});
  auto refusals = node.transport().refusals();
  const auto members = node.nodes();
  for (const auto& member : std::span(members).subspan(1)) {
    Refusal& refusal = refusals[member.id];
    // A host with the wrong disk exits at once, so that remains the explanation of its silence.
    const bool is_of_disk = refusal.reason == Refusal::Reason::disk;
    if (!is_of_disk && now_ns - refusal.seen_ns > kRefusalKeptNs) refusal = {};
    const int64_t since_ns = member_since_ns_.try_emplace(member.id, now_ns).first->second;
    const bool is_silent = now_ns - std::max(since_ns, member.heard_ns) >= kSilenceNs;
    // Members ignore a node that they removed.
    const bool is_expected = !members.front().role && refusal.reason == Refusal::Reason::none;
    if (is_of_disk || (is_silent && !is_expected))
      explain({member.id, node.transport().address_of(member.id)}, refusal, keys);
    if (!is_silent) compare_files(member.id, node.transport().settings_of(member.id));
  }
  for (const auto& [id, notice] : node.history().notices()) explain_disk(id, notice);
  for (const auto& trouble : before)
    if (!standing_.contains(trouble)) clear_trouble(trouble.first, trouble.second);
}

void Diagnosis::raise(const char* name, uint64_t node, Severity severity, std::string text) {
  standing_.emplace(name, std::to_string(node));
  raise_trouble({name, std::to_string(node), severity, std::move(text)}, {{"node", node}});
}

void Diagnosis::explain(const Peer& peer, const Refusal& refusal,
                        const transport::ClusterKeys& keys) {
  const auto say = [&](const char* name, const std::string& text) {
    raise(name, peer.id, Severity::error, peer.name() + " " + text);
  };
  switch (refusal.reason) {
    case Refusal::Reason::none:
      return raise(
          "node_silent", peer.id, Severity::warn,
          peer.name() +
              " is not responding. Start its daemon. If the daemon is running, compare its address "
              "in cluster.nodes on both hosts, and allow UDP and TCP on that port. If a majority "
              "of the disks is permanently lost, see `casbook cluster recover`");
    case Refusal::Reason::version:
      return explain_version(peer, refusal.number);
    case Refusal::Reason::group:
      return say("other_cluster", "has a different cluster.id from this host's, which is " +
                                      config_.cluster.id +
                                      ". On the misconfigured host, correct cluster.id, " +
                                      kHowToEmpty + ", and restart its daemon");
    case Refusal::Reason::key:
      return say("other_key",
                 "uses key " + transport::text_of(static_cast<transport::KeyId>(refusal.number)) +
                     ", but this host uses " + transport::text_of(keys.sealing_id()) +
                     ". Copy the cluster's key file (cluster.key_file) to the host with the wrong "
                     "key, and restart its daemon");
    case Refusal::Reason::deaf:
      return say("node_deaf",
                 "can reach this host, but does not reply to it. Check the address of node " +
                     std::to_string(config_.cluster.node) +
                     " in its cluster.nodes, and allow UDP in both directions");
    case Refusal::Reason::address:
      return say("other_address", "reports its address as " + refusal.text +
                                      ". Make cluster.nodes the same on all hosts, and restart "
                                      "each daemon whose file you changed");
    case Refusal::Reason::shape: {
      const std::string theirs = settings_beyond(refusal.text, settings_);
      return say("other_shape",
                 theirs.empty()
                     ? std::string("and this host were restored from different backups, or one of "
                                   "them has a disk from before `cluster grow` or `cluster "
                                   "recover`. On the host with the wrong data, ") +
                           kHowToEmpty + ", and start its daemon with join = true"
                     : "has " + theirs + ", but this host has " +
                           settings_beyond(settings_, refusal.text) +
                           ". On the misconfigured host, correct the configuration, " +
                           kHowToEmpty +
                           ", and restart its daemon. If the format differs, also set join = true");
    }
    case Refusal::Reason::disk: {
      const std::string advice =
          "it has lost its disk. Remove it with `casbook cluster remove`, then add it again under "
          "a new ID";
      const auto& [name, subject] =
          *standing_.emplace("disk_refused", std::to_string(peer.id)).first;
      return raise_trouble(
          {name, subject, Severity::error, peer.name() + " is refused because " + advice},
          {{"node", peer.id}, {"advice", advice}});
    }
  }
}

void Diagnosis::compare_files(uint64_t node, const std::string& theirs) {
  const std::string differences = compare_host_settings(config_, theirs);
  if (differences.empty()) return;
  raise("config_differs", node, Severity::warn,
        "the configuration of node " + std::to_string(node) + " differs from this host's: " +
            differences + ". Correct the file that is wrong, and restart that host's daemon");
}

void Diagnosis::explain_version(const Peer& peer, uint64_t version) {
  const bool is_newer = version > transport::kWireVersion;
  const auto& [name, subject] =
      *standing_.emplace(is_newer ? "newer_node" : "older_node", std::to_string(peer.id)).first;
  const std::string text = peer.name() + " " + explain_other_release(version);
  raise_trouble({name, subject, is_newer ? Severity::error : Severity::warn, text},
                {{"node", peer.id},
                 {"address", peer.address},
                 {"version", version},
                 {"own_version", transport::kWireVersion},
                 {"upgrade", is_newer ? "this node" : "that node"}});
}

void Diagnosis::explain_disk(uint64_t node, const transport::DiskNotice& notice) {
  const std::string name = "node " + std::to_string(node);
  if (notice.is_older)
    raise("older_disk", node, Severity::warn,
          name +
              " is running on an older copy of its disk. It cannot vote or be elected until it has "
              "caught up with a leader. If no leader is elected, start the hosts that are down, or "
              "run `casbook cluster recover`");
  if (notice.refused_leader == 0) return;
  const std::string from =
      notice.shared.value != 0 ? "from lsn " + std::to_string(notice.shared.lsn() + 1) + " " : "";
  raise("history_forked", node, Severity::error,
        name + " has acknowledged records, " + from + "up to lsn " +
            std::to_string(notice.last.lsn()) + " of term " + std::to_string(notice.last.term()) +
            ", that the leader lacks, because a node with an older copy of its disk voted for that "
            "leader. To preserve these records, " +
            name +
            " does not follow the leader. Pass a copy of its journal to `casbook journal "
            "carry-over` on the leader. Then remove the node, " +
            kHowToEmpty + ", and add it with join = true");
}

}  // namespace casbook::daemon
