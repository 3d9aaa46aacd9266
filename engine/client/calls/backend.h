// What the client needs of a book, on this host or behind a gateway. A backend makes single
// attempts. It neither retries nor decides how a request ends.
#pragma once

#include <span>

#include <casbook/client.h>

#include "base/assert.h"
#include "base/error.h"
#include "base/random_word.h"
#include "client/calls/fork_mark.h"

namespace casbook::client {

// Each stage has a thread, so that slow work of one kind does not delay another.
enum class Stage : uint8_t { transfers, levels, reads, searches, statements, following, leases };
constexpr size_t kStageCount = 7;

template <class... Kinds>
bool is_one_of(const AnyRequest& request) {
  return (std::holds_alternative<Kinds>(request) || ...);
}

// Returns none unless the request moves money.
inline std::span<const Transfer> transfers_of(const AnyRequest& request) {
  if (const auto* const one = std::get_if<Transfer>(&request)) return {one, 1};
  if (const auto* const list = std::get_if<Linked>(&request)) return list->transfers;
  return {};
}

inline bool is_read(const AnyRequest& request) {
  return is_one_of<ReadAccount, ReadHold, FindPayment, ListHolds, ReadStatement, FollowPayments>(
      request);
}

// The result of one attempt.
struct Try {
  enum class End : uint8_t {
    judged,    // The result is about the request, and has reached its level.
    failed,    // The error is about the way to the book. Its code says whether it passes.
    missed,    // The same, but it passes whatever its code.
    hopeless,  // The same, but another attempt is useless or unsafe.
    handed_on  // The attempt continues in the stage `next`.
  };

  static Try handed_to(Stage stage) { return {Code::backpressure, End::handed_on, stage}; }
  static Try failure(Error error, End end = End::failed) { return {std::move(error), end}; }

  Result<AnyAnswer> result = Code::outcome_unknown;
  End end = End::judged;
  Stage next = Stage::transfers;
};

// What the attempts of a request have left open. Each value includes those before it.
enum class Doubt : uint8_t {
  none,
  may_have_run,
  may_run_yet  // An attempt can still be on its way to the book.
};

// A request with what its attempts have found out. One thread at a time owns it.
struct Errand {
  explicit Errand(AnyRequest&& asked) : request(std::move(asked)) {}

  // `sent_ns` is when the attempt began, by the boot clock.
  void add_doubt(Doubt more, int64_t sent_ns) {
    if (doubt == Doubt::none) doubt_since_ns = sent_ns;
    doubt = std::max(doubt, more);
  }

  AnyRequest request;  // Any thread may read it, so it must not change while the request is open.
  Try last;
  uint32_t slow_searches = 0;
  uint32_t gaps_met = 0;
  Doubt doubt = Doubt::none;
  int64_t doubt_since_ns = 0;
  std::string cursor;            // how far a subscription has got
  uint64_t owner = 0;            // of a lease, which makes its acquisition safe to repeat
  bool has_grant_ended = false;  // by the end of the last attempt
  std::optional<Position> unchanged_since;  // makes the change of an account safe to repeat
  Position awaited;                         // in Stage::levels
  std::shared_ptr<void> notes;              // of the backend
};

using Errands = std::span<Errand* const>;

class Backend {
 public:
  virtual ~Backend() = default;

  // Makes the first attempt of a transfer on any thread, or hands it on if it would have to wait.
  // `errand` may be null at the level `memory`.
  virtual Try attempt_at_once(const AnyRequest&, Errand* /*errand*/) {
    return Try::handed_to(Stage::transfers);
  }
  // Sets `last` of each errand. It blocks for a bounded time. Each stage has one caller at a time.
  virtual void attempt(Stage stage, Errands errands) = 0;
  // Lets running attempts end soon, and frees the sessions. Thread-safe.
  virtual void close() = 0;
  // Frees the connections. Precondition: no stage runs any more.
  virtual void disconnect() {}

  uint64_t number() const { return number_; }

 private:
  const uint64_t number_ = base::random_word();
};

// A granted lease, which the backend renews until stop(). Thread-safe.
class Holding {
 public:
  Holding(Fence fence, const Backend& backend)
      : fence_(std::move(fence)), backend_(backend.number()) {}
  virtual ~Holding() = default;
  static const std::shared_ptr<Holding>& of(const HeldLease& lease) { return lease.holding_; }

  const Fence& fence() const { return fence_; }
  bool is_of(const Backend& backend) const { return backend.number() == backend_; }
  LeaseStatus status() {
    return mark_.is_forked() ? LeaseStatus{LeaseState::expired} : read_status();
  }
  // Ends the renewals. The state has ended afterwards.
  virtual void stop() = 0;

 private:
  virtual LeaseStatus read_status() = 0;

  const Fence fence_;
  const uint64_t backend_;
  const ForkMark mark_;
};

// Calls Backend::attempt(), and does what leases need before and after that.
inline void run_attempts(Backend& backend, Stage stage, Errands errands) {
  for (const Errand* const errand : errands)
    if (const auto* const release = std::get_if<ReleaseLease>(&errand->request))
      Holding::of(release->lease)->stop();
  backend.attempt(stage, errands);
  for (Errand* const errand : errands)
    if (is_one_of<AcquireLease>(errand->request) && errand->last.result)
      errand->has_grant_ended = has_ended(std::get<HeldLease>(*errand->last.result).state());
}

}  // namespace casbook::client
