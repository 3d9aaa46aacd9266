#include "daemon/cluster/diagnosis.h"

#include <cstring>
#include <sstream>

#include "daemon/cluster/host_settings.h"

namespace casbook::daemon {

using transport::Refusal;

namespace {

constexpr int64_t kDiagnosisEveryNs = 250 * base::kNsPerMs;
// A restart takes less. A peer that is refused greets six times a second.
constexpr int64_t kSilenceNs = 2000 * base::kNsPerMs, kRefusalKeptNs = 5000 * base::kNsPerMs;
constexpr const char* kHowToEmpty = "move its journal directory away, `casbook destroy` its book";

// Returns the settings of `some` that `other` does not have.
std::string settings_beyond(const std::string& some, const std::string& other) {
  const std::string all = "," + other + ",";
  std::string beyond;
  std::istringstream list(some);
  for (std::string setting; std::getline(list, setting, ',');)
    if (all.find("," + setting + ",") == std::string::npos)
      beyond += (beyond.empty() ? "" : ", ") + setting;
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
       << ",arena.window=" << header.geometry.window_ms / 1000 << "s"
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
  const auto before = std::exchange(standing_, {});
  auto refusals = node.transport().refusals();
  const auto members = node.nodes();
  for (const auto& member : std::span(members).subspan(1)) {
    Refusal& refusal = refusals[member.id];
    // A host with another disk ends at once, and that stays the reason of its silence.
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
      return raise("node_silent", peer.id, Severity::warn,
                   peer.name() +
                       " is not heard: start its daemon; if that runs, compare its address in "
                       "cluster.nodes on both hosts, and let UDP and TCP pass on that port; "
                       "if a majority of the disks is lost for good, see casbook cluster recover");
    case Refusal::Reason::version:
      return explain_version(peer, refusal.number);
    case Refusal::Reason::group:
      return say("other_cluster", "has another cluster.id than this host's, " + config_.cluster.id +
                                      ": correct it on the odd host, " + kHowToEmpty +
                                      ", and start it again");
    case Refusal::Reason::key:
      return say("other_key",
                 "seals with key " +
                     transport::text_of(static_cast<transport::KeyId>(refusal.number)) +
                     ", this host with " + transport::text_of(keys.sealing_id()) +
                     ": copy the group's cluster.key_file to the odd host, and start it again");
    case Refusal::Reason::deaf:
      return say("node_deaf",
                 "is heard, but its answers do not come: correct the address of node " +
                     std::to_string(config_.cluster.node) +
                     " in its cluster.nodes, and let UDP pass both ways");
    case Refusal::Reason::address:
      return say(
          "other_address",
          "says that its address is " + refusal.text +
              ": make cluster.nodes equal on all hosts, and start those again that were wrong");
    case Refusal::Reason::shape: {
      const std::string theirs = settings_beyond(refusal.text, settings_);
      return say("other_shape",
                 theirs.empty()
                     ? std::string("has the book of another backup, or a disk from before `cluster "
                                   "grow` or `cluster recover`: on the odd host, ") +
                           kHowToEmpty + ", and start it with join = true"
                     : "has " + theirs + ", this host " + settings_beyond(settings_, refusal.text) +
                           ": correct the odd host's configuration, " + kHowToEmpty +
                           ", and start it again; with join = true if the format differs");
    }
    case Refusal::Reason::disk: {
      const std::string advice = "it lost its disk: remove it, or give it a new id";
      const auto& [name, subject] =
          *standing_.emplace("disk_refused", std::to_string(peer.id)).first;
      return raise_trouble(
          {name, subject, Severity::error, peer.name() + " is refused, for " + advice},
          {{"node", peer.id}, {"advice", advice}});
    }
  }
}

void Diagnosis::compare_files(uint64_t node, const std::string& theirs) {
  const std::string differences = compare_host_settings(config_, theirs);
  if (differences.empty()) return;
  raise("config_differs", node, Severity::warn,
        "the file of node " + std::to_string(node) + " differs from this host's: " + differences +
            "; correct the odd one, and restart its daemon");
}

void Diagnosis::explain_version(const Peer& peer, uint64_t version) {
  const bool is_newer = version > transport::kWireVersion;
  const auto& [name, subject] =
      *standing_.emplace(is_newer ? "newer_node" : "older_node", std::to_string(peer.id)).first;
  const std::string text =
      peer.name() + (is_newer
                         ? " runs a later release than this host's, " CASBOOK_VERSION
                           ", and cannot work with it: upgrade this host"
                         : " runs release 0.1, which cannot work with this host's, " CASBOOK_VERSION
                           ": install this release there, and start it again");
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
              " has an older copy of its disk, and neither votes nor stands until it has caught up "
              "with a leader: if none is elected, start the hosts that are down, or run `casbook "
              "cluster recover`");
  if (notice.refused_leader == 0) return;
  const std::string from =
      notice.shared.value != 0 ? "from lsn " + std::to_string(notice.shared.lsn() + 1) + " " : "";
  raise("history_forked", node, Severity::error,
        name + " has acknowledged records, " + from + "up to lsn " +
            std::to_string(notice.last.lsn()) + " of term " + std::to_string(notice.last.term()) +
            ", that the leader lacks: an older copy of a disk elected it. That node does not "
            "follow and keeps its disk. List the payments there by `casbook journal dump`, send "
            "them to the leader again under their ids, then remove the node, " +
            kHowToEmpty + ", and add it with join = true");
}

}  // namespace casbook::daemon
