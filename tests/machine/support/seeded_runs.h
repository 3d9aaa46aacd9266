// The three kinds of test that a random scene has: its sound runs, a repeated run, and its mutants.
#pragma once

#include <vector>

#include "base/probe.h"
#include "machine/support/simulation.h"

namespace casbook::machine {

using SeededRun = std::function<Outcome(uint64_t hosts, uint64_t seed, base::Mutant mutant)>;

// Expects no violation, and that the runs together have reached each of the events.
void expect_sound_runs(const SeededRun& run, uint64_t hosts, uint64_t seeds,
                       const std::vector<std::string>& events);
// Expects that one seed gives the same run twice, on one host and in a cluster.
void expect_repeatable_runs(const SeededRun& run);
// Expects a seed that has a violation with the mutant, and none without it.
void expect_mutant_found(const SeededRun& run, uint64_t hosts, base::Mutant mutant);

}  // namespace casbook::machine
