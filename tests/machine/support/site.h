// One host or a cluster, with tiny tables, a client, and a supervisor that restarts the daemons.
#pragma once

#include "machine/support/client.h"
#include "machine/support/faults.h"

namespace casbook::machine {

// The names of the daemon's threads for background work.
constexpr const char* kJobs[] = {"spiller", "id-merger",     "checkpoint", "indexer",
                                 "scrub",   "history-fetch", "archivist",  "index-merger"};

// Returns the settings of `casbook init`, with tables, files and intervals that are tiny.
daemon::Config make_tiny_config();

struct SiteOptions {
  uint64_t hosts = 1;
  daemon::Config config = make_tiny_config();
};

class Site {
 public:
  Site(const std::string& directory, const SiteOptions& options);

  std::deque<Host>& hosts() { return hosts_; }
  Host& any_host() { return hosts_[scheduler().random().below(hosts_.size())]; }
  bool is_cluster() const { return hosts_.size() > 1; }
  Faults& faults() { return faults_; }
  Client& client() { return client_; }

  // The functions below restart daemons and connect the client as needed. They fail the simulation
  // if the book makes no progress for three minutes.

  // Repeats `attempt` until it succeeds.
  void await(const std::string& what, const std::function<Result<void>()>& attempt);
  // Repeats `call` while it gets a transient refusal.
  void insist(const std::string& what, const Client::Call& call);
  Host& await_leader();
  void send_requests(uint64_t count);
  void await_durable();
  // Waits until every host has all that is durable now.
  void await_followers();
  // Waits until the daemons have no background work that is due.
  void await_jobs();

  // The supervisor leaves this host's daemon alone, until a repair waits for it. Null ends that.
  void keep_down(const Host* host) { kept_down_ = host; }
  // The supervisor never starts this host's daemon again, and await_followers() leaves it out.
  void abandon(const Host& host) { abandoned_.insert(&host); }
  bool is_abandoned(const Host& host) const { return abandoned_.contains(&host); }
  // Starts the daemons that are not running, and does not wait for them.
  void restart_daemons();

 private:
  std::deque<Host> hosts_;
  Faults faults_;
  Client client_;
  const Host* kept_down_ = nullptr;
  std::set<const Host*> abandoned_;
  std::map<const Host*, uint64_t> errors_at_start_;  // Faults::errors(), for each running daemon
};

}  // namespace casbook::machine
