// Compares the whole history of every host with the model.
#pragma once

#include "machine/support/site.h"

namespace casbook::machine {

// Waits until each host can print each account's statement from the book's first record on, and
// requires the model's position and balances in every line.
void check_statements(Site& site);

}  // namespace casbook::machine
