// The model's rules for exclusive leases, from engine/docs/leases.md.
#include <algorithm>

#include "support/ledger/ledger_rules.h"

namespace casbook::test {

namespace {

ModelVerdict grant_model_lease(const std::string& name, ModelLease held, int64_t deadline_ns) {
  held.deadline_ns = std::max(held.deadline_ns, deadline_ns);
  ModelVerdict verdict{.answer = {.lease = held.lease, .lease_count = held.count}};
  verdict.leases[name] = held;
  return verdict;
}

ModelVerdict judge_acquisition(const ModelState& state, const LedgerRequest& request,
                               const ModelTime& now) {
  const ModelLease* const known = state.leases.find(request.name);
  const bool is_free = !known || known->deadline_ns <= now.elapsed_ns;
  ModelLease held = is_free ? ModelLease{request.owner} : *known;
  if (held.owner != request.owner) return ModelVerdict::of(Code::lease_held);
  ++held.count;
  ModelVerdict verdict = grant_model_lease(request.name, held, now.after(request.ttl));
  if (held.is_inherited) verdict.other_codes = {Code::lease_held};
  return verdict;
}

}  // namespace

ModelVerdict judge_lease_call(const ModelState& state, const LedgerRequest& request,
                              const ModelTime& now) {
  CASBOOK_ASSERT(request.concerns_lease());
  if (request.call == LedgerCall::try_acquire) return judge_acquisition(state, request, now);
  const std::string* const name = state.find_lease_name(request.lease.token);
  if (!name) return ModelVerdict::of(state.judge_token(request.lease));
  ModelLease held = state.leases.at(*name);
  const bool has_expired = held.deadline_ns <= now.elapsed_ns;
  if (request.call == LedgerCall::renew)
    return has_expired ? ModelVerdict::of(Code::lease_expired)
                       : grant_model_lease(*name, held, now.after(request.ttl));
  --held.count;
  ModelVerdict verdict{.answer = {.lease_count = held.count, .was_expired = has_expired}};
  verdict.leases[*name] = held;
  return verdict;
}

}  // namespace casbook::test
