// CASBOOK.OPENLEDGER, .OPENACCOUNT, .CHANGEACCOUNT, .CLOSEACCOUNT and .REOPENACCOUNT, which need
// the right `manage`, and CASBOOK.ACCOUNT, which shows their result.
#include "api/attempts.h"
#include "base/limits.h"
#include "gateway/accounts/account_reply.h"
#include "gateway/cluster/forwarding.h"
#include "gateway/cluster/routing.h"
#include "gateway/commands/handlers.h"
#include "gateway/payments/lookups.h"
#include "service/execute/account_changes.h"

namespace casbook::gateway {

namespace {

// A request as it was sent. The limits are parsed once the ledger's scale is known.
struct AccountRequest {
  Call& call;
  AccountId id{};
  std::optional<std::string_view> min{}, max{};
  AccountChange change{};
  std::optional<Position> unchanged_since{};

  std::string account() const { return std::string(call.words[1]); }
  client::Bounds bounds() const {
    const auto bound = [](std::string_view word) -> std::optional<client::Money> {
      if (is_keyword(word, "none")) return std::nullopt;
      return std::string(word);
    };
    return {bound(min.value_or("0")), bound(max.value_or("none"))};
  }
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
  return parse_position("UNCHANGED", values[0], into.unchanged_since);
}

constexpr AccountOption kChangeOptions[] = {
    {"unchanged", 1, take_unchanged}, kStampOption<AccountRequest>, kLevelOption<AccountRequest>,
    kTimeoutOption<AccountRequest>,   {"min", 1, take_min},         {"max", 1, take_max},
    {"code", 1, take_account_code},   {"frozen", 1, take_frozen}};
constexpr std::span<const AccountOption> kCloseOptions{kChangeOptions, 4};
constexpr std::span<const AccountOption> kOpenOptions{kChangeOptions + 2, 5};
constexpr std::span<const AccountOption> kLevelAndTimeout{kChangeOptions + 2, 2};

Result<void> parse_account_request(AccountRequest& request, size_t first_option,
                                   std::span<const AccountOption> options) {
  const Call& call = request.call;
  if (auto parsed = parse_id("account", call.words[1], request.id); !parsed) return parsed;
  auto parsed = parse_options(call.words.subspan(first_option), options, request);
  if (parsed && !call.user().has(Right::manage)) return call.user().lacks(Right::manage);
  return parsed;
}

Result<void> run_open_ledger(Call& call) {
  AccountRequest request{call};
  client::OpenLedger opening{std::string(call.words[1])};
  if (auto parsed = parse_within("scale", call.words[2], 0, kScaleMax, opening.scale); !parsed)
    return parsed;
  if (auto parsed = parse_options(call.words.subspan(3), kLevelAndTimeout, request); !parsed)
    return parsed;
  if (opening.name.empty() || opening.name.size() > kLedgerNameBytesMax)
    return bad_word("ledger", "1 to 16 bytes", opening.name);
  return run_change(call, opening, {});
}

Result<void> run_open_account(Call& call) {
  AccountRequest request{call};
  if (auto parsed = parse_account_request(request, 3, kOpenOptions); !parsed) return parsed;
  return run_change(call,
                    client::OpenAccount{request.account(), std::string(call.words[2]),
                                        request.bounds(), request.change.code.value_or(0)},
                    {});
}

Result<void> run_change_account(Call& call) {
  AccountRequest request{call};
  if (auto parsed = parse_account_request(request, 2, kChangeOptions); !parsed) return parsed;
  client::ChangeAccount change{request.account(), {}, request.change.code, request.change.frozen};
  // The book replaces both limits, and keeping one would race with another client's change.
  if (request.min.has_value() != request.max.has_value())
    return base::bad_argument("MIN, MAX: expected both or neither. Give none for no limit");
  if (!request.min && !change.code && !change.frozen)
    return base::bad_argument("expected something to change: MIN and MAX, FROZEN or CODE");
  if (request.min) change.bounds = request.bounds();
  return run_change(call, change, request.unchanged_since);
}

template <class Request>
Result<void> run_close_or_reopen(Call& call) {
  AccountRequest request{call};
  if (auto parsed = parse_account_request(request, 2, kCloseOptions); !parsed) return parsed;
  return run_change(call, Request{request.account()}, request.unchanged_since);
}

Result<void> run_account(Call& call) {
  Query query{call};
  if (auto parsed = parse_account_query(query, kReadOptions); !parsed) return parsed;
  const auto account = read(query, client::ReadAccount{std::string(call.words[1])});
  if (!account) return account.error();
  write_account(call, *account);
  return {};
}

// The ledgers and accounts that the user may manage.
class ManagedAccounts final : public service::AccountSource {
 public:
  explicit ManagedAccounts(Call& call) : call_(call) {}

