// SET NX PX, released by the script that compares the token. Redis has no line: a waiter blocks on
// a list into which each release pushes, and tries again after 100 ms, since an expiry pushes
// nothing.
#include <unistd.h>

#include "durable/redis_reply.h"
#include "locks/service.h"

namespace casbook::locks {
namespace {

constexpr const char* kRelease = R"(
  if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
  redis.call('DEL', KEYS[1], KEYS[2])
  redis.call('LPUSH', KEYS[2], 1)
  return redis.call('PEXPIRE', KEYS[2], 1000))";

class RedisLock : public Lock {
 public:
  explicit RedisLock(const Place& place) : place_(place) {
    const size_t colon = place.address.rfind(':');
    handle_ = redisConnect(place.address.substr(0, colon).c_str(),
                           std::atoi(place.address.c_str() + (colon + 1)));
    if (!handle_ || handle_->err) return;
    freeReplyObject(redisCommand(handle_, "SELECT 9"));  // apart from the designs' money
    script_ = bench::text_of(redisCommand(handle_, "SCRIPT LOAD %s", kRelease));
  }
  ~RedisLock() override { redisFree(handle_); }

  bool lock() override {
    while (handle_ && !handle_->err) {
      if (bench::text_of(redisCommand(handle_, "SET %s %d NX PX %d", name(), token_,
                                      static_cast<int>(place_.ttl_ms))) == "OK")
        return true;
      freeReplyObject(redisCommand(handle_, "BLPOP %s.free 0.1", name()));
    }
    return false;
  }
  bool unlock() override {
    return bench::number_of(redisCommand(handle_, "EVALSHA %s 2 %s %s.free %d", script_.c_str(),
                                         name(), name(), token_)) == 1;
  }

 private:
  const char* name() const { return place_.name.c_str(); }

  Place place_;
  redisContext* handle_;
  std::string script_;
  int token_ = gettid();
};

}  // namespace

std::unique_ptr<Lock> connect_redis(const Place& place) {
  return std::make_unique<RedisLock>(place);
}

}  // namespace casbook::locks
