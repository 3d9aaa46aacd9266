// Converts between Python's values and those of the C++ client.
#pragma once

#include <casbook/client.h>

#include "python/native/object.h"

namespace casbook::python {

// Enumerations cross into Python by name. These have no function for that in the public headers.
constexpr const char* side_name(Side side) { return side == Side::debit ? "debit" : "credit"; }

constexpr const char* frozen_name(Frozen frozen) {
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

constexpr const char* level_member_name(Level level) {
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

// What the extension uses of the package. Each client has its own, so there is no global state.
struct Package {
  Object bridge;
  Object answers = bridge.attribute("answers");
  Object paid = answers.attribute("Paid");
  Object paid_fields = paid.attribute("__slots__");
};

// Returns the answer, or raises Declined or Unresolved.
Object deliver_outcome(const Package& package, const Outcome& outcome);
[[noreturn]] void raise_opening_error(const Package& package, const Error& error);

}  // namespace casbook::python
