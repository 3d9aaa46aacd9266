#include "client/remote/remote_requests.h"

#include "client/calls/answer_views.h"
#include "client/remote/remote_holding.h"
#include "service/requests/validation.h"

namespace casbook::client {
namespace {

std::chrono::milliseconds find_wait_left(const Request& request) {
  const std::chrono::nanoseconds left(request.wait_until_ns - base::monotonic_ns());
  return std::min(std::chrono::ceil<std::chrono::milliseconds>(std::max(left, {})), kLeaseTtlMax);
}

// Returns the account or the ledger whose group serves the request, or null if any group does.
const std::string* find_routing_name(const AnyRequest& request) {
  return std::visit(
      []<class Kind>(const Kind& asked) -> const std::string* {
        if constexpr (requires { asked.account; }) return &asked.account;
        if constexpr (requires { asked.payer; }) return &asked.payer;
        if constexpr (std::is_same_v<Kind, OpenLedger>) return &asked.name;
        return nullptr;
      },
      request);
}

Result<std::optional<uint32_t>> find_slot(const AnyRequest& request, bool is_sharded) {
  const std::string* const name = find_routing_name(request);
  std::optional<uint32_t> slot;
  if (const auto key = find_floor_key(request))
    slot = key->slot();
  else if (name && !name->empty())
    slot = is_one_of<OpenLedger>(request) ? slot_of(*name) : slot_of(checked_account(*name));
  if (slot || !is_sharded) return slot;
  if (is_one_of<FollowPayments>(request))
    return base::bad_argument(
        "a subscription does not work with the URL of a sharded deployment. "
        "Subscribe on a host of each group");
  if (is_one_of<ReadSettings>(request))
    return base::bad_argument(
        "each group of a sharded deployment has its own settings. Read them on a host of one");
  return base::bad_argument(
      "payer: expected the debited account, because the deployment is sharded");
}

// A wait ends with a turn, and never with a grant. So the TTL counts from the request.
GatewayRequest write_acquisition(const Request& request, const AcquireLease& claim) {
  service::LockRequest lock =
      make_lock_request(service::LockAction::lock, claim.name, request.holder);
  lock.ttl = claim.ttl;
  lock.permits = claim.permits;
  lock.ticket = request.arrival;
  lock.wait = find_wait_left(request);
  GatewayRequest sent = write_lock_request(lock);
  sent.is_change = sent.is_stamped = sent.is_detached = true;
  sent.waits = lock.wait.count() != 0;
  return sent;
}

GatewayRequest write_release(const Holding& lease) {
  GatewayRequest sent = write_lock_request(
      make_lock_request(service::LockAction::unlock, lease.fence().lease, lease.holder()));
  sent.is_change = sent.is_detached = true;
  return sent;
}

}  // namespace

Result<GatewayRequest> write_request(const Request& request, const BookFacts& facts) {
  const AnyRequest& asked = request.asked;
  CASBOOK_ASSERT(!is_one_of<AcquireLock>(asked));  // The queue acquires its leases one by one.
  if (const auto* const claim = std::get_if<AcquireLease>(&asked))
    return write_acquisition(request, *claim);
  if (request.released) return write_release(*request.released);
  const auto slot = find_slot(asked, facts.is_sharded);
  if (!slot) return slot.error();
  const bool pays = is_one_of<Transfer, Linked>(asked);
  // On a follower, any other request would make the payments behind it wait for a round.
  GatewayRequest sent{.slot = *slot,
                      .is_change = !is_read(asked),
                      .is_search = is_one_of<FindPayment, ReadStatement>(asked),
                      .lane = pays ? Lane::payments : Lane::reads,
                      .search_timeout = search_time_of(request),
                      .is_stamped = pays || request.unchanged_since};
  sent.is_detached = sent.is_search || is_one_of<ListHolds, FollowPayments>(asked);
  if (!base::mutated(base::Mutant::client_change_unconditional))
    sent.unchanged_since = request.unchanged_since;
  if (const auto* const following = std::get_if<FollowPayments>(&asked)) {
    FollowPayments rest{request.cursor, following->accounts, {}, following->count};
    if (rest.cursor != "now") rest.wait = find_wait_left(request);
    sent.waits = rest.wait.count() != 0;
    sent.bytes = service::flat::encode(service::Family::client, AnyRequest(std::move(rest)));
  } else if (is_list_of_one(asked)) {
    sent.bytes = service::flat::encode(service::Family::client, AnyRequest(transfers_of(asked)[0]));
  } else {
    sent.bytes = service::flat::encode(service::Family::client, asked);
  }
  // The gateway would close the connection, which other requests share.
  if (sent.bytes.size() + service::kBatchOverheadBytesMax <= facts.request_bytes_max) return sent;
  return without_retry(
      base::error_of(Code::quota_exceeded, "the request is longer than the gateway's max_request"));
}

GatewayRequest write_ending_request(const FloorKey& key) {
  const service::EndAttempts ending{key.id.value.text(), key.payer ? key.payer->value.text() : ""};
  return {.bytes = service::encode_link_request(ending), .slot = key.slot(), .is_change = true};
}

Result<AnyAnswer> read_answer_of(const AnyRequest& request, const Result<std::string>& reply) {
  CASBOOK_ASSERT(!(is_one_of<AcquireLease, AcquireLock, ReleaseLease>(request)));
  if (is_list_of_one(request)) {
    const auto paid = read_answer<Paid>(reply);
    return paid ? Result(AnyAnswer(std::vector{*paid})) : paid.error();
  }
  const auto read = [&]<class Kind>(const Kind&) -> Result<AnyAnswer> {
    if constexpr (std::is_default_constructible_v<typename Kind::Answer>)
      return as_answer(read_answer<typename Kind::Answer>(reply));
    return malformed_reply();
  };
  auto answer = std::visit(read, request);
  const auto* const receipts = answer ? std::get_if<Linked::Answer>(&*answer) : nullptr;
  if (receipts && receipts->size() != transfers_of(request).size()) return malformed_reply();
  return answer;
}

}  // namespace casbook::client
