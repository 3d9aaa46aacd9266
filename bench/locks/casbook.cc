// A bound lease. The durable one counts as granted, and as released, when the journal has that.
#include <unistd.h>

#include <casbook/casbook.h>

#include "locks/service.h"

namespace casbook::locks {
namespace {

// Each process of a measurement uses one book.
Book& attached_book(const std::string& name) {
  static Book book = *Book::attach(name);
  return book;
}

class CasbookLock : public Lock {
 public:
  CasbookLock(const Place& place, Level level)
      : book_(attached_book(place.address)),
        session_(*book_.open_session(Level::memory)),
        name_(place.name),
        level_(level),
        options_{.ttl = std::chrono::milliseconds(place.ttl_ms),
                 .owner_id = static_cast<uint64_t>(gettid()),
                 .wait = std::chrono::milliseconds(kPatienceMs)} {}

  bool lock() override {
    const auto grant = session_.wait_acquire(name_, options_);
    if (grant) lease_ = grant->lease;
    return grant && is_safe(grant->position);
  }
  bool unlock() override {
    const auto released = session_.release(lease_);
    return released && is_safe(released->position);
  }

 private:
  bool is_safe(Position position) const {
    return level_ == Level::memory || book_.wait(position, level_, options_.wait);
  }

  Book& book_;
  Session session_;
  std::string name_;
  Level level_;
  AcquireOptions options_;
  Lease lease_;
};

}  // namespace

std::unique_ptr<Lock> connect_casbook(const Place& place) {
  return std::make_unique<CasbookLock>(place, Level::memory);
}
std::unique_ptr<Lock> connect_casbook_durable(const Place& place) {
  return std::make_unique<CasbookLock>(place, Level::durable);
}

}  // namespace casbook::locks
