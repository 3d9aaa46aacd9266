// Leases behind a gateway, and the thread that renews all of a client's leases in one pipeline.
#pragma once

#include <condition_variable>
#include <thread>

#include "client/remote/remote_book.h"

namespace casbook::client {

// Returns CASBOOK.LOCK, .RENEW or .UNLOCK. Its ENTRY makes it safe to repeat.
GatewayRequest write_lock_command(const char* verb, const std::string& name, uint64_t owner,
                                  std::chrono::milliseconds ttl = {});

// Times are of the boot clock, and are read before a request is sent. So the lease never ends
// earlier in the book than here, unless it is revoked.
class RemoteHolding final : public Holding {
 public:
  RemoteHolding(Fence fence, uint64_t owner, std::chrono::milliseconds ttl, int64_t sent_ns,
                const Backend& backend)
      : Holding(std::move(fence), backend), owner_(owner), ttl_(ttl), confirmed_ns_(sent_ns) {}

  uint64_t owner() const { return owner_; }
  std::chrono::milliseconds ttl() const { return ttl_; }
  // Returns nothing once the lease has ended.
  std::optional<int64_t> renewal_due_ns();
  int64_t renewal_pause_ns() const;
  // Returns false if the reply says nothing about the lease.
  bool take_renewal(const Result<RespValue>& reply, int64_t sent_ns);
  void stop() override;
  // The first release can show that the lease was lost after its last renewal.
  void note_release(bool was_held);

 private:
  LeaseStatus read_status() override;
  LeaseStatus judge();

  const uint64_t owner_;
  const std::chrono::milliseconds ttl_;
  std::mutex mutex_;
  int64_t confirmed_ns_;
  int64_t answered_ns_ = confirmed_ns_;
  bool is_revoking_ = false;
  bool has_sent_release_ = false;
  std::optional<LeaseState> end_;
};

// Thread-safe. The thread ends when the book's `stop` is requested.
class RemoteRenewals {
 public:
  explicit RemoteRenewals(RemoteBook& book);
  ~RemoteRenewals() { join(); }

  // Errors: no_memory.
  Result<void> add(const std::shared_ptr<RemoteHolding>& lease);
  void join();

 private:
  using Leases = std::vector<std::shared_ptr<RemoteHolding>>;

  void run();
  Leases await_due();
  bool try_renew(const Leases& leases);

  const std::stop_token stop_;
  RemoteLine line_;
  std::mutex mutex_;
  std::condition_variable_any added_;
  std::vector<std::weak_ptr<RemoteHolding>> leases_;
  int64_t wake_ns_ = 0;
  std::thread thread_;
};

}  // namespace casbook::client
