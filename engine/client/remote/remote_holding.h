// A lease behind a gateway.
#pragma once

#include "client/calls/backend.h"

namespace casbook::client {

// Its entry makes the request safe to repeat.
service::LockRequest make_lock_request(service::LockAction action, const std::string& name,
                                       const HolderId& holder);
GatewayRequest write_lock_request(const service::LockRequest& request);

// Times are of the boot clock, and are read before a request is sent. So the lease never ends
// earlier in the book than here, unless it is revoked.
class RemoteHolding final : public Holding {
 public:
  RemoteHolding(Fence fence, HolderId holder, std::chrono::milliseconds ttl, int64_t sent_ns,
                uint64_t backend)
      : Holding(std::move(fence), std::move(holder), backend), ttl_(ttl), confirmed_ns_(sent_ns) {}

  // The renewal fails if the lock has another token, as after a move of its slot.
  GatewayRequest write_renewal() const;
  int64_t expires_ns();
  // Returns nothing once the lease has ended.
  std::optional<int64_t> renewal_due_ns();
  // Returns false if the reply says nothing about the lease.
  bool take_renewal(const Result<service::LockRequest::Answer>& reply, int64_t sent_ns);
  void note_superseded() override;
  void stop() override;
  void note_release(bool was_held) override;

 private:
  LeaseStatus read_status() override;
  LeaseStatus judge();

  const std::chrono::milliseconds ttl_;
  std::mutex mutex_;
  int64_t confirmed_ns_;
  int64_t answered_ns_ = confirmed_ns_;
  bool is_revoking_ = false;
  bool has_sent_release_ = false;
  std::optional<LeaseState> end_;
};

}  // namespace casbook::client
