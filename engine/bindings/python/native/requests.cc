// Converts Python values into the client's requests.

#include <stdexcept>

#include <casbook/client_requests.h>

#include "python/native/conversions.h"
#include "python/native/object.h"

// The elements of a braced list are evaluated in order, so they read consecutive fields.
namespace casbook::python {
namespace {

// Reads the items of a Python sequence, in order, as C++ values. Each function takes the field's
// name for its error. Types other than str and int are converted by casbook._bridge.
class Fields {
 public:
  // It copies a list, which another thread could change during a conversion.
  Fields(const Object& bridge, PyObject* sequence)
      : bridge_(bridge), items_(PySequence_Tuple(sequence)), count_(Py_SIZE(items_.get())) {}

  size_t count_left() const { return static_cast<size_t>(count_ - index_); }

  PyObject* next() {
    PyObject* const item = PyTuple_GetItem(items_.get(), index_++);
    if (item == nullptr) throw Raised{};
    return item;
  }

  // Returns whether the next item has a value, and skips it if it is None.
  bool is_given() {
    if (next() == Py_None) return false;
    --index_;
    return true;
  }

  Fields nested() { return {bridge_, next()}; }
  // Reads the sequence that a function of the bridge makes of the next item.
  Fields nested(const char* converter, const char* field) {
    return {bridge_, convert(converter, next(), field).get()};
  }

  // The view lives as long as this object.
  std::string_view word(const char* field) { return view(next(), field); }
  std::string text(const char* field) { return std::string(word(field)); }

  std::string path(const char* field) {
    const Object bytes = convert("to_path", next(), field);
    const char* const data = PyBytes_AsString(bytes.get());
    if (data == nullptr) throw Raised{};
    return {data, static_cast<size_t>(PyBytes_Size(bytes.get()))};
  }

  std::string id(const char* field) {
    PyObject* const item = next();
    if (PyUnicode_CheckExact(item)) return std::string(view(item, field));
    if (const auto number = try_int64(item)) return std::to_string(*number);
    return std::string(view(convert("to_id", item, field).get(), field));
  }

  client::Money money(const char* field) {
    PyObject* const item = next();
    if (const auto units = try_int64(item)) return *units;
    return std::string(view(convert("to_decimal", item, field).get(), field));
  }

  std::optional<client::Money> optional_money(const char* field) {
    return is_given() ? std::optional(money(field)) : std::nullopt;
  }

  template <class Number>
  Number natural(const char* field) {
    PyObject* const item = next();
    const uint64_t value = PyLong_AsUnsignedLongLong(item);
    if (PyErr_Occurred() || PyBool_Check(item) || !std::in_range<Number>(value))
      refuse(item, field, "an int from 0 to " + std::to_string(std::numeric_limits<Number>::max()));
    return static_cast<Number>(value);
  }

  bool flag(const char* field) {
    PyObject* const item = next();
    if (!PyBool_Check(item)) refuse(item, field, "True or False");
    return item == Py_True;
  }

  std::chrono::milliseconds duration(const char* field) {
    const Object count = convert("to_milliseconds", next(), field);
    return std::chrono::milliseconds(try_int64(count.get()).value());
  }

  template <class Enum>
  Enum choice(const char* field, std::initializer_list<Enum> values, const char* (*name_of)(Enum)) {
    PyObject* const item = next();
    const std::string_view name = PyUnicode_Check(item) ? view(item, field) : "";
    for (const Enum value : values)
      if (name == name_of(value)) return value;
    std::string expected = "one of";
    for (const Enum value : values) expected.append(" '").append(name_of(value)).append("'");
    refuse(item, field, expected);
  }

 private:
  static std::optional<int64_t> try_int64(PyObject* item) {
    if (!PyLong_Check(item) || PyBool_Check(item)) return std::nullopt;
    int overflow = 0;
    const int64_t value = PyLong_AsLongLongAndOverflow(item, &overflow);
    return overflow == 0 ? std::optional(value) : std::nullopt;
  }

  std::string_view view(PyObject* item, const char* field) const {
    Py_ssize_t bytes = 0;
    const char* const data = PyUnicode_AsUTF8AndSize(item, &bytes);
    if (data == nullptr) refuse(item, field, "a str of valid Unicode");
    return {data, static_cast<size_t>(bytes)};
  }

  Object convert(const char* converter, PyObject* item, const char* field) const {
    return bridge_.attribute(converter)(Object::share(item), Object::text(field));
  }

  [[noreturn]] void refuse(PyObject* item, const char* field, std::string_view expected) const {
    PyErr_Clear();
    const Object make = bridge_.attribute("wrong_argument");
    raise_exception(make(Object::share(item), Object::text(field), Object::text(expected)));
  }

  const Object& bridge_;
  Object items_;
  Py_ssize_t count_;
  Py_ssize_t index_ = 0;
};

void read_posting(Side side, Fields& from, client::Transfer& into) {
  into.postings.push_back({side, from.id("account"), from.money("amount")});
  if (from.is_given()) into.postings.back().ledger = from.text("ledger");
}

client::Fence read_fence(Fields from) {
  return {from.text("lease"), Position{from.natural<uint64_t>("token")},
          from.natural<uint32_t>("epoch")};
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
    into.guard(read_fence(from.nested("to_fence", "guard")));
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
  if (from.is_given()) claim.owner = from.id("owner");
  claim.value = from.text("value");
  return claim;
}

client::AcquireLock read_lock(Fields& from) {
  client::AcquireLock lock;
  for (Fields names = from.nested(); names.count_left() != 0;)
    lock.names.push_back(names.id("name"));
  if (from.is_given()) lock.ttl = from.duration("ttl");
  lock.wait = from.duration("wait");
  lock.value = from.text("value");
  for (Fields held = from.nested(); held.count_left() != 0;)
    lock.held.push_back(read_fence(held.nested("to_fence", "held")));
  return lock;
}

}  // namespace

client::AnyRequest read_request(const Object& bridge, PyObject* request) {
  static_assert(std::variant_size_v<client::AnyRequest> == 17, "offer the new request in Python");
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
  if (name == "AcquireLock") return read_lock(from);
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
  read.options.level = from.choice("level", {memory, durable}, level_member_name);
  if (from.is_given()) read.options.timeout = from.duration("timeout");
  if (from.is_given()) read.options.queue = from.natural<uint32_t>("queue");
  if (from.is_given()) read.options.sessions = from.natural<uint32_t>("sessions");
  if (from.is_given()) read.options.directory = from.path("directory");
  return read;
}

}  // namespace casbook::python
