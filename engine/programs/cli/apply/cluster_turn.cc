#include "cli/apply/cluster_turn.h"

#include "service/message_lock.h"
#include "shared/output.h"

namespace casbook::cli {

Result<LeaseHandle> take_cluster_turn(const std::string& name, const std::string& directory) {
  auto book = Book::attach(name, directory);
  auto session = book ? book->open_session() : book.error();
  if (!session) return session.error();
  AcquireOptions options{.ttl = std::chrono::minutes(1)};
  auto lease = LeaseHandle::acquire(*session, service::kMessageLease, options, {.thread = true});
  if (!lease && lease.error().code == Code::lease_held) {
    print_error(service::kWaitingForMessage);
    options.wait = kLeaseTtlMax;
    lease = LeaseHandle::acquire(*session, service::kMessageLease, options, {.thread = true});
  }
  return lease;
}

bool needs_cluster_turn(const Book& observed) {
  const ClusterStatus cluster = observed.activity().cluster;
  if (cluster.forwards) return true;
  // An expired lease counts too, because its token guards payments until it is taken over.
  return (!cluster.clustered || cluster.leads) &&
         !observed.lease_holders(service::kMessageLease).empty();
}

}  // namespace casbook::cli
