#include "cli/apply/cluster_turn.h"

#include "shared/output.h"

namespace casbook::cli {

Result<std::unique_ptr<ClusterTurn>> ClusterTurn::take(const Book& observed,
                                                       const std::string& name,
                                                       const std::string& directory) {
  constexpr std::string_view kTurnLease = "casbook.apply.pain.001";
  if (!observed.activity().cluster.forwards) return std::unique_ptr<ClusterTurn>();
  auto book = Book::attach(name, directory);
  auto session = book ? book->open_session() : book.error();
  if (!session) return session.error();
  AcquireOptions options{.ttl = std::chrono::minutes(1)};
  auto lease = LeaseHandle::acquire(*session, kTurnLease, options, {.thread = true});
  if (!lease && lease.error().code == Code::lease_held) {
    print_error("waiting for another casbook apply, which may be paying the same message");
    options.wait = kLeaseTtlMax;
    lease = LeaseHandle::acquire(*session, kTurnLease, options, {.thread = true});
  }
  if (!lease) return lease.error();
  return std::unique_ptr<ClusterTurn>(new ClusterTurn(std::move(*lease)));
}

}  // namespace casbook::cli
