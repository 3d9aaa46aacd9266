// The gateway's command for each request of the client.
#include "client/remote/remote_protocol.h"

#include <casbook/slots.h>

#include "base/clock.h"
#include "client/calls/resolution.h"
#include "client/remote/remote_holding.h"
#include "service/requests/request_fields.h"

namespace casbook::client {

namespace {

GatewayRequest write_account_command(const char* verb, const std::string& account) {
  return {{verb, account}, slot_of(checked_account(account))};
}

class CommandWriter {
 public:
  CommandWriter(const Request& request, const BookFacts& facts, uint32_t scale,
                std::string& missing_ledger, GatewayRequest& into)
      : request_(request),
        facts_(facts),
        scale_(scale),
        missing_ledger_(missing_ledger),
        into_(into) {}

  Result<void> operator()(const Transfer&) { return write_transfers(); }
  Result<void> operator()(const Linked&) { return write_transfers(); }
  Result<void> operator()(const CloseAccount& of) {
    return begin("CASBOOK.CLOSEACCOUNT", of.account);
  }
  Result<void> operator()(const ReopenAccount& of) {
    return begin("CASBOOK.REOPENACCOUNT", of.account);
  }
  Result<void> operator()(const ReadAccount& of) { return begin("CASBOOK.ACCOUNT", of.account); }

  Result<void> operator()(const OpenLedger& of) {
    into_ = {{"CASBOOK.OPENLEDGER", of.name, std::to_string(of.scale)}, slot_of(of.name)};
    return {};
  }

  Result<void> operator()(const OpenAccount& of) {
    const auto scale = find_scale(of.ledger);
    if (!scale) return scale.error();
    into_ = write_account_command("CASBOOK.OPENACCOUNT", of.account);
    add(of.ledger, "CODE", std::to_string(of.code));
    return add_bounds(of.bounds, *scale);
  }

  Result<void> operator()(const ChangeAccount& of) {
    into_ = write_account_command("CASBOOK.CHANGEACCOUNT", of.account);
    if (of.code) add("CODE", std::to_string(*of.code));
    if (of.frozen) add("FROZEN", frozen_name(*of.frozen));
    return of.bounds ? add_bounds(*of.bounds, scale_) : Result<void>();
  }

  Result<void> operator()(const ReadHold& of) {
    add("CASBOOK.HOLDINFO", checked_payment(of.id).value.text());
    return add_payer(of.payer);
  }

  Result<void> operator()(const FindPayment& of) {
    const bool is_sharded = facts_.is_sharded;
    add(is_sharded ? "CASBOOK.PAYMENT" : "CASBOOK.FINDPAYMENT",
        checked_payment(of.id).value.text());
    if (is_sharded) add("REFUNDED");
    allow_search();
    return add_payer(of.payer);
  }

  Result<void> operator()(const ListHolds& of) {
    into_ = write_account_command("CASBOOK.HOLDS", of.account);
    return add_page(of.cursor, of.count);
  }

  Result<void> operator()(const ReadStatement& of) {
    into_ = write_account_command("CASBOOK.STATEMENT", of.account);
    if (of.from_ms != 0) add("FROM", std::to_string(of.from_ms));
    if (of.to_ms != 0) add("TO", std::to_string(of.to_ms));
    if (of.newest_first) add("NEWEST");
    allow_search();
    return add_page(of.cursor, of.count);
  }

  Result<void> operator()(const FollowPayments& of) {
    if (facts_.is_sharded)
      return base::bad_argument(
          "a subscription does not work with the URL of a sharded deployment. "
          "Subscribe on a host of each group");
    add("CASBOOK.FOLLOW", request_.cursor, "COUNT", std::to_string(of.count));
    for (const std::string& account : of.accounts) add("ACCOUNT", account);
    if (request_.cursor != "now") into_.wait = find_wait_left();
    return {};
  }

  Result<void> operator()(const ReadSettings&) {
    if (facts_.is_sharded)
      return base::bad_argument(
          "each group of a sharded deployment has its own settings. Read them on a host of one");
    add("CASBOOK.SETTINGS");
    return {};
  }

  Result<void> operator()(const AcquireLease& of) {
    into_ = write_lock_command("CASBOOK.LOCK", of.name, request_.holder, of.ttl);
    if (of.permits != 1) add("PERMITS", std::to_string(of.permits));
    // A wait then ends with a turn, and never with a grant. So the TTL counts from the request.
    add("TICKET", std::to_string(request_.arrival));
    into_.wait = std::min(find_wait_left(), kLeaseTtlMax);
    return {};
  }

  // The queue acquires the leases of a lock one by one.
  Result<void> operator()(const AcquireLock&) { return Code::bad_argument; }

  Result<void> operator()(const ReleaseLease&) {
    const Holding& lease = *request_.released;
    into_ = write_lock_command("CASBOOK.UNLOCK", lease.fence().lease, lease.holder());
    return {};
  }

 private:
  Result<uint32_t> find_scale(const std::string& ledger) {
    for (const auto& [name, scale] : facts_.scales)
      if (name == ledger) return scale;
    missing_ledger_ = ledger;
    const std::string named = "ledger " + base::quoted(ledger);
    if (facts_.reads_all) return base::error_of(Code::ledger_missing, named);
    return base::error_of(Code::no_permission,
                          named + " is not among those that this user may use");
  }

