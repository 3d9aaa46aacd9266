#include "daemon/cluster/published_members.h"

#include "arena/arena.h"
#include "arena/beside_book.h"
#include "arena/members_path.h"
#include "support/event_log.h"

namespace casbook::daemon {

namespace {

constexpr int64_t kMembersCheckNs = 1'000'000'000;

}  // namespace

PublishedMembers::~PublishedMembers() {
  unlink(arena::members_path(config_.create.directory, config_.book).c_str());
}

void PublishedMembers::look(const replicate::Node& node) {
  MemberAddresses members;
  for (const raft::Server& server : node.rules().configuration().servers) {
    // The log may not have a member's new address yet.
    const std::string in_use = node.transport().address_of(server.id);
    members[server.id] = in_use.empty() ? server.address : in_use;
  }
  if (members == members_) return;
  members_ = std::move(members);
  due_ns_ = 0;
}

void PublishedMembers::publish(int64_t now_ns) {
  if (now_ns < due_ns_) return;
  due_ns_ = now_ns + kMembersCheckNs;
  const std::string& directory = config_.create.directory;
  if (read_members_file(directory, config_.book) == members_) {
    if (const auto book_path = arena::book_path(directory, config_.book))
      arena::share_like_book(arena::members_path(directory, config_.book), *book_path);
    return;
  }
  const auto written = write_members_file(directory, config_.book, members_);
  if (!written && !is_failing_)
    log_event(Severity::warn, "members_not_published", {{"error", written.error().message()}});
  is_failing_ = !written;
}

}  // namespace casbook::daemon
