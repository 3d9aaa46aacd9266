// Turns the input structs of <casbook/c_client.h> into requests for the C++ client, which validates
// them.
#include "c/client_conversions.h"

#include <utility>

#include "c/boundary.h"

namespace casbook::bindings {

namespace {

// Far above the client's limits. It catches a count that is negative or was never set.
constexpr uint32_t kElementsMax = 4096;

std::string read_text(const char* text) { return text ? std::string(text) : std::string(); }

// A number that does not fit stays invalid, so that the client refuses it.
template <class Enum>
Enum read_enum(uint32_t number) {
  return static_cast<Enum>(std::min<uint32_t>(number, UINT8_MAX));
}

template <class Read>
auto read_list(const void* first, uint32_t count, const char* field, Read read_element) {
  expect(first != nullptr || count == 0, field, "a pointer that is not NULL");
  expect(count <= kElementsMax, field, "a smaller count");
  std::vector<decltype(read_element(0))> list;
  list.reserve(count);
  for (size_t i = 0; i < count; ++i) list.push_back(read_element(i));
  return list;
}

client::Money read_money(const casbook_money& money, const char* field) {
  if (!money.decimal) return money.units;
  expect(money.units == 0, field, "either `units` or `decimal`");
  return std::string(money.decimal);
}

std::optional<client::Money> read_optional_money(const casbook_money* money, const char* field) {
  if (!money) return std::nullopt;
  return read_money(*money, field);
}

std::optional<client::Bounds> read_bounds(const casbook_bounds* bounds) {
  if (!bounds) return std::nullopt;
  client::Bounds read{.max = read_optional_money(bounds->max, "bounds.max")};
  if (!bounds->min) return read;
  const bool is_none = bounds->min->decimal && std::string_view(bounds->min->decimal) == "none";
  read.min = read_money(*bounds->min, "bounds.min");
  if (is_none) read.min.reset();
  return read;
}

BalancedSide read_balanced_side(uint32_t flags) {
  const uint32_t side = flags & ~uint32_t{CASBOOK_KEEPS_HOLD | CASBOOK_CLOSES_ACCOUNT};
  if (side == 0) return BalancedSide::none;
  expect(side == CASBOOK_BALANCES_DEBIT || side == CASBOOK_BALANCES_CREDIT, "flags",
         "only known flags, with at most one balanced side");
  return side == CASBOOK_BALANCES_DEBIT ? BalancedSide::debit : BalancedSide::credit;
}

client::Transfer read_transfer(const casbook_transfer* transfers, size_t index) {
  const casbook_transfer of = take(transfers, "transfers", index);
  const auto read_leg = [&](size_t i) -> client::Transfer::Leg {
    const casbook_leg leg = take(of.postings, "postings", i);
    return {.side = read_enum<Side>(leg.side - CASBOOK_DEBIT),
            .account = read_text(leg.account),
            .amount = read_money(leg.amount, "postings.amount"),
            .ledger = read_text(leg.ledger)};
  };
  const auto read_guard = [&](size_t i) -> client::Fence {
    return {read_text(of.guards[i].lease), Position{of.guards[i].token}, of.guards[i].epoch};
  };
  return {.kind = read_enum<PaymentKind>(of.kind),
          .id = read_text(of.id),
          .ledger = read_text(of.ledger),
          .related = read_text(of.related),
          .ttl = read_duration(of.ttl_ms),
          .amount = read_optional_money(of.amount, "amount"),
          .postings = read_list(of.postings, of.posting_count, "postings", read_leg),
          .guards = read_list(of.guards, of.guard_count, "guards", read_guard),
          .reference = read_text(of.reference),
          .code = of.code,
          .user_data = {of.user_data[0], of.user_data[1]},
          .keeps_hold = (of.flags & CASBOOK_KEEPS_HOLD) != 0,
          .balanced = read_balanced_side(of.flags),
          .closes_account = (of.flags & CASBOOK_CLOSES_ACCOUNT) != 0,
          .original = Position{of.original},
          .payer = read_text(of.payer)};
}

// The functions below clear each field that they use, so that refuse_unused() sees the others.
template <class T>
T use(T& field) {
  return std::exchange(field, T{});
}

std::string use_text(const char*& field) { return read_text(use(field)); }

template <class Request>
Request use_page(casbook_client_request& of, Request request) {
  if (of.cursor) request.cursor = use(of.cursor);
  if (of.count != 0) request.count = use(of.count);
  return request;
}

client::Linked use_linked(casbook_client_request& of) {
  const casbook_transfer* const transfers = use(of.transfers);
  return {read_list(transfers, use(of.transfer_count), "transfers",
                    [&](size_t i) { return read_transfer(transfers, i); })};
}

client::OpenAccount use_opening(casbook_client_request& of) {
  return {.account = use_text(of.account),
          .ledger = use_text(of.ledger),
          .bounds = read_bounds(use(of.bounds)).value_or(client::Bounds{}),
          .code = of.code ? *use(of.code) : 0};
}

client::ChangeAccount use_change(casbook_client_request& of) {
  client::ChangeAccount change{use_text(of.account), read_bounds(use(of.bounds))};
  if (of.code) change.code = *use(of.code);
  if (of.frozen) change.frozen = read_enum<Frozen>(*use(of.frozen));
  return change;
}

client::ReadStatement use_statement(casbook_client_request& of) {
  return use_page(of, client::ReadStatement{.account = use_text(of.account),
                                            .from_ms = use(of.from_ms),
                                            .to_ms = use(of.to_ms),
                                            .newest_first = use(of.newest_first) != 0});
}

client::FollowPayments use_subscription(casbook_client_request& of) {
  const char* const* const accounts = use(of.accounts);
  client::FollowPayments subscription{.wait = read_duration(use(of.wait_ms))};
  subscription.accounts = read_list(accounts, use(of.account_count), "accounts",
                                    [&](size_t i) { return read_text(accounts[i]); });
  return use_page(of, std::move(subscription));
}

client::AcquireLease use_claim(casbook_client_request& of) {
  client::AcquireLease claim{.name = use_text(of.name), .wait = read_duration(use(of.wait_ms))};
  if (of.ttl_ms != 0) claim.ttl = read_duration(use(of.ttl_ms));
  if (of.permits != 0) claim.permits = use(of.permits);
  claim.owner = use_text(of.owner);
  claim.value = use_text(of.value);
  return claim;
}

client::AnyRequest use_request(casbook_client_request& of) {
  switch (of.type) {
    case CASBOOK_TRANSFER:
      expect(use(of.transfer_count) <= 1, "transfer_count", "0 or 1, or the type CASBOOK_LINKED");
      return read_transfer(use(of.transfers), 0);
    case CASBOOK_LINKED:
      return use_linked(of);
    case CASBOOK_OPEN_LEDGER:
      return client::OpenLedger{use_text(of.ledger), use(of.scale)};
    case CASBOOK_OPEN_ACCOUNT:
      return use_opening(of);
    case CASBOOK_CHANGE_ACCOUNT:
      return use_change(of);
    case CASBOOK_CLOSE_ACCOUNT:
      return client::CloseAccount{use_text(of.account)};
    case CASBOOK_REOPEN_ACCOUNT:
      return client::ReopenAccount{use_text(of.account)};
    case CASBOOK_READ_ACCOUNT:
      return client::ReadAccount{use_text(of.account)};
    case CASBOOK_READ_HOLD:
      return client::ReadHold{use_text(of.id), use_text(of.payer)};
    case CASBOOK_FIND_PAYMENT:
      return client::FindPayment{use_text(of.id), use_text(of.payer)};
    case CASBOOK_LIST_HOLDS:
      return use_page(of, client::ListHolds{use_text(of.account)});
    case CASBOOK_READ_STATEMENT:
      return use_statement(of);
    case CASBOOK_FOLLOW_PAYMENTS:
      return use_subscription(of);
    case CASBOOK_ACQUIRE_LEASE:
      return use_claim(of);
    case CASBOOK_READ_SETTINGS:
      return client::ReadSettings{};
    default:
      expect(of.type == CASBOOK_RELEASE_LEASE, "type", "a type such as CASBOOK_TRANSFER");
      return client::ReleaseLease{given(use(of.lease), "lease")->lease};
  }
}

static_assert(std::variant_size_v<client::AnyRequest> == CASBOOK_READ_SETTINGS + 1,
              "every request of the client has a type in C, except AcquireLock");

// Ignoring a field would be dangerous. For example, `lease` does not guard a transfer.
void refuse_unused(const casbook_client_request& of) {
  const auto refuse = [](auto value, const char* field) {
    if (value) expect(false, field, "0, because this type of request does not take the field");
  };
  refuse(of.transfers, "transfers");
  refuse(of.transfer_count, "transfer_count");
  refuse(of.scale, "scale");
  refuse(of.ledger, "ledger");
  refuse(of.account, "account");
  refuse(of.bounds, "bounds");
  refuse(of.code, "code");
  refuse(of.frozen, "frozen");
  refuse(of.id, "id");
  refuse(of.payer, "payer");
  refuse(of.cursor, "cursor");
  refuse(of.count, "count");
  refuse(of.newest_first, "newest_first");
  refuse(of.from_ms, "from_ms");
  refuse(of.to_ms, "to_ms");
  refuse(of.accounts, "accounts");
  refuse(of.account_count, "account_count");
  refuse(of.permits, "permits");
  refuse(of.name, "name");
  refuse(of.ttl_ms, "ttl_ms");
  refuse(of.wait_ms, "wait_ms");
  refuse(of.lease, "lease");
  refuse(of.owner, "owner");
  refuse(of.value, "value");
}

}  // namespace

TimedRequest read_client_request(const casbook_client_request* theirs) {
  casbook_client_request fields = take(theirs, "request");
  TimedRequest timed{use_request(fields), std::nullopt};
  refuse_unused(fields);
  if (fields.timeout_ms != 0) timed.timeout = read_duration(fields.timeout_ms);
  return timed;
}

client::ClientOptions read_client_options(const casbook_client_options* theirs) {
  client::ClientOptions options;
  if (!theirs) return options;
  const casbook_client_options of = take(theirs, "options");
  if (of.level != 0) options.level = read_enum<Level>(of.level - CASBOOK_MEMORY);
  if (of.timeout_ms != 0) options.timeout = read_duration(of.timeout_ms);
  if (of.queue != 0) options.queue = of.queue;
  if (of.sessions != 0) options.sessions = of.sessions;
  if (of.directory) options.directory = of.directory;
  return options;
}

}  // namespace casbook::bindings
