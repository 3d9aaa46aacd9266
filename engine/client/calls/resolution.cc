#include "client/calls/resolution.h"

#include "base/probe.h"
#include "service/execute/printable.h"
#include "service/requests/refusal_codes.h"

namespace casbook::client {

namespace {

// Returns whether the error is about the state of the book or the host, and not about the request.
bool needs_operator(Code code) {
  using enum Code;
  return code == quarantined || code == not_admitted || code == book_full ||
         code == quota_exceeded || code == no_memory || code == no_space || code == io_error ||
         code == damaged || code == format_older || code == outcome_unknown;
}

// A void without an ID of its own finds that ID in use by its hold.
bool has_own_id(const Request& request) {
  const Transfer& first = transfers_of(request.asked).front();
  return first.kind != PaymentKind::hold_void || !first.related.empty();
}

Resolved<AnyAnswer> declined(Error error) { return {std::move(error), Resolution::declined}; }

Resolved<AnyAnswer> give_up(const Error& error) {
  return unresolved(needs_operator(error.code) ? error : without_retry(error));
}

Ended resolve_ending(Request& request) {
  const Error refusal = *std::exchange(request.refusal, std::nullopt);
  if (request.is_in_doubt && base::mutated(base::Mutant::client_doubt_kept))
    return unresolved(refusal);
  if (const auto& ended = request.last.result; !ended)
    return give_up(request.defect ? refusal : ended.error());
  if (!request.is_id_used) return declined(refusal);
  if (!std::exchange(request.was_id_used, true) && !request.defect) return std::nullopt;
  return has_own_id(request) ? give_up(refusal) : declined(refusal);
}

}  // namespace

bool must_retry(Resolution resolution, const Error& error) {
  return resolution == Resolution::unresolved && error.code != Code::bad_argument &&
         error.code != Code::forked && error.reason != base::Reason::retry_useless;
}

Attempt make_attempt(Result<AnyAnswer> result, Verdict verdict) {
  if (!result && is_temporary(result.error())) verdict = Verdict::repeat;
  return {std::move(result), verdict};
}

Ended resolve(Request& request) {
  auto& [result, verdict] = request.last;
  // Another change has come between the read of the account and the only attempt.
  if (!result && result.error().code == Code::account_changed && !request.is_in_doubt)
    verdict = Verdict::repeat;
  if (verdict == Verdict::repeat) {
    ++request.repeat_count;
    request.slow_search_count += result.error().code == Code::wait_timeout;
    return std::nullopt;
  }
  if (request.refusal) return resolve_ending(request);
  if (result) service::make_printable(*result);
  if (result) return Resolved<AnyAnswer>{std::exchange(result, Code{}), Resolution::paid};
  const Error& error = result.error();
  if (verdict == Verdict::failed || !service::is_refusal_code(error.code)) return give_up(error);
  if (error.recorded || !find_floor_key(request.asked) ||
      (!has_own_id(request) && code_settles(error.code)))
    return declined(error);
  request.refusal = error;
  return std::nullopt;
}

std::optional<FloorKey> find_floor_key(const AnyRequest& request) {
  if (transfers_of(request).empty()) return std::nullopt;
  const Transfer& first = transfers_of(request).front();
  const auto id = PaymentId::parse(first.id);
  if (!id) return std::nullopt;
  for (const Transfer& member : transfers_of(request)) {
    const auto debit = std::ranges::find(member.postings, Side::debit, &Transfer::Leg::side);
    if (auto payer =
            AccountId::parse(debit != member.postings.end() ? debit->account : member.payer))
      return FloorKey{*id, *payer};
  }
  return FloorKey{*id, std::nullopt};
}

std::chrono::milliseconds search_time_of(const Request& request) {
  return std::chrono::seconds(2 << std::min(request.slow_search_count, 6U));
}

Result<void> check_level_offered(Level level, Level best) {
  if (level <= best) return {};
  return base::error_of(Code::level_unavailable,
                        "the book has no journal. Start its daemon with casbook serve, or open the "
                        "client at the level memory");
}

}  // namespace casbook::client
