// A lease of the client for payment services, by the book's name or by a gateway's URL. The threads
// of a process share one client.
#include <casbook/client.h>

#include "locks/service.h"

namespace casbook::locks {
namespace {

class ClientLock : public Lock {
 public:
  ClientLock(Result<client::Client>& opened, const Place& place)
      : client_(opened ? &*opened : nullptr),
        request_{.name = place.name,
                 .ttl = std::chrono::milliseconds(place.ttl_ms),
                 .wait = std::chrono::milliseconds(kPatienceMs)} {}

  bool lock() override {
    if (!client_) return false;
    const auto granted = client_->call(request_);
    if (granted) lease_ = *granted;
    return static_cast<bool>(granted);
  }
  bool unlock() override {
    return lease_ && client_->call(client::ReleaseLease{*lease_}) &&
           lease_->state() == LeaseState::released;
  }

 private:
  client::Client* client_;
  client::AcquireLease request_;
  std::optional<client::HeldLease> lease_;
};

}  // namespace

std::unique_ptr<Lock> connect_casbook_client(const Place& place) {
  static Result<client::Client> opened = client::Client::open(place.address);
  return std::make_unique<ClientLock>(opened, place);
}

}  // namespace casbook::locks
