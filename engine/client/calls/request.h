// A request of the client, with what its attempts have found out.
#pragma once

#include <list>
#include <map>
#include <thread>

#include <casbook/client.h>

#include "base/condition.h"
#include "client/calls/holding.h"
#include "client/wire/gateway_request.h"
#include "service/requests/named_request.h"
#include "service/requests/request_kinds.h"

namespace casbook::client {

inline int64_t bounded_ns(std::chrono::milliseconds time) {
  return std::chrono::nanoseconds(std::clamp(time, {}, kLeaseTtlMax)).count();
}

struct Attempt {
  Result<AnyAnswer> result = Code::outcome_unknown;
  Verdict verdict = Verdict::answered;
};

// Where an attempt by name continues. The first five have a thread each, because they block.
// A request is in `forwarded` if its batch was already under way when the queue got it.
enum class Step : uint8_t {
  commit,
  read,
  search,
  statement,
  lease,
  level,
  subscription,
  forwarded,
  done
};

struct AttachedFile;
struct Request;
using RequestPtr = std::shared_ptr<Request>;
using Requests = std::span<const RequestPtr>;

struct Request {
  Request(AnyRequest request, std::chrono::milliseconds timeout, int64_t now_ns);

  // An attempt reads its stamp first, and is sent only if this is still false afterwards.
  bool is_abandoned() const { return has_ended.load_acquire(); }  // [request-ended]

  AnyRequest asked;  // Only the queue changes it, to add the debit of a capture.
  const int64_t began_ns;
  const int64_t wait_until_ns;
  int64_t deadline_ns;
  std::optional<Error> defect;  // It is invalid, so only its earlier attempts are ended.
  base::PrivateAtomic<bool> has_ended{};

  // These belong to the backend while an attempt runs, and to the queue otherwise.
  Attempt last;
  bool is_in_doubt = false;  // An earlier attempt may have taken effect, or may yet.
  // While this is set, an attempt only ends the earlier ones, and sets `is_id_used`.
  std::optional<Error> refusal;
  bool is_id_used = false;
  bool was_id_used = false;
  uint32_t repeat_count = 0;
  uint32_t slow_search_count = 0;
  uint32_t gap_count = 0;
  std::string cursor;                       // how far a subscription has got
  HolderId holder;                          // of the lease that it acquires
  uint64_t arrival = 0;                     // its place in the line of that lease, or 0
  HoldingPtr released;                      // the grant that it releases in the book
  std::optional<Position> unchanged_since;  // makes the change of an account safe to repeat
  uint64_t group = 0;                       // which has that position
  std::optional<Step> step;
  Position stamp;
  std::shared_ptr<AttachedFile> file;  // in which it waits for `awaited`
  Position awaited;

  // Who gets the outcome. The client's own requests have neither a tag nor a waiter.
  struct Waiter {
    std::mutex mutex;
    base::Condition woken;
    bool is_woken = false;
  };
  std::optional<uint64_t> tag;
  std::unique_ptr<Waiter> waiter;
  std::thread::id blocked_thread;  // which waits for this request, or for its lock
  std::optional<Resolved<AnyAnswer>> outcome;

 private:
  friend class RequestQueue;
  template <class Key>
  using PlaceIn = std::optional<typename std::multimap<Key, RequestPtr>::iterator>;

  int64_t pause_ns_ = 0;
  bool is_running_ = false;
  std::unique_ptr<Error> obstacle_;  // of the last attempt that is over
  PlaceIn<uint64_t> open_;
  PlaceIn<int64_t> paused_;
  std::optional<std::list<RequestPtr>::iterator> held_back_;
  PlaceIn<std::pair<std::string, std::string>> of_owner_;
  // What waits for this request: an acquisition for the release of its attempt in doubt, or a
  // capture for the lookup of its hold.
  RequestPtr resumed_;
  std::weak_ptr<Request> step_;  // the lookup of a capture, or the acquisition of a lock
  // The lock for which this request acquires or releases one lease.
  RequestPtr lock_;
  std::vector<HeldLease> members_;  // which an AcquireLock has got so far
  size_t open_release_count_ = 0;
};

}  // namespace casbook::client
