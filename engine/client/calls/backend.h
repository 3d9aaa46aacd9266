// What the client needs of a book, on this host or behind a gateway. A backend makes single
// attempts. It neither retries nor decides how a request ends.
#pragma once

#include "base/assert.h"
#include "base/quiet_thread.h"
#include "base/random_word.h"
#include "client/calls/holding.h"
#include "client/calls/request.h"

namespace casbook::client {

using Ended = std::optional<Resolved<AnyAnswer>>;

struct TaggedReceipt {
  uint64_t tag;
  Paid paid;
};

// Takes the results of a backend. Thread-safe.
class AttemptListener {
 public:
  virtual ~AttemptListener() = default;
  // Each request that was started comes back here once, also if it has ended meanwhile.
  virtual void settle(Requests requests) = 0;
  // Each transfer that commit_directly() has kept comes back through one of these two.
  virtual void complete(std::span<const TaggedReceipt> receipts) = 0;
  virtual void adopt(const RequestPtr& request) = 0;
};

// Thread-safe. Only the functions that commit, start() and close() block.
class Backend {
 public:
  struct Submission {
    const AnyRequest& request;
    std::chrono::milliseconds timeout;
    std::optional<uint64_t> tag;  // Without a tag, the caller may wait briefly for the level.
    bool is_kept = false;
    RequestPtr begun{};  // which continues in start()
  };

  virtual ~Backend() = default;

  // Returns a backend for the same book, which connects at its first request. It takes no lock that
  // a fork could have left locked.
  virtual Result<std::unique_ptr<Backend>> reopen(const ClientOptions& options) const = 0;
  // Returns the number of service/requests/book_number.h. Call it before start_threads().
  virtual Result<uint64_t> find_book_number() { return uint64_t{0}; }
  virtual Result<void> start_threads(AttemptListener& listener) = 0;
  // May make the first attempt of a transfer on the caller's thread.
  virtual Ended commit_directly(Submission&) { return std::nullopt; }
  // Returns whether that attempt can also commit it.
  virtual bool commits_here() const { return false; }
  // Commits the transfers that commit_directly() has kept without an attempt.
  virtual void commit_kept() {}
  // Passes all transfers that it has kept to the listener. After the last call, it keeps none.
  virtual void return_kept(bool /*is_last*/) {}
  // Begins an attempt of each request. The thread of a blocking call may wait briefly for a level.
  virtual void start(Requests requests) = 0;
  virtual void note_ended(Requests requests) = 0;
  // Returns how long close() waits for the last releases.
  virtual std::chrono::seconds release_timeout() const = 0;
  // Frees its threads, sessions and connections.
  virtual void close() = 0;

  uint64_t number() const { return number_; }

 private:
  const uint64_t number_ = base::random_word();
};

// Starts a thread that calls `turn` until that returns false. It outlasts a failed allocation. A
// request whose attempt is lost in that way ends at its deadline.
inline Result<void> start_loop(std::thread& into, const char* name, std::function<bool()> turn) {
  return base::start_quiet_thread(into, name, [turn = std::move(turn)] {
    for (bool goes_on = true; goes_on;) try {
        goes_on = turn();
      } catch (const std::bad_alloc&) {
        std::this_thread::sleep_for(std::chrono::milliseconds(10));
      }
  });
}

}  // namespace casbook::client
