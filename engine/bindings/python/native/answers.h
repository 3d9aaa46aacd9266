// Converts the client's outcomes into the classes of casbook.answers, and into exceptions.
#pragma once

#include <casbook/client.h>

#include "python/native/object.h"

namespace casbook::python {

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
