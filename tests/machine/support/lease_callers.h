// Threads that compete for a few leases through all kinds of lockers. They give up waits, close
// their clients, re-enter, pay under their leases and have them revoked.
#pragma once

#include <thread>

#include "machine/support/lease_model.h"

namespace casbook::machine {

class LeaseCallers {
 public:
  // Opens a session and a client by name on each host, and two clients by URL.
  LeaseCallers(Site& site, Gateways& gateways, LeaseModel& model);

  // Starts the threads. The site counts as faulty from now on.
  void start();
  // From now on, a request must end with a grant, or because its wait is over or cancelled.
  void set_healthy();
  // Lets each thread finish its claim. Precondition: the site is healthy.
  void finish();
  // Fails unless every lease becomes free, and stays so. It revokes the grants that are excused.
  // Precondition: the threads have finished.
  void check_leases_free();

 private:
  bool was_healthy_since(int64_t ns) const { return healthy_since_ns_ <= ns; }
  std::chrono::milliseconds draw_timeout();
  Claim draw_claim();
  Locker& any_client();

  Result<HolderPtr> acquire(Locker& locker, Claim& claim);
  void run_claim(Locker& locker, Claim& claim);
  void run_claim_until_close(Claim& claim);
  void run_claims();

  // These are what a holder does.
  std::optional<Code> pay_under(const Claim& claim, const Holder& holder);
  void pay_as_holder(const Claim& claim, const Holder& holder);
  void reenter(Locker& locker, const Claim& claim, const Holder& holder);
  void await_revocation(const Claim& claim, const client::HeldLease& lease);
  Result<Revoked> revoke(const client::Fence& fence, std::chrono::milliseconds grace);

  Site& site_;
  Gateways& gateways_;
  LeaseModel& model_;
  test::Random& random_ = scheduler().random();
  std::vector<std::unique_ptr<Locker>> sessions_;
  std::vector<std::unique_ptr<Locker>> clients_;
  uint64_t payments_ = 0;
  int64_t healthy_since_ns_ = 0;
  bool is_finishing_ = false;
  size_t running_count_ = 0;
  std::vector<std::thread> threads_;
};

}  // namespace casbook::machine
