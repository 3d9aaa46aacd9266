// The ways to take a lease behind one interface: a session, the real client, and CASBOOK.LOCK.
#pragma once

#include <casbook/client.h>

#include "machine/support/gateways.h"

namespace casbook::machine {

// One request for a lease.
struct Claim {
  std::string lease;
  uint32_t permits = 1;
  std::string label{};  // It is unique, and becomes a part of the lease's value.
  std::chrono::milliseconds ttl = std::chrono::hours(1);
  std::chrono::milliseconds wait{};
  std::chrono::milliseconds timeout = std::chrono::seconds(30);  // in addition to `wait`
  std::stop_token stop{};
  // Only a client uses these two. With a second name, it takes both as one lock.
  std::string owner{};
  std::string second_lease{};
};

// A grant, as its caller sees it.
class Holder {
 public:
  virtual ~Holder() = default;

  virtual Position token() const = 0;
  // Returns whether the caller may still rely on the lease. Any thread may ask.
  virtual bool believes() const = 0;
  // Returns whether the book has confirmed that the lease was held and is now released.
  virtual bool release(std::chrono::milliseconds timeout) = 0;
  // Returns null unless the grant is a client's.
  virtual const client::HeldLease* find_held_lease() const { return nullptr; }
};
using HolderPtr = std::shared_ptr<Holder>;

enum class LockerKind { session, by_name, by_url, plain, count };

// Any number of threads may share it. It must outlive its holders.
class Locker {
 public:
  // A kind that needs a host or a gateway draws one. Only opening a client can fail.
  static Result<std::unique_ptr<Locker>> open(LockerKind kind, Site& site, Gateways& gateways);
  static Result<std::unique_ptr<Locker>> open_on(LockerKind kind, const Host& host);
  virtual ~Locker() = default;

  LockerKind kind() const { return kind_; }
  const std::string& name() const { return name_; }
  // Returns how often its host has lost power, which its process would not have survived.
  uint64_t count_deaths() const { return host_ ? host_->memory_losses() : 0; }

  virtual Result<HolderPtr> acquire(const Claim& claim) = 0;
  // Returns null unless it is a client.
  virtual client::Client* find_client() { return nullptr; }

 protected:
  Locker(LockerKind kind, std::string name, const Host* host = nullptr)
      : kind_(kind), name_(std::move(name)), host_(host) {}

 private:
  const LockerKind kind_;
  const std::string name_;
  const Host* const host_;
};

}  // namespace casbook::machine
