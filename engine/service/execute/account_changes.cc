#include "service/execute/account_changes.h"

#include <boost/mp11/algorithm.hpp>

namespace casbook::service {
namespace {

Result<void> without_value(const auto& made) { return made ? Result<void>() : made.error(); }

}  // namespace

Result<api::AnyCall> resolve_change(const client::AnyRequest& request, AccountSource& source) {
  if (const auto* const ledger = std::get_if<client::OpenLedger>(&request))
    return {api::OpenLedgerCall{ledger->name, ledger->scale}};
  if (const auto* const opening = std::get_if<client::OpenAccount>(&request)) {
    const auto scale = source.find_scale(opening->ledger);
    const auto limits = scale ? limits_of(opening->bounds, *scale) : scale.error();
    if (!limits) return limits.error();
    return {api::OpenAccountCall{client::checked_account(opening->account),
                                 {opening->ledger, *limits, opening->code}}};
  }
  CASBOOK_ASSERT(find_changed_account(request) != nullptr);
  const auto account = source.describe_account(*find_changed_account(request));
  if (!account) return account.error();
  if (client::is_one_of<client::CloseAccount>(request))
    return {api::CloseAccountCall{account->account}};
  if (client::is_one_of<client::ReopenAccount>(request))
    return {api::ReopenAccountCall{account->account}};
  const auto& asked = std::get<client::ChangeAccount>(request);
  const auto limits = limits_of(asked.bounds.value_or(client::Bounds{}), account->scale);
  if (!limits) return limits.error();
  api::ChangeAccountCall call{account->account, {{}, asked.code, asked.frozen}};
  if (asked.bounds) call.change.limits = *limits;
  return {call};
}

Result<void> read_change_answer(size_t kind, const api::ForwardedCall& done) {
  using boost::mp11::mp_find;
  if (kind == mp_find<api::AnyCall, api::OpenLedgerCall>::value)
    return without_value(done.answer<LedgerInfo>());
  if (kind == mp_find<api::AnyCall, api::OpenAccountCall>::value)
    return without_value(done.answer<Account>());
  return done.answer<void>();
}

Result<void> commit_change(const api::AnyCall& call, Session& session, const ChangeOptions& how) {
  if (const auto* const of = std::get_if<api::OpenLedgerCall>(&call))
    return without_value(session.open_ledger(of->name, of->scale, how));
  if (const auto* const of = std::get_if<api::OpenAccountCall>(&call))
    return without_value(session.open_account(of->id, of->options, how));
  if (const auto* const of = std::get_if<api::ChangeAccountCall>(&call))
    return session.change_account(of->account, of->change, how);
  if (const auto* const of = std::get_if<api::CloseAccountCall>(&call))
    return session.close_account(of->account, how);
  return session.reopen_account(std::get<api::ReopenAccountCall>(call).account, how);
}

}  // namespace casbook::service
