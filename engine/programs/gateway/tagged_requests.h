// The detached requests of one connection, which have left its pipeline. Each runs as if
// it had a connection of its own, and its reply is sent as soon as it is safe.
#pragma once

#include "gateway/commands/service.h"

namespace casbook::gateway {

class TaggedRequests {
 public:
  // `wake` is called when a request has work again.
  TaggedRequests(Service& service, const Client& owner, std::function<void()> wake)
      : service_(service), owner_(owner), wake_(std::move(wake)) {}

  // The next resume() runs the request. Errors: bad_argument if the tag is in use.
  Result<void> add(const FlatRequest& flat, size_t bytes);
  // Ends the request's wait for a lock or a payment.
  void cancel(uint64_t tag);
  // Runs the requests that are due.
  void resume(Reply& buffer);
  // Appends the replies that the watermarks allow to `answers`.
  void settle(const Watermarks& watermarks, AnswerQueue& answers);
  // Drops the requests that have not run. They get no reply.
  void drop_postponed();
  void clear();

  bool is_empty() const { return requests_.empty(); }
  // Returns whether a request needs the next turn of the loop. One that sleeps does not.
  bool is_active() const { return !active_.empty(); }
  std::optional<uint64_t> resume_ms() const;
  void visit_awaited(const std::function<void(const Condition&)>& visit) const;
  size_t memory_bytes() const { return memory_bytes_; }

 private:
  struct Request {
    Client client;
    FlatRequest flat{};
    AnswerQueue answer{};
    std::optional<uint64_t> resume_ms = 0;  // It is absent once the request has run.
    std::optional<Handle<uv_timer_t>> timer{};
    size_t memory_bytes = 0;
    bool is_cancelled = false;
  };

  void run(Request& request, Reply& buffer);
  void start_sleep(Request& request);
  void remove(uint64_t tag);

  Service& service_;
  const Client& owner_;
  const std::function<void()> wake_;
  std::map<uint64_t, Request*> active_;
  std::map<uint64_t, Request> requests_;
  size_t memory_bytes_ = 0;
};

}  // namespace casbook::gateway
