// The lock of lock_messages() covers one host. Where other hosts can pay, an `apply` of a pain.001
// also takes its turn in the whole cluster.
#pragma once

#include <memory>

#include <casbook/book.h>
#include <casbook/lease_handle.h>

namespace casbook::cli {

class ClusterTurn {
 public:
  // Returns whether this host forwards, or a run through a gateway has the turn.
  static bool is_needed(const Book& observed);
  // Waits for the turn.
  static Result<std::unique_ptr<ClusterTurn>> take(const std::string& name,
                                                   const std::string& directory);

 private:
  explicit ClusterTurn(LeaseHandle lease) : lease_(std::move(lease)) {}

  LeaseHandle lease_;
};

}  // namespace casbook::cli
