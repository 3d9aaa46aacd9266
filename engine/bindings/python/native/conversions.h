// Converts between Python's values and those of the C++ client.
#pragma once

#include <casbook/client.h>

#include "python/native/object.h"
#include "service/requests/table.h"

namespace casbook::python {

// Requests and answers have the same names in Python as in C++. The compilers end the name of this
// function with "T = casbook::client::Paid]".
template <class T>
consteval auto find_type_name() {
  const std::string_view function = __PRETTY_FUNCTION__;
  const size_t start = function.rfind(':') + 1;
  return function.substr(start, function.size() - start - 1);
}

template <class T>
constexpr std::string_view kTypeName = find_type_name<T>();
static_assert(kTypeName<client::Paid> == "Paid");

// Enumerations cross into Python by name.
inline const char* name_of(Code code) { return code_name(code); }
inline const char* name_of(HoldState state) { return hold_state_name(state); }
inline const char* name_of(PaymentKind kind) { return payment_kind_name(kind); }
constexpr const char* name_of(Side side) { return side == Side::debit ? "debit" : "credit"; }

constexpr const char* name_of(Frozen frozen) {
  switch (frozen) {
    case Frozen::no:
      return "no";
    case Frozen::debits:
      return "debits";
    case Frozen::credits:
      return "credits";
    case Frozen::both:
      return "both";
  }
  return "unknown";
}

constexpr const char* name_of(Level level) {
  switch (level) {
    case Level::memory:
      return "MEMORY";
    case Level::durable:
      return "DURABLE";
  }
  return "unknown";
}

// Converts Python values into the client's requests. It refuses only what the C++ types cannot
// represent, and leaves all other checks to the client. `bridge` is the module casbook._bridge.
struct Opening {
  std::string book;
  client::ClientOptions options;
};

// `request` is a sequence of a name and fields, from _operations.py or transfer.py.
client::AnyRequest read_request(const Object& bridge, PyObject* request);
client::Timeout read_timeout(const Object& bridge, PyObject* timeout);
Opening read_opening(const Object& bridge, PyObject* opening);

// Converts the client's outcomes into the classes of casbook.answers, and into exceptions.
using Outcome = client::Resolved<client::AnyAnswer>;

// A dataclass of casbook.answers, and the tuple of the names of its fields.
struct AnswerClass {
  AnswerClass(const Object& answers, std::string_view name)
      : type(PyObject_GetAttr(answers.get(), Object::text(name).get())),
        fields(PySequence_Tuple(type.attribute("__match_args__").get())) {}

  Object type;
  Object fields;
};

// What the extension uses of the package. Each client has its own, so there is no global state.
struct Package {
  Object bridge;
  Object answers = bridge.attribute("answers");
  AnswerClass paid{answers, "Paid"};
};

// Returns the answer, or raises Declined or Unresolved.
Object deliver_outcome(const Package& package, const Outcome& outcome);
[[noreturn]] void raise_opening_error(const Package& package, const Error& error);

}  // namespace casbook::python
