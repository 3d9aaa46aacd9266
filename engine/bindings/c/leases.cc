// Leases for C. A handle exists before the lease is acquired, so another thread can end the wait.
#include <mutex>

#include "base/fork_mark.h"
#include "c/boundary.h"

struct casbook_lease {  // NOLINT(readability-identifier-naming): the name of C
  const casbook::base::ForkMark mark;
  std::stop_source released;
  std::mutex mutex;  // guards the fields below, and is unlocked while waiting for the lease
  std::optional<casbook::LeaseHandle> handle;
};

namespace casbook::bindings {

static_assert(CASBOOK_ENDED == static_cast<int>(LeaseState::expired));

namespace {

std::unique_lock<std::mutex> lock_lease(casbook_lease* lease) {
  // In a forked child, the mutex may stay locked forever.
  if (given(lease, "lease")->mark.is_forked()) throw_bad_access({.code = Code::forked});
  return std::unique_lock(lease->mutex);
}

AcquireOptions acquire_options_of(const casbook_claim& asked, const Book& book) {
  using std::chrono::milliseconds;
  expect(asked.wait_ms >= -1, "claim.wait_ms", "-1, 0 or a number of milliseconds");
  AcquireOptions options{.permits = std::max(asked.permits, 1u),
                         .value = asked.value ? asked.value : ""};
  if (asked.ttl_ms == 0 || asked.wait_ms == 0) {
    const Settings settings = *book.settings();
    options.ttl = settings.find_duration("lease.ttl").value_or(options.ttl);
    options.wait = settings.find_duration("lease.wait").value_or(options.wait);
  }
  if (asked.ttl_ms != 0)
    options.ttl = asked.ttl_ms == CASBOOK_FOREVER ? kNoEnd : milliseconds(asked.ttl_ms);
  if (asked.wait_ms != 0) options.wait = milliseconds(std::max<int64_t>(asked.wait_ms, 0));
  return options;
}

}  // namespace

extern "C" {

CASBOOK_EXPORT int casbook_lease_new(casbook_lease** lease) {
  return answer([&] {
    *given(lease, "lease") = nullptr;
    *lease = new casbook_lease;
  });
}

CASBOOK_EXPORT int casbook_acquire(casbook_session* session, casbook_lease* lease, const char* name,
                                   const casbook_claim* claim) {
  return answer([&]() -> Result<void> {
    AcquireOptions asked = acquire_options_of(claim ? take(claim, "claim") : casbook_claim{},
                                              *given(session, "session")->book);
    auto lock = lock_lease(lease);
    expect(!lease->handle, "lease",
           "a fresh lease from casbook_lease_new(), but this one was acquired before");
    asked.stop = lease->released.get_token();
    if (asked.stop.stop_requested()) return Code::wait_cancelled;
    lock.unlock();
    auto handle =
        LeaseHandle::acquire(session->session, given(name, "name"), asked, {.thread = true});
    if (!handle) return handle.error();
    lock.lock();
    if (asked.stop.stop_requested() || lease->handle) return Code::wait_cancelled;
    lease->handle = std::move(*handle);
    return {};
  });
}

CASBOOK_EXPORT int casbook_lease_grant(casbook_lease* lease, casbook_grant* grant) {
  return answer([&]() -> Result<void> {
    const auto lock = lock_lease(lease);
    if (!lease->handle) return Code::lease_missing;
    const std::chrono::nanoseconds left = lease->handle->remaining();
    const LeaseState state = lease->handle->state();
    const Lease guard = lease->handle->lease();
    Out(grant, "grant")
        .put({.state = static_cast<uint32_t>(state),
              .guard = {guard.place, guard.token.value},
              .remaining_ms =
                  left == kNoEndRemaining ? int64_t{CASBOOK_FOREVER} : left.count() / 1'000'000});
    return {};
  });
}

CASBOOK_EXPORT int casbook_release(casbook_lease* lease) {
  return answer([&]() -> Result<Released> {
    const auto lock = lock_lease(lease);
    lease->released.request_stop();
    return lease->handle ? lease->handle->release() : Released{};
  });
}

CASBOOK_EXPORT void casbook_lease_free(casbook_lease* lease) { delete lease; }

}  // extern "C"

}  // namespace casbook::bindings
