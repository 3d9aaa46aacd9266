// The lock of lock_messages() covers one host. Where every host can pay, an `apply` of a pain.001
// also takes its turn in the whole cluster.
#pragma once

#include <memory>

#include <casbook/book.h>
#include <casbook/lease_handle.h>

namespace casbook::cli {

class ClusterTurn {
 public:
  // Waits for the turn. Returns null if this host does not forward.
  static Result<std::unique_ptr<ClusterTurn>> take(const Book& observed, const std::string& name,
                                                   const std::string& directory);

 private:
  explicit ClusterTurn(LeaseHandle lease) : lease_(std::move(lease)) {}

  LeaseHandle lease_;
};

}  // namespace casbook::cli
