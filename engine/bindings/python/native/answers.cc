// Converts the client's outcomes into the classes of casbook.answers, and into exceptions.

#include <stdexcept>

#include "python/native/conversions.h"

namespace casbook::python {

namespace {

void free_lease(PyObject* capsule) {
  delete static_cast<client::HeldLease*>(PyCapsule_GetPointer(capsule, kLeaseCapsule));
}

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
  static Object convert(const Object& value) { return Object::share(value.get()); }
  static Object convert(bool value) { return Object(PyBool_FromLong(value)); }
  static Object convert(int64_t value) { return Object(PyLong_FromLongLong(value)); }
  static Object convert(uint64_t value) { return Object(PyLong_FromUnsignedLongLong(value)); }
  static Object convert(uint32_t value) { return convert(uint64_t{value}); }
  static Object convert(Position value) { return convert(value.value); }
  static Object convert(const char* value) { return Object::text(value); }
  static Object convert(const std::string& value) { return Object::text(value); }
  static Object convert(client::Done) { return Object::none(); }

  static Object convert(std::chrono::milliseconds time) {
    return Object(PyFloat_FromDouble(std::chrono::duration<double>(time).count()));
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

  template <class T>
  Object convert(const T& value) const {
    if constexpr (std::is_enum_v<T>) {
      return convert(name_of(value));
    } else if constexpr (std::is_same_v<T, client::Paid>) {
      return fill(package_.paid, value);
    } else {
      return fill(AnswerClass(package_.answers, kTypeName<T>), value);
    }
  }

  // Sets the fields that the class declares, which must be in the order of their row in table.h.
  // That is cheaper than running the class's __init__.
  template <class T>
  Object fill(const AnswerClass& of, const T& value) const {
    Object made(PyType_GenericAlloc(reinterpret_cast<PyTypeObject*>(of.type.get()), 0));
    Py_ssize_t index = 0;
    const auto set = [&](const char* field, const auto& member) {
      if (index == Py_SIZE(of.fields.get())) return;
      PyObject* const name = PyTuple_GetItem(of.fields.get(), index);
      // Paid declares every field, so a payment needs no comparison.
      if (!std::is_same_v<T, client::Paid> && PyUnicode_CompareWithASCIIString(name, field) != 0)
        return;
      if (PyObject_GenericSetAttr(made.get(), name, this->convert(member).get()) != 0)
        throw Raised{};
      ++index;
    };
    service::Fields<T>::visit(value, [&]<class Member>(const char* field, const Member& member) {
      if constexpr (std::is_same_v<Member, AccountLimits>)
        service::Fields<Member>::visit(member, set);
      else
        set(field, member);
    });
    if (index != Py_SIZE(of.fields.get()))
      throw std::invalid_argument("unknown field of an answer");
    return made;
  }

  template <class Page>
    requires requires(const Page& page) { page.next; }
  Object convert(const Page& page) const {
    const auto& [items, next] = page;
    return call(package_.answers.attribute("Page"), items, next);
  }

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
      if (PyList_Append(parts.get(), convert(fence).get()) != 0) throw Raised{};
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
