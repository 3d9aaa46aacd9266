#include "cli/apply/apply_leader.h"

#include "journal/configuration_file.h"
#include "journal/directory_storage.h"
#include "raft/configuration.h"
#include "service/asked_to_write.h"

namespace casbook::cli {

namespace {

bool does_another_lead(const ClusterStatus& cluster) {
  return cluster.leader != 0 && cluster.leader != cluster.node;
}

// Only the journal has the addresses of the members, and not every user may read it.
raft::Configuration read_kept_members(const std::string& directory) {
  const auto storage = journal::DirectoryStorage::observe(directory);
  if (!storage) return {};
  const auto kept = journal::read_configuration(**storage);
  if (!kept) return {};
  const auto members = raft::decode_configuration(kept->body);
  return members ? *members : raft::Configuration{};
}

}  // namespace

std::string explain_leader(const std::string& book, const std::string& directory) {
  const auto observed = Book::observe(book, directory);
  const BookStatus status = observed ? observed->status() : BookStatus{};
  const ClusterStatus& cluster = status.cluster;
  if (!cluster.clustered)
    return "the rows were not synced to disk in time (daemon: " + status.journal.state +
           "): apply the same file again";
  if (cluster.leads || does_another_lead(cluster))
    return "a majority of the cluster did not acknowledge the rows in time: apply the same file "
           "again";
  const raft::Configuration members = read_kept_members(status.journal.directory);
  std::string others;
  for (const NodeStatus& node : cluster.nodes) {
    if (node.is_self) continue;
    others += (others.empty() ? "node " : " or node ") + std::to_string(node.id);
    if (const raft::Server* member = members.find(node.id)) others += " at " + member->address;
  }
  return "this host knows of no leader (daemon: " + status.journal.state +
         "): run casbook cluster status on " + (others.empty() ? "another host" : others) +
         ", and apply the same file again";
}

Result<void> expect_leading(const Book& book, const ApplyTarget& target) {
  if (service::await_leading(book, std::chrono::steady_clock::now() + target.timeout())) return {};
  return Error{.code = Code::not_leader,
               .detail = explain_leader(target.book(), target.directory())};
}

}  // namespace casbook::cli
