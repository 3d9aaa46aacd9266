// Sessions, clients and plain connections compete for leases under random faults.
// support/lease_callers.h and support/lease_line.h make the calls, and support/lease_model.h checks
// the results.
#include <gtest/gtest.h>

#include "machine/support/fault_scene.h"
#include "machine/support/lease_callers.h"
#include "machine/support/lease_line.h"
#include "machine/support/seeded_runs.h"

namespace casbook::machine::lease_faults_test {
namespace {

using base::Mutant;

// The line comes after the faults, so that it meets whatever they have left in the lines.
void run_scene(Site& site, LineFault line_fault) {
  FaultScene scene(site);
  LeaseModel model;
  LeaseCallers callers(site, scene.gateways(), model);
  callers.start();
  scene.run_faults(6);
  callers.set_healthy();
  scheduler().sleep(kSecond);
  callers.finish();
  callers.check_leases_free();
  check_lease_line(site, scene.gateways(), model, line_fault);
  callers.check_leases_free();
}

Outcome simulate_leases(uint64_t hosts, uint64_t seed, Mutant mutant) {
  SiteOptions options = make_options_for_callers(hosts);
  options.config.create.sessions = 48;
  options.config.create.leases = 256;
  return simulate(seed, [&](const std::string& directory) {
    base::probes.mutant = mutant;
    Site site(directory, options);
    site.await_followers();
    run_scene(site, static_cast<LineFault>(seed % static_cast<uint64_t>(LineFault::count)));
  });
}

TEST(LeaseFaults, KeepExclusionAndOrderAndFreeEveryLeaseOnOneHost) {
  expect_sound_runs(
      simulate_leases, 1, 8,
      {"request arrived after its close", "power cut", "resize done", "lease shared", "holder paid",
       "former holder declined", "re-entered", "loss awaited", "closed while waiting",
       "closed while holding", "not granted: wait_cancelled", "not granted: outcome_unknown",
       "waiter paused", "waiter killed", "leader of a line killed", "two names locked"});
}

TEST(LeaseFaults, KeepExclusionAndOrderAndFreeEveryLeaseInACluster) {
  expect_sound_runs(
      simulate_leases, 3, 8,
      {"request arrived after its close", "call arrived after its close", "daemon paused",
       "daemon killed", "resize done", "loss awaited", "closed while waiting", "waiter paused",
       "waiter killed", "leader of a line killed", "two names locked"});
}

TEST(LeaseFaults, AreTheSameForTheSameSeed) { expect_repeatable_runs(simulate_leases); }

TEST(MutantInLeaseFaults, IsFoundIfALateAcquisitionCommits) {
  expect_mutant_found(simulate_leases, 3, Mutant::lease_stamp_ignored);
}

TEST(MutantInLeaseFaults, IsFoundIfAClientKeepsAGrantInDoubt) {
  expect_mutant_found(simulate_leases, 1, Mutant::client_doubtful_grant_kept);
}

TEST(MutantInLeaseFaults, IsFoundIfACallerOvertakesWaitersWithoutASession) {
  expect_mutant_found(simulate_leases, 1, Mutant::lease_places_ignored);
}

}  // namespace
}  // namespace casbook::machine::lease_faults_test
