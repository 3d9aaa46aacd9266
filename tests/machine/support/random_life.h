// A book's life under random requests, commands and faults. No part of it is written for a
// particular bug.
#pragma once

#include "base/probe.h"
#include "machine/support/simulation.h"
#include "machine/support/site.h"

namespace casbook::machine {

struct LifeOptions {
  SiteOptions site{};
  uint64_t rounds = 20;  // Each has one activity and at most one fault.
  base::Mutant mutant = base::Mutant::none;
};

Outcome simulate_life(uint64_t seed, const LifeOptions& options = {});

// Makes some kinds of request much more frequent than others, and chooses the form of new IDs.
void change_mix(test::LedgerOptions& options);

}  // namespace casbook::machine
