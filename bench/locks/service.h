// One named lock of a lock service, waited for in the way that the service provides.
#pragma once

#include <memory>
#include <string>

namespace casbook::locks {

struct Place {
  std::string address;  // HOST:PORT, or the name or URL of a book
  std::string name;
  int64_t ttl_ms = 0;
};

// A connection of one thread. Both calls return false after a failure.
class Lock {
 public:
  Lock() = default;
  virtual ~Lock() = default;
  Lock(const Lock&) = delete;
  Lock& operator=(const Lock&) = delete;

  virtual bool lock() = 0;
  virtual bool unlock() = 0;
};

constexpr int64_t kPatienceMs = 60'000;

// Those of a library that this program was built without are not linked.
std::unique_ptr<Lock> connect_casbook(const Place& place);
std::unique_ptr<Lock> connect_casbook_durable(const Place& place);
std::unique_ptr<Lock> connect_casbook_client(const Place& place);
std::unique_ptr<Lock> connect_redis(const Place& place);
std::unique_ptr<Lock> connect_etcd(const Place& place);
std::unique_ptr<Lock> connect_zookeeper(const Place& place);

}  // namespace casbook::locks
