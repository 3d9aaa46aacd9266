// Keeps the file of daemon/runtime/members_file.h up to date while a node lives. Used by the main
// thread only.
#pragma once

#include "daemon/runtime/members_file.h"
#include "maintenance/host/config.h"
#include "node/node.h"

namespace casbook::daemon {

class PublishedMembers {
 public:
  explicit PublishedMembers(const Config& config) : config_(config) {}
  // Removes the file. A gateway keeps what it has read.
  ~PublishedMembers();
  PublishedMembers(const PublishedMembers&) = delete;
  PublishedMembers& operator=(const PublishedMembers&) = delete;

  // Notes the members and their addresses. The caller holds the node's mutex.
  void look(const replicate::Node& node);
  // Writes the file if the members have changed. Once a second it also repairs a file that was
  // removed or could not be written, and follows the book's permissions. Needs no mutex.
  void publish(int64_t now_ns);

 private:
  const Config& config_;
  MemberAddresses members_;
  int64_t due_ns_ = INT64_MAX;
  bool is_failing_ = false;
};

}  // namespace casbook::daemon
