// A lease in a book of this host, which the process's renewal thread keeps.
#pragma once

#include "api/renewer.h"
#include "client/calls/holding.h"

namespace casbook::client {

class LocalHolding final : public Holding {
 public:
  // The handle must report its changes to `signal`.
  LocalHolding(const std::string& name, LeaseHandle handle, uint64_t backend, LossSignal signal)
      : Holding({name, handle.lease().token}, {}, backend, std::move(signal)),
        handle_(std::move(handle)) {}

  void watch() override {
    const std::lock_guard lock(mutex_);
    if (handle_) LeaseHandleAccess::watch(*handle_);
  }

  void stop() override {
    const std::lock_guard lock(mutex_);
    if (!handle_) return;
    const LeaseState state = read_state();
    last_ = {has_ended(state) ? state : LeaseState::released, handle_->lease()};
    handle_.reset();
  }

  void note_release(bool was_held) override {
    const std::lock_guard lock(mutex_);
    if (!std::exchange(has_sent_release_, true) && !was_held && last_.state == LeaseState::released)
      last_.state = LeaseState::revoked;
  }

 private:
  // The book forgets how a grant has ended when a later one is released.
  LeaseState read_state() const {
    const LeaseState state = handle_->state();
    return state == LeaseState::released ? LeaseState::revoked : state;
  }

  LeaseStatus read_status() override {
    const std::lock_guard lock(mutex_);
    return handle_ ? LeaseStatus{read_state(), handle_->lease(), handle_->remaining()} : last_;
  }

  std::mutex mutex_;
  std::optional<LeaseHandle> handle_;
  LeaseStatus last_;
  bool has_sent_release_ = false;
};

}  // namespace casbook::client
