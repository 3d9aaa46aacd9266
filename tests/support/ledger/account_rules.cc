// The model's rules for ledgers and accounts, from <casbook/session.h>.
#include "support/ledger/ledger_rules.h"

namespace casbook::test {

namespace {

bool are_limits_contradictory(const AccountLimits& limits) {
  return limits.min_available && limits.max_available &&
         *limits.min_available > *limits.max_available;
}

bool is_change_overtaken(const ModelAccount& account, const LedgerRequest& request) {
  return request.unchanged_since && account.changed > *request.unchanged_since;
}

ModelVerdict write_model_profile(uint32_t index, ModelAccount account,
                                 const ModelProfile& profile) {
  account.profile = profile;
  account.changed = {};
  ModelVerdict verdict;
  verdict.accounts.emplace(index, std::move(account));
  return verdict;
}

}  // namespace

ModelVerdict judge_ledger_opening(const ModelState& state, const LedgerRequest& request) {
  const ModelLedger* const known = state.ledgers.find(request.name);
  if (known && known->scale != request.scale) return ModelVerdict::of(Code::ledger_exists);
  const auto index = known ? known->index : static_cast<uint32_t>(state.ledgers.all().size());
  ModelVerdict verdict;
  verdict.answer.account.ledger = index;
  if (!known) verdict.ledgers[request.name] = {index, request.scale};
  return verdict;
}

ModelVerdict judge_account_opening(const ModelState& state, const LedgerRequest& request) {
  const AccountOptions& options = request.opening;
  if (are_limits_contradictory(options.limits)) return ModelVerdict::of(Code::bad_argument);
  const ModelLedger* const ledger = state.ledgers.find(options.ledger);
  if (!ledger) return ModelVerdict::of(Code::ledger_missing);
  ModelProfile profile{ledger->index, options.limits, options.code};
  ModelVerdict verdict;
  auto index = static_cast<uint32_t>(state.accounts.all().size());
  if (const uint32_t* const known = state.account_indexes.find(request.name)) {
    index = *known;
    profile.frozen = state.accounts.at(index).profile.frozen;
    if (profile != state.accounts.at(index).profile) return ModelVerdict::of(Code::account_exists);
  } else {
    verdict.accounts[index] = {request.name, profile};
  }
  verdict.answer.account = {index, ledger->index};
  return verdict;
}

ModelVerdict judge_account_change(const ModelState& state, const LedgerRequest& request) {
  const AccountChange& change = request.change;
  const ModelAccount* const account = state.find_account(request.account);
  if (change.limits && are_limits_contradictory(*change.limits)) {
    ModelVerdict verdict = ModelVerdict::of(Code::bad_argument);
    if (!account && !request.account.name.empty()) verdict.other_codes = {Code::account_missing};
    return verdict;
  }
  if (!account) return ModelVerdict::of(Code::account_missing);
  ModelProfile profile = account->profile;
  if (change.limits) profile.limits = *change.limits;
  if (change.code) profile.code = *change.code;
  if (change.frozen) profile.frozen = *change.frozen;
  if (is_change_overtaken(*account, request))
    return ModelVerdict::of(profile == account->profile ? Code{} : Code::account_changed);
  if (profile.is_closed) return ModelVerdict::of(Code::account_closed);
  return write_model_profile(request.account.handle.index, *account, profile);
}

ModelVerdict judge_closure(const ModelState& state, const LedgerRequest& request) {
  const ModelAccount* const account = state.find_account(request.account);
  if (!account) return ModelVerdict::of(Code::account_missing);
  ModelProfile profile = account->profile;
  profile.is_closed = request.call == LedgerCall::close_account;
  if (profile == account->profile) return {};
  if (is_change_overtaken(*account, request)) return ModelVerdict::of(Code::account_changed);
  if (account->available != 0 || account->held != 0)
    return ModelVerdict::of(Code::account_not_empty);
  return write_model_profile(request.account.handle.index, *account, profile);
}

}  // namespace casbook::test
