// Tells whether this build can run Raft. CMake leaves libraft out if it finds no suitable version.
#pragma once

#include <casbook/result.h>

namespace casbook::raft {

// Fails with bad_argument in a build without libraft, and says what to install. A step that creates
// or runs a cluster calls this before it changes anything.
Result<void> expect_libraft();

}  // namespace casbook::raft
