// Risk: reads the whole book at one position, again and again, while the others write it.
#pragma once

#include "demo/board.h"

namespace casbook::demo {

// Runs in a process of its own, on a read-only mapping, until the board says stop. Returns the exit
// status: 0, or 1 when the book cannot be read (said on standard error).
int run_risk(const Setting& setting);

}  // namespace casbook::demo
