#include "client/calls/resolution.h"

#include "base/assert.h"
#include "base/clock.h"

namespace casbook::client {

namespace {

// The book gives these without proof about the ID, but a request that gets one cannot have been
// executed as it stands.
bool is_impossible_request(Code code) {
  return code == Code::bad_argument || code == Code::ledger_missing ||
         code == Code::payment_missing || code == Code::account_not_empty;
}

}  // namespace

Stage first_stage_of(const AnyRequest& request) {
  if (is_one_of<Transfer, Linked>(request)) return Stage::transfers;
  if (is_one_of<AcquireLease, ReleaseLease>(request)) return Stage::leases;
  if (is_one_of<ListHolds, ReadStatement>(request)) return Stage::statements;
  if (is_one_of<FindPayment>(request)) return Stage::searches;
  return is_one_of<FollowPayments>(request) ? Stage::following : Stage::reads;
}

bool is_temporary(const Error& error) {
  return code_is_transient(error.code) || error.reason == base::Reason::awaiting_growth ||
         error.reason == base::Reason::fetching_history || error.code == Code::sessions_full ||
         error.code == Code::attachments_full;
}

bool must_retry(const Try& attempt) {
  CASBOOK_ASSERT(attempt.end != Try::End::handed_on);
  if (attempt.result || attempt.end == Try::End::hopeless) return false;
  const Error& error = attempt.result.error();
  if (error.code == Code::lease_held) return false;  // The request's own `wait` applies.
  return attempt.end == Try::End::missed || is_temporary(error);
}

// The caller may have sent the same ID before, so an error that proves nothing about the ID is
// unresolved even if this request never reached the book.
Resolution resolve(const AnyRequest& request, const Try& attempt, Doubt doubt) {
  CASBOOK_ASSERT(attempt.end != Try::End::handed_on);
  if (attempt.result) return Resolution::paid;
  const Code code = attempt.result.error().code;
  // With these two, the ID may have moved money, or the change may have been in force.
  if (attempt.end != Try::End::judged || code == Code::payment_conflict ||
      code == Code::account_changed)
    return Resolution::unresolved;
  const base::Proof proof = base::proof_of(code);
  const bool is_declined = proof == base::Proof::never_paid ||
                           (proof == base::Proof::unpaid_so_far && doubt != Doubt::may_run_yet) ||
                           (is_impossible_request(code) && doubt == Doubt::none) ||
                           (code == Code::lease_held && is_one_of<AcquireLease>(request));
  return is_declined ? Resolution::declined : Resolution::unresolved;
}

std::chrono::milliseconds search_time_of(const Errand& errand) {
  return std::chrono::seconds(2 << std::min(errand.slow_searches, 6U));
}

Result<void> check_window(const Errand& errand, std::chrono::milliseconds window, int64_t boot_ns) {
  if (errand.doubt == Doubt::none || transfers_of(errand.request).empty() ||
      (boot_ns - errand.doubt_since_ns) / base::kNsPerMs <= window.count() / 2)
    return {};
  return base::error_of(Code::outcome_unknown,
                        "there was no definite answer within half the book's window, and a later "
                        "attempt could pay twice. Look the ID up first");
}

Result<void> check_level_offered(Level level, Level best, bool is_replicated) {
  if (level == Level::quorum && !is_replicated)
    return base::error_of(Code::level_unavailable, "the level quorum needs a cluster");
  if (level <= best) return {};
  return base::error_of(Code::level_unavailable,
                        "the book has no journal. Start its daemon with casbook serve, or open the "
                        "client at the level memory");
}

}  // namespace casbook::client
