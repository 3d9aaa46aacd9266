// Waiting for leases: sleep in the kernel until it is this caller's turn, the holder's deadline or
// the time to wait is over, or a stop is asked for. The order is that of lines.h.
//
// A caller that wants several names holds none meanwhile, and stands in the line of one that is in
// its way. It keeps its ticket from line to line, so the oldest waiter is never behind another.
#include <algorithm>

#include "base/error.h"
#include "base/quote.h"
#include "base/trace.h"
#include "lease/arguments.h"
#include "lease/step.h"

namespace casbook::lease {

namespace {

template <class T>
bool is_held_by_another(const Result<T>& answer) {
  return !answer && answer.error().code == Code::lease_held;
}

Result<void> check_names(std::span<const std::string_view> names,
                         const AcquireOptions& options) {
  if (names.empty() || names.size() > kLeaseStepNamesMax)
    return base::bad_argument("leases: expected 1 to 16 names");
  if (options.permits != 1) return base::bad_argument("permits: expected 1 with several names");
  for (const std::string_view name : names) {
    if (auto ok = check_request(name, options); !ok) return ok;
    if (std::count(names.begin(), names.end(), name) > 1)
      return base::bad_argument("lease name " + base::quoted(name) + " is given more than once");
  }
  return {};
}

}  // namespace

Result<void> Leases::check_wait(const std::stop_token& stop) const {
  // No holder releases here any more, or not in this term.
  if (store_.is_replicated() && !store_.is_leading()) return store_.closed_code();
  if (!store_.mapping().name().holds(base::wall_clock_ms())) return Code::book_moved;
  if (stop.stop_requested()) return Code::wait_cancelled;
  return {};
}

Result<void> Leases::wait(uint32_t session, const AcquireOptions& options, const Try& is_answered) {
  const int64_t until = deadline_after(base::monotonic_ns(), std::min(options.wait, kLeaseTtlMax));
  Waiter waiter(lines_, session, options);
  arena::EventLine& event = waiter.event();
  for (;;) {
    const uint64_t hash = obstacle_.hash;
    waiter.stand_in(hash);
    // A release before this announcement is seen by the try, one after it finds the announcement.
    const uint64_t sequence = arena::prepare_wait(event);
    if (auto ok = check_wait(options.stop); !ok) return ok;
    if (is_answered(waiter.ticket())) return {};
    const int64_t now = base::monotonic_ns();
    if (now >= until) return Code::wait_timeout;
    if (obstacle_.hash != hash) continue;
    const int64_t look = std::min(until, waiter.plan_look(now));
    const int64_t left = time_until(obstacle_.deadline_ns, base::boot_clock_ns()).count();
    const int64_t wake_ns = now + std::clamp<int64_t>(left, 0, look - now);
    const std::stop_callback on_stop(options.stop, [&event] { arena::notify(event); });
    base::fault_point(base::FaultPoint::lease_waiting);
    CASBOOK_TRACE(wait, base::kForLease, wake_ns);
    const auto end = arena::wait(event, sequence, wake_ns);
    CASBOOK_TRACE(woken, base::kForLease, static_cast<uint32_t>(end));
  }
}

Result<Grant> Leases::acquire(log::LogWriter& writer, std::string_view name,
                              const AcquireOptions& options, int64_t date_ms) {
  auto answer = try_acquire(writer, name, options, date_ms);
  if (!is_held_by_another(answer) || options.wait.count() <= 0) return answer;
  const auto try_again = [&](Ticket ticket) {
    answer = try_acquire(writer, name, options, base::wall_clock_ms(), ticket);
    return !is_held_by_another(answer);
  };
  if (auto ok = wait(writer.session(), options, std::cref(try_again)); !ok) answer = ok.error();
  return answer;
}

Result<std::vector<Grant>> Leases::acquire_all(log::LogWriter& writer,
                                               std::span<const std::string_view> names,
                                               const AcquireOptions& options) {
  if (auto ok = check_names(names, options); !ok) return ok.error();
  Result<std::vector<Grant>> answer = Code::lease_held;
  const auto try_all = [&](Ticket ticket) {
    answer =
        retry_conflicts([&] { return Step(*this, writer).acquire_all(names, options, ticket); });
    return !is_held_by_another(answer);
  };
  if (try_all(kNoTicket) || options.wait.count() <= 0) return answer;
  if (auto ok = wait(writer.session(), options, std::cref(try_all)); !ok) return ok.error();
  return answer;
}

}  // namespace casbook::lease
