#include "client/remote/remote_commands.h"

#include <casbook/slots.h>

#include "client/calls/resolution.h"
#include "client/remote/remote_leases.h"
#include "service/requests/request_fields.h"

namespace casbook::client {

namespace {

class CommandWriter {
 public:
  CommandWriter(const Errand& errand, RemoteLine& line, uint32_t scale, GatewayRequest& into)
      : errand_(errand), line_(line), scale_(scale), into_(into) {}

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
    const auto scale = line_.find_scale(of.ledger);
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
    const bool is_sharded = line_.facts().is_sharded;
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

  // With WAIT, one subscription would hold up the others of its pipeline.
  Result<void> operator()(const FollowPayments& of) {
    if (line_.facts().is_sharded)
      return base::bad_argument(
          "a subscription does not work with the URL of a sharded deployment. "
          "Subscribe on a host of each group");
    add("CASBOOK.FOLLOW", errand_.cursor, "COUNT", std::to_string(of.count));
    for (const std::string& account : of.accounts) add("ACCOUNT", account);
    into_.has_cursor = true;
    return {};
  }

  Result<void> operator()(const AcquireLease& of) {
    into_ = write_lock_command("CASBOOK.LOCK", of.name, errand_.owner, of.ttl);
    if (of.permits != 1) add("PERMITS", std::to_string(of.permits));
    return {};
  }

  Result<void> operator()(const ReleaseLease& of) {
    const auto& lease = static_cast<const RemoteHolding&>(*Holding::of(of.lease));
    into_ = write_lock_command("CASBOOK.UNLOCK", lease.fence().lease, lease.owner());
    return {};
  }

 private:
  void add(const auto&... words) { (into_.words.emplace_back(words), ...); }

  Result<void> begin(const char* verb, const std::string& account) {
    into_ = write_account_command(verb, account);
    return {};
  }

  void allow_search() {
    into_.is_search = true;
    into_.search_timeout = search_time_of(errand_);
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
    if (!line_.facts().is_sharded) return {};
    if (payer.empty())
      return base::bad_argument(
          "payer: expected the debited account, because the deployment is sharded");
    add("ACCOUNT", payer);
    into_.slot = slot_of(checked_account(payer));
    return {};
  }

  Result<void> write_transfers() {
    NamedRequests members;
    if (auto named = name_transfers(errand_.request, line_, members); !named) return named;
    into_.words = service::write_command({members.data(), members.size()});
    for (const service::NamedRequest& member : members)
      if (const AccountId* const payer = member.find_payer(); payer && !into_.slot)
        into_.slot = slot_of(*payer);
    return into_.slot ? Result<void>() : add_payer("");
  }

  const Errand& errand_;
  RemoteLine& line_;
  const uint32_t scale_;
  GatewayRequest& into_;
};

}  // namespace

const std::string* find_changed_account(const AnyRequest& request) {
  if (const auto* const change = std::get_if<ChangeAccount>(&request)) return &change->account;
  if (const auto* const closure = std::get_if<CloseAccount>(&request)) return &closure->account;
  if (const auto* const opening = std::get_if<ReopenAccount>(&request)) return &opening->account;
  return nullptr;
}

GatewayRequest write_account_command(const char* verb, const std::string& account) {
  return {{verb, account}, slot_of(checked_account(account))};
}

Result<GatewayRequest> write_errand(const Errand& errand, RemoteLine& line, uint32_t scale) {
  GatewayRequest command;
  if (auto written = std::visit(CommandWriter(errand, line, scale, command), errand.request);
      !written)
    return written.error();
  if (errand.unchanged_since)
    command.words.insert(command.words.end(),
                         {"UNCHANGED", std::to_string(errand.unchanged_since->value)});
  // The gateway would close the connection, which other requests share.
  constexpr size_t kFramingBytes = 8;
  size_t bytes = kFramingBytes;
  for (const std::string& word : command.words) bytes += word.size() + kFramingBytes;
  if (bytes > line.facts().request_bytes_max)
    return base::error_of(Code::quota_exceeded,
                          "the request is longer than the gateway's max_request");
  command.is_change = !is_read(errand.request);
  command.needed_proof = base::Proof::nothing;
  return command;
}

}  // namespace casbook::client
