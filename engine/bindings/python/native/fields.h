// Reads the items of a Python sequence, in order, as C++ values. Each function takes the field's
// name for its error. Types other than str and int are converted by casbook._bridge.
#pragma once

#include <casbook/client_requests.h>

#include "python/native/object.h"

namespace casbook::python {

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

}  // namespace casbook::python
