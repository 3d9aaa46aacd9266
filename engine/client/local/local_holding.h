// A lease in a book of this host, which the process's renewal thread keeps.
#pragma once

#include "api/renewer.h"
#include "client/calls/backend.h"

namespace casbook::client {

class LocalHolding final : public Holding {
 public:
  LocalHolding(const std::string& name, LeaseHandle handle, const Backend& backend)
      : Holding({name, handle.lease().token}, backend), handle_(std::move(handle)) {}

  void stop() override {
    const std::lock_guard lock(mutex_);
    if (!handle_) return;
    const LeaseState state = handle_->state();
    last_ = {has_ended(state) ? state : LeaseState::released, handle_->lease()};
    handle_.reset();
  }

 private:
  LeaseStatus read_status() override {
    const std::lock_guard lock(mutex_);
    return handle_ ? LeaseStatus{handle_->state(), handle_->lease(), handle_->remaining()} : last_;
  }

  std::mutex mutex_;
  std::optional<LeaseHandle> handle_;
  LeaseStatus last_;
};

}  // namespace casbook::client