  Result<uint32_t> find_scale(const std::string& name) override {
    const auto ledger = find_ledger(call_, name, Right::manage);
    return ledger ? Result((*ledger)->scale) : ledger.error();
  }

  Result<AccountInfo> describe_account(const std::string& id) override {
    auto account = find_account(call_, client::checked_account(id), Right::manage);
    if (account && !call_.file->is_handle_stable(account->account))
      return postpone_for_opening(call_, account->id.value.text());
    return account;
  }

 private:
  Call& call_;
};

// Checks the rights that need no book, and sets the call's slot.
Result<void> route_change(Call& call, const client::AnyRequest& request) {
  const User& user = call.user();
  if (const auto* const ledger = std::get_if<client::OpenLedger>(&request)) {
    if (!user.has_over_ledger(Right::manage, ledger->name))
      return user.lacks(Right::manage, ledger->name);
    // One group decides, because two groups must never open a ledger with different scales.
    if (slots_of(call.service)) call.slot = slot_of(ledger->name);
    return {};
  }
  if (auto allowed = user.expect(Right::manage); !allowed) return allowed;
  const auto* const opening = std::get_if<client::OpenAccount>(&request);
  const AccountId id =
      client::checked_account(opening ? opening->account : *find_changed_account(request));
  if (opening && !user.has_over_account(Right::manage, opening->ledger, id))
    return user.lacks(Right::manage, id.value.text());
  return route_by(call, id);
}

constexpr Command kAccountCommands[] = {
    {"casbook.openledger", -3, run_open_ledger, kWrites, kOneKey},
    {"casbook.openaccount", -3, run_open_account, kWrites, kOneKey},
    {"casbook.changeaccount", -2, run_change_account, kWrites, kOneKey},
    {"casbook.closeaccount", -2, run_close_or_reopen<client::CloseAccount>, kWrites, kOneKey},
    {"casbook.reopenaccount", -2, run_close_or_reopen<client::ReopenAccount>, kWrites, kOneKey},
    {"casbook.account", -2, run_account, 0, kOneKey},
};

}  // namespace

Result<void> run_change(Call& call, const client::AnyRequest& request,
                        std::optional<Position> unchanged_since) {
  if (auto routed = route_change(call, request); !routed) return routed;
  if (auto entered = call.enter_to_change(Effect::pays); !entered) return entered;
  // A follower catches up first, so that the changes of one connection keep their order.
  if (auto current = catch_up(call); !current) return current;
  ManagedAccounts accounts(call);
  const auto change = service::resolve_change(request, accounts);
  if (!change) return change.error();
  call.lsn_before = call.file->last_lsn();
  if (call.is_forwarded) {
    const api::CallPtr sent = forward_payments(call, *change, 1, unchanged_since);
    answer_when_forwarded(call, [sent, kind = change->index()](Reply& reply) {
      const auto done = service::read_change_answer(kind, *sent);
      return done ? answered(reply.ok()) : done;
    });
    return {};
  }
  // The dispatcher holds the reply back for its level.
  const auto stamp = api::stamp_session(call.file->session(), {call.stamp});
  const auto done = service::commit_change(
      *change, call.file->session(), {.level = Level::memory, .unchanged_since = unchanged_since});
  return done ? answered(call.reply.ok()) : done;
}

Result<client::AccountView> read(Query& query, const client::ReadAccount& request) {
  query.account = client::checked_account(request.account);
  if (auto entered = enter_reading(query); !entered) return entered.error();
  auto account = service::execute(request, reading_of(query.call));
  if (!account) return doubt_absence(query, account.error());
  return account;
}

Commands account_commands() { return kAccountCommands; }

}  // namespace casbook::gateway
