// CASBOOK.OPENLEDGER, .OPENACCOUNT, .CHANGEACCOUNT, .CLOSEACCOUNT and .REOPENACCOUNT, which need
// the right `manage`, and CASBOOK.ACCOUNT, which shows their result.
#include "api/attempts.h"
#include "base/limits.h"
#include "gateway/accounts/account_reply.h"
#include "gateway/cluster/forwarding.h"
#include "gateway/cluster/routing.h"
#include "gateway/commands/query.h"
#include "gateway/payments/lookups.h"

namespace casbook::gateway {

namespace {

// A request as it was sent. The limits are parsed once the ledger's scale is known.
struct AccountRequest {
  Call& call;
  AccountId id{};
  std::optional<std::string_view> min{}, max{};
  AccountChange change{};
  ChangeOptions how{Level::memory};  // The dispatcher holds the reply back for its level.
};
using AccountOption = Option<AccountRequest>;

Result<void> take_min(AccountRequest& into, Words values) {
  into.min = values[0];
  return {};
}

Result<void> take_max(AccountRequest& into, Words values) {
  into.max = values[0];
  return {};
}

Result<void> take_account_code(AccountRequest& into, Words values) {
  return parse_within("CODE", values[0], 0, UINT32_MAX, into.change.code.emplace());
}

Result<void> take_frozen(AccountRequest& into, Words values) {
  for (const Frozen sides : {Frozen::no, Frozen::debits, Frozen::credits, Frozen::both})
    if (is_keyword(values[0], frozen_name(sides))) into.change.frozen = sides;
  if (into.change.frozen) return {};
  return bad_word("FROZEN", "no, debits, credits or both", values[0]);
}

Result<void> take_unchanged(AccountRequest& into, Words values) {
  return parse_position("UNCHANGED", values[0], into.how.unchanged_since);
}

constexpr AccountOption kChangeOptions[] = {
    {"unchanged", 1, take_unchanged}, kStampOption<AccountRequest>, kLevelOption<AccountRequest>,
    kTimeoutOption<AccountRequest>,   {"min", 1, take_min},         {"max", 1, take_max},
    {"code", 1, take_account_code},   {"frozen", 1, take_frozen}};
constexpr std::span<const AccountOption> kCloseOptions{kChangeOptions, 4};
constexpr std::span<const AccountOption> kOpenOptions{kChangeOptions + 2, 5};
constexpr std::span<const AccountOption> kLevelAndTimeout{kChangeOptions + 2, 2};

Result<void> parse_limit(std::string_view field, std::string_view word, uint32_t scale,
                         std::optional<Amount>& into) {
  if (is_keyword(word, "none")) return {};
  const auto amount = parse_signed_amount(word, scale);
  if (!amount) return base::bad_argument(std::string(field) + ": " + amount.error().detail);
  into = *amount;
  return {};
}

Result<AccountLimits> parse_limits(const AccountRequest& request, uint32_t scale) {
  AccountLimits limits = kNoLimits;
  auto parsed = parse_limit("MIN", request.min.value_or("0"), scale, limits.min_available);
  if (parsed)
    parsed = parse_limit("MAX", request.max.value_or("none"), scale, limits.max_available);
  if (!parsed) return parsed.error();
  return limits;
}

Result<void> parse_account_request(AccountRequest& request, size_t first_option,
                                   std::span<const AccountOption> options) {
  const Call& call = request.call;
  if (auto parsed = parse_id("account", call.words[1], request.id); !parsed) return parsed;
  auto parsed = parse_options(call.words.subspan(first_option), options, request);
  if (parsed && !call.user().has(Right::manage)) return call.user().lacks(Right::manage);
  return parsed;
}

// A follower catches up first, so that the changes of one connection keep their order.
Result<void> enter_to_manage(Call& call) {
  if (auto entered = call.enter_to_change(Effect::pays); !entered) return entered;
  return catch_up(call);
}

Result<AccountInfo> find_managed_account(const AccountRequest& request) {
  Call& call = request.call;
  if (auto routed = route_by(call, request.id); !routed) return routed.error();
  if (auto entered = enter_to_manage(call); !entered) return entered.error();
  auto account = find_account(call, request.id, Right::manage);
  if (account && !call.file->is_handle_stable(account->account))
    return postpone_for_opening(call, request.id.value.text());
  return account;
}

// Forwards `remote`, or else runs work(session), which does the same here.
template <class Remote, class Work>
Result<void> commit_or_forward(const AccountRequest& request, const Remote& remote, Work work) {
  Call& call = request.call;
  const auto write = [](Reply& reply, const auto& outcome) {
    return outcome ? answered(reply.ok()) : Result<void>(outcome.error());
  };
  call.lsn_before = call.file->last_lsn();
  const auto stamp = api::stamp_session(call.file->session(), {call.stamp});
  if (!call.is_forwarded) return write(call.reply, work(call.file->session()));
  const api::CallPtr sent = forward_payments(call, remote, 1, request.how.unchanged_since);
  answer_when_forwarded(call, [write, sent](Reply& reply) {
    return write(reply, sent->answer<typename Remote::Answer>());
  });
  return {};
}

Result<void> run_open_ledger(Call& call) {
  AccountRequest request{call};
  const std::string_view name = call.words[1];
  uint32_t scale = 0;
  if (auto parsed = parse_within("scale", call.words[2], 0, kScaleMax, scale); !parsed)
    return parsed;
  if (auto parsed = parse_options(call.words.subspan(3), kLevelAndTimeout, request); !parsed)
    return parsed;
  if (name.empty() || name.size() > kLedgerNameBytesMax)
    return bad_word("ledger", "1 to 16 bytes", name);
  if (!call.user().has_over_ledger(Right::manage, name))
    return call.user().lacks(Right::manage, name);
  // One group decides, because two groups must never open a ledger with different scales.
  if (slots_of(call.service)) call.slot = slot_of(name);
  if (auto entered = enter_to_manage(call); !entered) return entered;
  return commit_or_forward(
      request, api::OpenLedgerCall{std::string(name), scale},
      [&](Session& session) { return session.open_ledger(name, scale, request.how); });
}

Result<void> run_open_account(Call& call) {
  AccountRequest request{call};
  if (auto parsed = parse_account_request(request, 3, kOpenOptions); !parsed) return parsed;
  if (!call.user().has_over_account(Right::manage, call.words[2], request.id))
    return call.user().lacks(Right::manage, request.id.value.text());
  if (auto routed = route_by(call, request.id); !routed) return routed;
  if (auto entered = enter_to_manage(call); !entered) return entered;
  const auto ledger = find_ledger(call, call.words[2], Right::manage);
  if (!ledger) return ledger.error();
  const auto limits = parse_limits(request, (*ledger)->scale);
  if (!limits) return limits.error();
  const AccountOptions options{(*ledger)->name, *limits, request.change.code.value_or(0)};
  return commit_or_forward(
      request, api::OpenAccountCall{request.id, options},
      [&](Session& session) { return session.open_account(request.id, options, request.how); });
}

Result<void> run_change_account(Call& call) {
  AccountRequest request{call};
  if (auto parsed = parse_account_request(request, 2, kChangeOptions); !parsed) return parsed;
  AccountChange& change = request.change;
  // The book replaces both limits, and keeping one would race with another client's change.
  if (request.min.has_value() != request.max.has_value())
    return base::bad_argument("MIN, MAX: expected both or neither. Give none for no limit");
  if (!request.min && !change.code && !change.frozen)
    return base::bad_argument("expected something to change: MIN and MAX, FROZEN or CODE");
  const auto account = find_managed_account(request);
  if (!account) return account.error();
  if (request.min) {
    const auto limits = parse_limits(request, account->scale);
    if (!limits) return limits.error();
    change.limits = *limits;
  }
  return commit_or_forward(request, api::ChangeAccountCall{account->account, change},
                           [&](Session& session) {
                             return session.change_account(account->account, change, request.how);
                           });
}

template <class Request, auto Change>
Result<void> run_close_or_reopen(Call& call) {
  AccountRequest request{call};
  if (auto parsed = parse_account_request(request, 2, kCloseOptions); !parsed) return parsed;
  const auto account = find_managed_account(request);
  if (!account) return account.error();
  return commit_or_forward(request, Request{account->account}, [&](Session& session) {
    return (session.*Change)(account->account, request.how);
  });
}

constexpr auto kRunClose = run_close_or_reopen<api::CloseAccountCall, &Session::close_account>;
constexpr auto kRunReopen = run_close_or_reopen<api::ReopenAccountCall, &Session::reopen_account>;

Result<void> run_account(Call& call) {
  Query query{call};
  const auto account = begin_reading_account(query, kReadOptions);
  if (!account) return account.error();
  const auto balance = call.file->book().balance(account->account);
  if (!balance) return balance.error();
  write_account(call, *account, *balance);
  return {};
}

constexpr Command kAccountCommands[] = {
    {"casbook.openledger", -3, run_open_ledger, kWrites, kOneKey},
    {"casbook.openaccount", -3, run_open_account, kWrites, kOneKey},
    {"casbook.changeaccount", -2, run_change_account, kWrites, kOneKey},
    {"casbook.closeaccount", -2, kRunClose, kWrites, kOneKey},
    {"casbook.reopenaccount", -2, kRunReopen, kWrites, kOneKey},
    {"casbook.account", -2, run_account, 0, kOneKey},
};

}  // namespace

Commands account_commands() { return kAccountCommands; }

}  // namespace casbook::gateway
