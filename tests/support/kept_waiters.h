// A session that keeps waiters in the lines of a book, as a client or a gateway does.
#pragma once

#include "api/attempts.h"
#include "lease/wait_queues.h"
#include "support/small_book.h"

namespace casbook::test_support {

class KeptWaiters {
 public:
  explicit KeptWaiters(Book& book)
      : session_(must(book.open_session(Level::memory))),
        place_(*SessionAccess::impl_of(session_).place),
        queues(place_.core->store, place_.core->attachment->ref(), place_.core->lives,
               place_.writer.session(), true) {}

  // Returns the IDs of the waits that have ended.
  std::vector<uint64_t> advance() {
    std::vector<uint64_t> ids;
    for (const lease::EndedWait& ended : queues.advance()) ids.push_back(ended.id);
    return ids;
  }
  // Returns whether a thread that sleeps on the event would have been woken.
  bool is_woken() const { return queues.event().sequence.load_acquire() != queues.sequence(); }

  Result<Grant> use_turn(std::string_view name, lease::Arrival arrival) {
    const api::TurnScope turn(session_, name, arrival);
    auto grant = session_.try_acquire(name, {.ttl = std::chrono::hours(1), .detached = true});
    queues.end_turn(name, arrival);
    return grant;
  }

 private:
  Session session_;
  SessionAccess::Impl::Place& place_;

 public:
  lease::WaitQueues queues;
};

}  // namespace casbook::test_support
