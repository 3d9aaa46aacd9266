// etcd's own lock service, through its JSON gateway: the server keeps the line.
#include "etcd_gateway.h"
#include "locks/service.h"

namespace casbook::locks {
namespace {

class EtcdLock : public Lock {
 public:
  explicit EtcdLock(const Place& place)
      : gateway_(place.address, kPatienceMs),
        name_(bench::base64(place.name)),
        lease_(gateway_.ask("lease/grant", {{"TTL", place.ttl_ms / 1000}}).value("ID", "")) {}

  bool lock() override {
    key_ = gateway_.ask("lock/lock", {{"name", name_}, {"lease", lease_}}).value("key", "");
    return !key_.empty();
  }
  bool unlock() override { return gateway_.ask("lock/unlock", {{"key", key_}}).contains("header"); }

 private:
  bench::Gateway gateway_;
  std::string name_, lease_, key_;
};

}  // namespace

std::unique_ptr<Lock> connect_etcd(const Place& place) {
  [[maybe_unused]] static const CURLcode once = curl_global_init(CURL_GLOBAL_DEFAULT);
  return std::make_unique<EtcdLock>(place);
}

}  // namespace casbook::locks
