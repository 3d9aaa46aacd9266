// Damages something that a host has stored and that casbook can repair by itself.
#pragma once

#include "machine/support/site.h"

namespace casbook::machine {

// Flips one bit, and sends requests until the file is repaired or gone.
void damage_file(Site& site);
// Deletes most of a host's ID runs, and waits until they are back.
void lose_runs(Site& site);
// Flips a bit of the ID filter in the leader's memory, and retries every request.
void damage_filter(Site& site);

}  // namespace casbook::machine
