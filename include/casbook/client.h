// The client for payment services. It is thread-safe, durable by default, and retries by itself.
//
//   using namespace casbook::client;
//   Client shop = *Client::open("shop");  // or "redis://pay-1,pay-2,pay-3"
//   auto paid = shop.call(Transfer::payment("order-2", "EUR").debit("a", 250).credit("b", 250));
#pragma once

#include <stop_token>

#include <casbook/client_requests.h>

namespace casbook::client {

enum class Resolution : uint8_t {
  paid,       // The request was carried out, and that has reached the client's level.
  declined,   // It was refused, and no earlier attempt of a client has moved money or ever will.
  unresolved  // It may have taken effect, or may yet. See must_retry().
};

// Returns whether to send the request again later, with the same ID. An unresolved request for
// which this is false needs a person or another client, as after a conflict or close().
CASBOOK_EXPORT bool must_retry(Resolution resolution, const Error& error);

// How a request has ended. It has a value if it is `paid`, and an error otherwise.
template <class T>
struct [[nodiscard]] Resolved : Result<T> {
  Resolution resolution;

  bool must_retry() const { return !*this && client::must_retry(resolution, this->error()); }
};

struct Completed {
  uint64_t tag = 0;
  Resolved<AnyAnswer> outcome;
};

struct ClientOptions {
  // Every answer waits for this level, including refusals and reads. Leases use the book's best.
  Level level = Level::durable;
  // How long a request is retried, in addition to any `wait` that it has.
  std::chrono::milliseconds timeout = std::chrono::seconds(30);
  // How many requests may be submitted and not yet collected.
  uint32_t queue = 65'536;
  // These two apply to a book on this host. The client opens up to `sessions` sessions, so that as
  // many threads can commit at the same instant, and one more from its first lease on.
  uint32_t sessions = 2;
  std::string directory = "/dev/shm";
};

// Overrides ClientOptions::timeout.
using Timeout = std::optional<std::chrono::milliseconds>;

class Dispatcher;

// Requests that are under way together can take effect in any order. Reads are linearizable. A
// killed or paused process blocks no other. In a forked child, all requests fail with `forked`,
// so the child calls reopen().
class CASBOOK_EXPORT Client {
 public:
  // Opens a book of this host by its name, or any book by the URL of its gateways:
  // redis[s]://[USER:PASSWORD@]HOST[:PORT][,HOST[:PORT]]... or unix://[USER:PASSWORD@]/PATH.
  // A URL with TLS can end in ?ca=FILE&cert=FILE&key=FILE.
  // It blocks for up to 5 s. Errors: bad_argument, level_unavailable, no_permission, io_error, and
  // those of Book::attach().
  static Result<Client> open(std::string_view book, const ClientOptions& options = {});
  // Returns another client with this one's book, login and options, but none of its leases or
  // requests. It does not block, and works in a forked child. Errors: no_memory, io_error.
  Result<Client> reopen() const;
  // After a move, the source may only be destroyed or assigned to.
  Client(Client&&) noexcept;
  Client& operator=(Client&&) noexcept;
  // Closes the client. Precondition: no other thread is in one of its functions.
  ~Client();

  // Blocks until the request has ended. `stop` ends it early, as unresolved with wait_cancelled.
  Resolved<AnyAnswer> call(const AnyRequest& request, Timeout timeout = {},
                           const std::stop_token& stop = {});
  template <class Request>
  Resolved<typename Request::Answer> call(Request request, Timeout timeout = {},
                                          const std::stop_token& stop = {}) {
    Resolved<AnyAnswer> any = call(AnyRequest(std::move(request)), timeout, stop);
    if (!any) return {any.error(), any.resolution};
    return {std::get<typename Request::Answer>(std::move(*any)), any.resolution};
  }

  // Starts a request, and never waits for a daemon, a gateway or another request. It returns the
  // outcome if the request has ended at once, as when it is paid at `memory`, re-enters a lease or
  // finds the queue full (backpressure). Otherwise collect() returns the outcome, exactly once.
  [[nodiscard]] std::optional<Resolved<AnyAnswer>> submit(const AnyRequest& request, uint64_t tag,
                                                          Timeout timeout = {});
  // Works like submit(), for a request that ends with Done when HeldLease::wait_for_loss() would
  // return true. It has no timeout, and a full queue does not refuse it.
  [[nodiscard]] std::optional<Resolved<AnyAnswer>> submit_loss_wait(const HeldLease& lease,
                                                                    uint64_t tag);
  // Returns outcomes of submitted requests. If there is none, it waits up to `wait` for one.
  std::vector<Completed> collect(std::chrono::milliseconds wait = {}, size_t count_max = SIZE_MAX);
  // Returns a descriptor that is readable while there is something to collect, and after close().
  // Only poll it. It stays open until the client is destroyed.
  int descriptor() const;
  // Ends the open requests that have this tag, as unresolved with wait_cancelled.
  void cancel(uint64_t tag);
  // Cancels all open and later requests, releases the leases, and frees the threads and sessions.
  // It can block for a few seconds if the book does not respond. Outcomes can still be collected.
  void close();

 private:
  explicit Client(std::unique_ptr<Dispatcher> dispatcher);
  std::unique_ptr<Dispatcher> dispatcher_;
};

}  // namespace casbook::client
