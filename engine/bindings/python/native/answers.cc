// Converts the client's outcomes into the classes of casbook.answers, and into exceptions.

#include "python/native/conversions.h"

namespace casbook::python {

namespace {

void free_lease(PyObject* capsule) {
  delete static_cast<client::HeldLease*>(PyCapsule_GetPointer(capsule, kLeaseCapsule));
}

// The arguments of each class are in the order of its fields in answers.py.
class AnswerConverter {
 public:
  explicit AnswerConverter(const Package& package) : package_(package) {}

  template <class... Values>
  Object call(const Object& function, const Values&... values) const {
    return function(convert(values)...);
  }

  Object convert(const client::AnyAnswer& answer) const {
    return std::visit([this](const auto& one) { return this->convert(one); }, answer);
  }

 private:
  template <class... Values>
  Object make(const char* type, const Values&... values) const {
    return call(package_.answers.attribute(type), values...);
  }

  static Object convert(const Object& value) { return Object::share(value.get()); }
  static Object convert(bool value) { return Object(PyBool_FromLong(value)); }
  static Object convert(int64_t value) { return Object(PyLong_FromLongLong(value)); }
  static Object convert(uint64_t value) { return Object(PyLong_FromUnsignedLongLong(value)); }
  static Object convert(uint32_t value) { return convert(uint64_t{value}); }
  static Object convert(Position value) { return convert(value.value); }
  static Object convert(const char* value) { return Object::text(value); }
  static Object convert(const std::string& value) { return Object::text(value); }
  static Object convert(Code value) { return convert(code_name(value)); }
  static Object convert(client::Done) { return Object::none(); }

  static Object convert(std::chrono::duration<double> seconds) {
    return Object(PyFloat_FromDouble(seconds.count()));
  }

  static Object convert(const std::array<uint64_t, 2>& halves) {
    const Object high(PyNumber_Lshift(convert(halves[1]).get(), convert(64U).get()));
    return Object(PyNumber_Or(high.get(), convert(halves[0]).get()));
  }

  template <class T>
  Object convert(const std::optional<T>& value) const {
    return value ? convert(*value) : Object::none();
  }

  template <class T>
  Object convert(const std::vector<T>& values) const {
    Object list(PyList_New(0));
    for (const T& value : values)
      if (PyList_Append(list.get(), convert(value).get()) != 0) throw Raised{};
    return list;
  }

  // Fills the slots itself, which is cheaper than running the class's __init__ for each payment.
  Object convert(const client::Paid& of) const {
    Object paid(PyType_GenericAlloc(reinterpret_cast<PyTypeObject*>(package_.paid.get()), 0));
    Py_ssize_t index = 0;
    for (const Object& value : {convert(of.position), convert(of.time_ms), convert(of.replayed),
                                convert(of.moved), convert(of.scale)}) {
      PyObject* const name = PyTuple_GetItem(package_.paid_fields.get(), index++);
      if (name == nullptr || PyObject_GenericSetAttr(paid.get(), name, value.get()) != 0)
        throw Raised{};
    }
    return paid;
  }

  Object convert(const client::AccountView& of) const {
    return make("AccountView", of.id, of.ledger, of.scale, of.available, of.held,
                of.limits.min_available, of.limits.max_available, of.code, frozen_name(of.frozen),
                of.closed, of.opened_ms);
  }

  Object convert(const client::HoldView& of) const {
    return make("HoldView", of.id, of.account, of.ledger, of.scale, hold_state_name(of.state),
                of.amount, of.captured, of.code, of.placed_ms, of.ended_ms, of.remaining);
  }

  Object convert(const client::PostingView& of) const {
    return make("PostingView", side_name(of.side), of.account, of.ledger, of.scale, of.amount,
                of.refunded);
  }

  Object convert(const client::Effect& of) const {
    return make("Effect", of.account, of.scale, of.change, of.held_change, of.available, of.held);
  }

  Object convert(const client::PaymentView& of) const {
    return make("PaymentView", of.id, of.refusal, of.position, of.item, of.time_ms, of.postings,
                payment_kind_name(of.kind), of.related, of.reference, of.code, of.user_data,
                of.user, of.counterparty, of.effects);
  }

  Object convert(const client::PaymentPage& of) const { return make("Page", of.payments, of.next); }
  Object convert(const client::HoldList& of) const { return make("Page", of.holds, of.next); }

  Object convert(const client::SettingsView& of) const {
    Object values(PyDict_New());
    for (const auto& [key, value] : of.values)
      if (PyDict_SetItem(values.get(), convert(key).get(), convert(value).get()) != 0)
        throw Raised{};
    return values;
  }

  // Returns a list of a handle and each Fence.
  Object convert(const client::HeldLease& of) const {
    auto copy = std::make_unique<client::HeldLease>(of);
    const Object handle(PyCapsule_New(copy.get(), kLeaseCapsule, free_lease));
    std::ignore = copy.release();
    Object parts(Py_BuildValue("[O]", handle.get()));
    for (const client::Fence& fence : of.fences())
      if (PyList_Append(parts.get(), make("Fence", fence.lease, fence.token, fence.epoch).get()) !=
          0)
        throw Raised{};
    return parts;
  }

  const Package& package_;
};

// Returns the advice of the error's code, unless that contradicts must_retry(). A useless retry
// does not become `never`, because that advises a new ID although the request may have moved money.
Retry advise_retry(const Outcome& outcome) {
  const Retry of_code = outcome.error().retry();
  if (outcome.resolution == client::Resolution::declined) return of_code;
  if (outcome.must_retry()) return of_code == Retry::never ? Retry::now : of_code;
  return of_code == Retry::now ? Retry::after_change : of_code;
}

}  // namespace

Object deliver_outcome(const Package& package, const Outcome& outcome) {
  const AnswerConverter converter(package);
  if (outcome) return converter.convert(*outcome);
  const Error& error = outcome.error();
  const bool is_declined = outcome.resolution == client::Resolution::declined;
  const Object exception =
      converter.call(package.bridge.attribute("request_error"), is_declined, error.code,
                     static_cast<uint32_t>(error.code),
                     static_cast<uint32_t>(advise_retry(outcome)), error.message());
  converter.call(package.bridge.attribute("set_details"), exception, outcome.must_retry(),
                 error.position, error.recorded, error.replayed, error.posting, error.payment);
  raise_exception(exception);
}

void raise_opening_error(const Package& package, const Error& error) {
  raise_exception(AnswerConverter(package).call(
      package.bridge.attribute("opening_error"), code_is_transient(error.code), error.code,
      static_cast<uint32_t>(error.code), static_cast<uint32_t>(code_retry(error.code)),
      error.message()));
}

}  // namespace casbook::python
