// References to Python objects, in the limited API of Python 3.10. Everything here needs the GIL.
#pragma once

#define Py_LIMITED_API 0x030A0000  // NOLINT(readability-identifier-naming)
#include <Python.h>

#include <string_view>
#include <utility>

namespace casbook::python {

// Unwinds to the module's boundary after Python's error indicator has been set.
struct Raised {};

// Owns one reference.
class Object {
 public:
  // Takes the result of a function that returns a new reference, or null after an error.
  explicit Object(PyObject* made) : object_(made) {
    if (made == nullptr) throw Raised{};
  }
  Object(Object&& other) noexcept : object_(other.release()) {}
  // While the interpreter exits, it unwinds the stacks of daemon threads without the GIL.
  ~Object() {
    if (object_ != nullptr && Py_IsInitialized()) Py_DECREF(object_);
  }

  static Object share(PyObject* borrowed) {
    Py_INCREF(borrowed);
    return Object(borrowed);
  }
  static Object none() { return share(Py_None); }
  static Object text(std::string_view utf8) {
    return Object(PyUnicode_DecodeUTF8(utf8.data(), std::ssize(utf8), "backslashreplace"));
  }

  PyObject* get() const { return object_; }
  PyObject* release() { return std::exchange(object_, nullptr); }
  Object attribute(const char* name) const { return Object(PyObject_GetAttrString(object_, name)); }

  template <class... Objects>
  Object operator()(const Objects&... arguments) const {
    return Object(PyObject_CallFunctionObjArgs(object_, arguments.get()..., nullptr));
  }

 private:
  PyObject* object_;
};

[[noreturn]] inline void raise_exception(const Object& exception) {
  PyErr_SetObject(Object(PyObject_Type(exception.get())).get(), exception.get());
  throw Raised{};
}

template <class T>
T& open_capsule(PyObject* capsule, const char* name) {
  void* const content = PyCapsule_GetPointer(capsule, name);
  if (content == nullptr) throw Raised{};
  return *static_cast<T*>(content);
}

constexpr const char* kClientCapsule = "casbook.client";
constexpr const char* kLeaseCapsule = "casbook.lease";

}  // namespace casbook::python
