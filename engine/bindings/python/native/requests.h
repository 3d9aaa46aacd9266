// Converts Python values into the client's requests. It refuses only what the C++ types cannot
// represent, and leaves all other checks to the client. `bridge` is the module casbook._bridge.
#pragma once

#include <casbook/client.h>

#include "python/native/object.h"

namespace casbook::python {

struct Opening {
  std::string book;
  client::ClientOptions options;
  bool reopens_after_fork = false;  // The package of release 0.4 would poll a stale descriptor.
};

// `request` is a sequence of a name and fields, from _operations.py or transfer.py.
client::AnyRequest read_request(const Object& bridge, PyObject* request);
client::Timeout read_timeout(const Object& bridge, PyObject* timeout);
Opening read_opening(const Object& bridge, PyObject* opening);

}  // namespace casbook::python
