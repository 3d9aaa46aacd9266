// Raises a trouble (troubles.h) for each member that is not participating in the cluster, with the
// most likely cause and its remedy.
#pragma once

#include <set>

#include "maintenance/host/config.h"
#include "maintenance/host/troubles.h"
#include "node/node.h"

namespace casbook::daemon {

// Returns the settings that must match on all hosts, as "book=demo,arena.accounts=64,...".
std::string describe_settings(const journal::BookShape& shape);

class Diagnosis {
 public:
  // `settings` is this node's result of describe_settings().
  Diagnosis(const Config& config, std::string settings)
      : config_(config), settings_(std::move(settings)) {}
  ~Diagnosis();
  Diagnosis(const Diagnosis&) = delete;
  Diagnosis& operator=(const Diagnosis&) = delete;

  // Raises and clears troubles, at most four times a second. Requires the node's mutex.
  void look(const replicate::Node& node, const transport::ClusterKeys& keys, int64_t now_ns);

 private:
  struct Peer {
    uint64_t id = 0;
    std::string address;
    std::string name() const { return "node " + std::to_string(id) + " at " + address; }
  };
  void explain(const Peer& peer, const transport::Refusal& refusal,
               const transport::ClusterKeys& keys);
  void compare_files(uint64_t node, const std::string& theirs);
  void explain_version(const Peer& peer, uint64_t version);
  void explain_disk(uint64_t node, const transport::DiskNotice& notice);
  void raise(const char* name, uint64_t node, Severity severity, std::string text);

  const Config& config_;
  const std::string settings_;
  int64_t next_ns_ = 0;
  std::map<uint64_t, int64_t> member_since_ns_;
  std::set<std::pair<std::string, std::string>> standing_;  // name and subject
};

}  // namespace casbook::daemon
