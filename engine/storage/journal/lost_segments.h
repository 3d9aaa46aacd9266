// Notices a single host's journal whose segments were all deleted, but whose checkpoints were not.
#pragma once

#include "journal/storage.h"

namespace casbook::journal {

// A restore and a resize leave a checkpoint without a segment, but a daemon writes any other one
// while it has a segment. Errors: damaged.
Result<void> expect_segments(const Storage& storage);

}  // namespace casbook::journal
