#include "api/refusal.h"

#include "arena/refusal_counts.h"
#include "log/divergence_advice.h"
#include "log/log_reader.h"

namespace casbook::api {

namespace {

bool is_of_content(Code code) {
  return code >= Code::payment_conflict && code <= Code::account_changed &&
         code != Code::backpressure && code != Code::wait_cancelled;
}

}  // namespace

const Error& count_refusal(const Core& core, const Error& refusal) {
  if (refusal.recorded && refusal.replayed) return refusal;
  const auto find = refusal.recorded ? arena::find_denial_count : arena::find_refusal_count;
  if (auto* count = find(*core.mapping, refusal.code)) count->add_relaxed(1);  // statistics
  return refusal;
}

Error diverged(const Core& core) {
  const Position position{core.store.replication().diverged.load_relaxed()};
  const char* const from = core.store.is_replicated()
                               ? "the cluster's book. Read on another host, and "
                               : "its journal: ";
  return {Code::quarantined, false, 0, 0,
          "at LSN " + std::to_string(position.lsn()) + " the book differs from " + from +
              log::kDivergenceAdvice};
}

Error at_its_position(const Core& core, Error refusal) {
  if (refusal.position == 0 && is_of_content(refusal.code))
    refusal.position = log::last_position(core.store).value;
  return refusal;
}

Error refuse_stale(const Core& core, Account account) {
  Error refusal = stale_handle_error();
  refusal.account = account;
  return read_in<void>(core, std::move(refusal)).error();
}

}  // namespace casbook::api