  std::chrono::milliseconds find_wait_left() const {
    const std::chrono::nanoseconds left(request_.wait_until_ns - base::monotonic_ns());
    return std::chrono::ceil<std::chrono::milliseconds>(std::max(left, {}));
  }

  void add(const auto&... words) { (into_.words.emplace_back(words), ...); }

  Result<void> begin(const char* verb, const std::string& account) {
    into_ = write_account_command(verb, account);
    return {};
  }

  void allow_search() {
    into_.is_search = true;
    into_.search_timeout = search_time_of(request_);
  }

  Result<void> add_page(const std::string& cursor, uint32_t count) {
    add("COUNT", std::to_string(count));
    if (!cursor.empty()) add("CURSOR", cursor);
    return {};
  }

  Result<void> add_bounds(const Bounds& bounds, uint32_t scale) {
    const auto limits = limits_of(bounds, scale);
    if (!limits) return limits.error();
    add("MIN", format_limit(limits->min_available, scale), "MAX",
        format_limit(limits->max_available, scale));
    return {};
  }

  Result<void> add_payer(const std::string& payer) {
    if (!facts_.is_sharded) return {};
    if (payer.empty())
      return base::bad_argument(
          "payer: expected the debited account, because the deployment is sharded");
    add("ACCOUNT", payer);
    into_.slot = slot_of(checked_account(payer));
    return {};
  }

  // The gateway's commands take only decimal amounts.
  Result<void> write_decimal(service::WrittenAmount& amount, const std::string& ledger) {
    const auto* const units = std::get_if<Amount>(&amount);
    if (!units) return {};
    const auto scale = find_scale(ledger);
    if (!scale) return scale.error();
    amount = format_amount(*units, *scale);
    return {};
  }

  Result<void> write_decimals(service::NamedRequest& member) {
    for (service::NamedPosting& posting : member.postings)
      if (auto written = write_decimal(posting.amount, posting.ledger); !written) return written;
    return member.amount ? write_decimal(*member.amount, member.ledger) : Result<void>();
  }

  Result<void> write_transfers() {
    NamedRequests own;
    if (!request_.command)
      if (auto named = name_transfers(request_.asked, own); !named) return named;
    for (size_t i = 0; i < own.size(); ++i)
      if (auto written = write_decimals(own[i]); !written)
        return is_one_of<Linked>(request_.asked) ? service::at_member(written.error(), i) : written;
    const auto members = request_.command ? request_.command->members
                                          : std::span(std::as_const(own).data(), own.size());
    into_.words = service::write_command(members);
    if (request_.command && members[0].has_own_id()) add("BALANCES");
    for (const service::NamedRequest& member : members)
      if (const AccountId* const payer = member.find_payer(); payer && !into_.slot)
        into_.slot = slot_of(*payer);
    return into_.slot ? Result<void>() : add_payer("");
  }

  const Request& request_;
  const BookFacts& facts_;
  const uint32_t scale_;
  std::string& missing_ledger_;
  GatewayRequest& into_;
};

}  // namespace

Result<GatewayRequest> write_request(const Request& request, const BookFacts& facts, uint32_t scale,
                                     std::string& missing_ledger) {
  const AnyRequest& asked = request.asked;
  GatewayRequest command;
  if (auto written =
          std::visit(CommandWriter(request, facts, scale, missing_ledger, command), asked);
      !written)
    return written.error();
  if (request.unchanged_since && !base::mutated(base::Mutant::client_change_unconditional))
    command.words.insert(command.words.end(),
                         {"UNCHANGED", std::to_string(request.unchanged_since->value)});
  command.is_change = !is_read(asked);
  command.is_stamped = is_one_of<Transfer, Linked, AcquireLease>(asked) || request.unchanged_since;
  command.is_tagged =
      is_one_of<FindPayment, ListHolds, ReadStatement, FollowPayments, AcquireLease, ReleaseLease>(
          asked);
  // On a follower, any other request would make the payments behind it wait for a round.
  if (command.lane == Lane::payments && !is_one_of<Transfer, Linked>(asked))
    command.lane = Lane::reads;
  // The gateway would close the connection, which other requests share.
  constexpr size_t kFramingBytes = 8;
  constexpr size_t kAddedBytes = 80;  // for a tag, a stamp or a time
  size_t bytes = kAddedBytes;
  for (const std::string& word : command.words) bytes += word.size() + kFramingBytes;
  if (bytes <= facts.request_bytes_max || request.command) return command;
  return without_retry(
      base::error_of(Code::quota_exceeded, "the request is longer than the gateway's max_request"));
}

GatewayRequest write_ending_command(const FloorKey& key) {
  GatewayRequest command{{"CASBOOK.ENDATTEMPTS", key.id.value.text()}, key.slot(), 0, true};
  if (key.payer) command.words.insert(command.words.end(), {"ACCOUNT", key.payer->value.text()});
  return command;
}

}  // namespace casbook::client
