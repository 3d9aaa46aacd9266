#include "python/native/requests.h"

#include <stdexcept>

#include "python/native/fields.h"
#include "python/native/names.h"

// The elements of a braced list are evaluated in order, so they read consecutive fields.
namespace casbook::python {

namespace {

void read_posting(Side side, Fields& from, client::Transfer& into) {
  into.postings.push_back({side, from.id("account"), from.money("amount")});
  if (from.is_given()) into.postings.back().ledger = from.text("ledger");
}

void read_guard(Fields from, client::Transfer& into) {
  into.guard(client::Fence{from.text("lease"), Position{from.natural<uint64_t>("token")},
                           from.natural<uint32_t>("epoch")});
}

void read_term(Fields from, client::Transfer& into) {
  using enum PaymentKind;
  const std::string_view name = from.word("term");
  if (name == "debit") {
    read_posting(Side::debit, from, into);
  } else if (name == "credit") {
    read_posting(Side::credit, from, into);
  } else if (name == "kind") {
    into.kind =
        from.choice("kind", {hold, capture, refund, hold_change, hold_void}, payment_kind_name);
  } else if (name == "of") {
    into.related = from.id("of");
  } else if (name == "ttl") {
    into.ttl = from.duration("ttl");
  } else if (name == "amount") {
    into.amount = from.money("amount");
  } else if (name == "guard") {
    read_guard(from.nested("to_fence", "guard"), into);
  } else if (name == "reference") {
    into.reference = from.text("reference");
  } else if (name == "code") {
    into.code = from.natural<uint32_t>("code");
  } else if (name == "user_data") {
    Fields halves = from.nested("to_halves", "user_data");
    for (uint64_t& half : into.user_data) half = halves.natural<uint64_t>("user_data");
  } else if (name == "keeps_hold") {
    into.keeps_hold = from.flag("keeps_hold");
  } else if (name == "side") {
    const Side side = from.choice("side", {Side::debit, Side::credit}, side_name);
    into.balanced = side == Side::debit ? BalancedSide::debit : BalancedSide::credit;
  } else if (name == "closes_account") {
    into.closes_account = from.flag("closes_account");
  } else if (name == "original") {
    into.original = Position{from.natural<uint64_t>("original")};
  } else if (name == "payer") {
    into.payer = from.id("payer");
  } else {
    throw std::invalid_argument("unknown term of a transfer");
  }
}

client::Transfer read_transfer(Fields& from) {
  client::Transfer transfer{.id = from.id("id"), .ledger = from.text("ledger")};
  transfer.postings.reserve(from.count_left());
  while (from.count_left() > 0) read_term(from.nested(), transfer);
  return transfer;
}

client::Linked read_linked(Fields from) {
  client::Linked linked;
  while (from.count_left() > 0) {
    Fields member = from.nested();
    member.next();  // the name of the request
    linked.transfers.push_back(read_transfer(member));
  }
  return linked;
}

client::Bounds read_bounds(Fields from) {
  return {from.optional_money("min_available"), from.optional_money("max_available")};
}

client::ChangeAccount read_change(Fields& from) {
  using enum Frozen;
  client::ChangeAccount change{from.id("account")};
  if (from.is_given()) change.bounds = read_bounds(from.nested("to_pair", "limits"));
  if (from.is_given()) change.code = from.natural<uint32_t>("code");
  if (from.is_given())
    change.frozen = from.choice("frozen", {no, debits, credits, both}, frozen_name);
  return change;
}

template <class Request>
Request read_search(Fields& from) {
  return {from.id("id"), from.is_given() ? from.id("payer") : ""};
}

template <class Request>
Request read_paging(Fields& from, Request request) {
  if (from.is_given()) request.count = from.natural<uint32_t>("count");
  request.cursor = from.text("cursor");
  return request;
}

client::ReadStatement read_statement(Fields& from) {
  return {.account = from.id("account"),
          .from_ms = from.natural<int64_t>("from_ms"),
          .to_ms = from.natural<int64_t>("to_ms"),
          .newest_first = from.flag("newest_first")};
}

client::FollowPayments read_following(Fields& from) {
  client::FollowPayments following{.wait = from.duration("wait")};
  for (Fields accounts = from.nested(); accounts.count_left() > 0;)
    following.accounts.push_back(accounts.id("accounts"));
  return following;
}

client::AcquireLease read_claim(Fields& from) {
  client::AcquireLease claim{from.id("name")};
  if (from.is_given()) claim.ttl = from.duration("ttl");
  claim.wait = from.duration("wait");
  claim.permits = from.natural<uint32_t>("permits");
  if (from.count_left() == 0) return claim;  // as from the package of release 0.4
  if (from.is_given()) claim.owner = from.id("owner");
  claim.value = from.text("value");
  return claim;
}

}  // namespace

client::AnyRequest read_request(const Object& bridge, PyObject* request) {
  static_assert(std::variant_size_v<client::AnyRequest> == 16, "offer the new request in Python");
  Fields from(bridge, request);
  const std::string_view name = from.word("request");
  if (name == "Transfer") return read_transfer(from);
  if (name == "Linked") return read_linked(from.nested());
  if (name == "OpenLedger")
    return client::OpenLedger{from.text("name"), from.natural<uint32_t>("scale")};
  if (name == "OpenAccount")
    return client::OpenAccount{from.id("account"), from.text("ledger"), read_bounds(from.nested()),
                               from.natural<uint32_t>("code")};
  if (name == "ChangeAccount") return read_change(from);
  if (name == "CloseAccount") return client::CloseAccount{from.id("account")};
  if (name == "ReopenAccount") return client::ReopenAccount{from.id("account")};
  if (name == "ReadAccount") return client::ReadAccount{from.id("account")};
  if (name == "ReadHold") return read_search<client::ReadHold>(from);
  if (name == "FindPayment") return read_search<client::FindPayment>(from);
  if (name == "ListHolds") return read_paging(from, client::ListHolds{from.id("account")});
  if (name == "ReadStatement") return read_paging(from, read_statement(from));
  if (name == "FollowPayments") return read_paging(from, read_following(from));
  if (name == "ReadSettings") return client::ReadSettings{};
  if (name == "AcquireLease") return read_claim(from);
  if (name == "ReleaseLease")
    return client::ReleaseLease{open_capsule<client::HeldLease>(from.next(), kLeaseCapsule)};
  throw std::invalid_argument("unknown request");
}

client::Timeout read_timeout(const Object& bridge, PyObject* timeout) {
  if (timeout == Py_None) return std::nullopt;
  return Fields(bridge, Object(PyTuple_Pack(1, timeout)).get()).duration("timeout");
}

Opening read_opening(const Object& bridge, PyObject* opening) {
  using enum Level;
  Fields from(bridge, opening);
  Opening read{from.text("book")};
  read.options.level = from.choice("level", {memory, quorum, durable}, level_member_name);
  if (from.is_given()) read.options.timeout = from.duration("timeout");
  if (from.is_given()) read.options.queue = from.natural<uint32_t>("queue");
  if (from.is_given()) read.options.sessions = from.natural<uint32_t>("sessions");
  if (from.is_given()) read.options.directory = from.path("directory");
  read.reopens_after_fork = from.count_left() > 0 && from.flag("reopens_after_fork");
  return read;
}

}  // namespace casbook::python
