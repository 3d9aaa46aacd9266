// A lease of a client, as its backend keeps it.
#pragma once

#include <functional>
#include <span>
#include <stop_token>

#include <casbook/client_requests.h>

#include "base/fork_mark.h"

namespace casbook::client {

// Returns "HOST pid N", followed by the request's value. It fits into the lease beside the name.
std::string describe_holder(const AcquireLease& request);

// The holder that the book knows. Each acquisition that may have been granted has a new ID.
struct HolderId {
  uint64_t id = 0;
  std::string description{};
};

// Tells of the loss of a lease. Copies share their state. Thread-safe.
class LossSignal {
 public:
  using Callback = std::stop_callback<std::function<void()>>;

  void report(LeaseState state) const {
    if (state == LeaseState::revoking || has_ended(state)) std::stop_source(lost_).request_stop();
    if (has_ended(state)) std::stop_source(ended_).request_stop();
  }
  // The callbacks of these two may run under any mutex of the client, and must not use the lease.
  std::stop_token lost() const { return lost_.get_token(); }
  std::stop_token ended() const { return ended_.get_token(); }

 private:
  std::stop_source lost_;
  std::stop_source ended_;
};

// Passes on to one signal what another reports, for as long as it exists.
class LossRelay {
 public:
  LossRelay(const LossSignal& from, const LossSignal& to)
      : on_loss_(from.lost(), [to] { to.report(LeaseState::revoking); }),
        on_end_(from.ended(), [to] { to.report(LeaseState::expired); }) {}

 private:
  const LossSignal::Callback on_loss_;
  const LossSignal::Callback on_end_;
};

// A granted lease, which the backend renews until stop(). Thread-safe.
class Holding {
 public:
  // `backend` is the number of the backend that has made it.
  Holding(Fence fence, HolderId holder, uint64_t backend, LossSignal signal = {})
      : fence_(std::move(fence)),
        holder_(std::move(holder)),
        backend_(backend),
        signal_(std::move(signal)) {}
  virtual ~Holding() = default;
  static const std::shared_ptr<Holding>& of(const HeldLease& lease) { return lease.holding_; }

  const Fence& fence() const { return fence_; }
  const HolderId& holder() const { return holder_; }
  uint64_t backend() const { return backend_; }
  const LossSignal& signal() const { return signal_; }
  // Returns whether it stands for an acquisition whose outcome is unknown. Its release also has to
  // end the attempts that may still be under way.
  bool is_in_doubt() const { return fence_.token == Position{}; }

  LeaseStatus status();
  bool wait_for_loss(std::chrono::milliseconds wait, const std::stop_token& stop);
  // HeldLeases releases a lease whose signal has ended.
  void release_soon() const {
    if (!mark_.is_forked()) signal_.report(LeaseState::released);
  }
  // Returns none unless it stands for several leases.
  virtual std::span<const HeldLease> members() const { return {}; }
  // Makes the signal prompt from now on, even if the program does not read the status.
  virtual void watch() {}
  // Learns from a declined payment that the lease has another token.
  virtual void note_superseded() {}
  // Ends the renewals. The state has ended afterwards.
  virtual void stop() {}
  // The first release that may have run can show that the lease had been lost before.
  virtual void note_release(bool /*was_held*/) {}

 private:
  virtual LeaseStatus read_status() { return {}; }

  const Fence fence_;
  const HolderId holder_;
  const uint64_t backend_;
  const LossSignal signal_;
  const base::ForkMark mark_;
};
using HoldingPtr = std::shared_ptr<Holding>;

}  // namespace casbook::client
