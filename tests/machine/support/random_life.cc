#include "machine/support/random_life.h"

#include "machine/support/checks.h"
#include "machine/support/damage.h"
#include "machine/support/operator.h"
#include "machine/support/statements.h"

namespace casbook::machine {

namespace {

class RandomRun {
 public:
  RandomRun(const std::string& directory, const LifeOptions& options)
      : options_(options), site_(directory, options.site) {}

  void run() {
    for (uint64_t round = 0; round < options_.rounds; ++round) run_round(round == 0);
    site_.await_followers();
    site_.await_jobs();
    check_book(site_);
    check_history(site_);
    check_statements(site_);
    if (site_.client().book().status().accounts_max > options_.site.config.create.accounts)
      note("table grown");
  }

 private:
  void run_round(bool is_first) {
    test::LedgerOptions& ledger = site_.client().ledger().options();
    change_mix(ledger);
    ledger.hold_ttl_max = std::chrono::seconds(10);
    const bool arms_early = random_.one_in(3);
    if (arms_early) arm_fault();
    // The daemons start with the first request, and have no files before it.
    site_.send_requests(std::max<uint64_t>(random_.below(100), is_first ? 1 : 0));
    if (!arms_early && !random_.one_in(4)) arm_fault();
    act();
    site_.faults().finish();
    for (Host& host : site_.hosts()) {
      host.boot();
      // A crash alone must leave no damaged file, not even one that could be repaired.
      if (!has_damaged_) must(verify_files(host.journal()), "the files");
    }
    check_book(site_, 30);
    if (random_.one_in(4)) check_history(site_);
  }

  void arm_fault() {
    site_.faults().arm(static_cast<Fault>(random_.below(static_cast<uint64_t>(Fault::count))));
  }

  void act() {
    const std::function<void()> activities[] = {
        [&] { site_.send_requests(200); },
        [&] { operator_.take_checkpoint(site_.any_host()); },
        [&] { operator_.restart(); },
        [&] { operator_.resize(50 << random_.below(5)); },
        [&] { random_.one_in(3) ? operator_.follow() : operator_.back_up(); },
        [&] { operator_.restore(); },
        [&] {
          site_.is_cluster() && !random_.one_in(3) ? leave_host_behind()
                                                   : operator_.restore_to_time();
        },
        [&] { slow_down_job(); },
        [&] { damage(); },
        [&] { damage(); },
        [&] { damage_filter(site_); },
        [&] { scheduler().sleep(static_cast<int64_t>(random_.below(3 * kSecond))); }};
    activities[random_.below(std::size(activities))]();
  }

  // A request may have to wait for the job, so another process steps it.
  void slow_down_job() {
    const char* const job = kJobs[random_.below(std::size(kJobs))];
    scheduler().pause(job);
    const Process& stepper = scheduler().start_process("stepper", [job] {
      for (int steps = 0; steps < 20; ++steps) {
        scheduler().sleep(50 * kMillisecond);
        scheduler().step(job);
      }
      scheduler().resume(job);
    });
    site_.send_requests(200);
    scheduler().wait([&] { return !stepper.is_alive; });
  }

  void damage() {
    has_damaged_ = true;
    if (random_.one_in(3)) return lose_runs(site_);
    damage_file(site_);
  }

  void leave_host_behind() {
    operator_.leave_host_behind(site_.any_host());
    site_.send_requests(100);
    site_.await_followers();
  }

  const LifeOptions& options_;
  test::Random& random_ = scheduler().random();
  Site site_;
  Operator operator_{site_};
  bool has_damaged_ = false;
};

}  // namespace

Outcome simulate_life(uint64_t seed, const LifeOptions& options) {
  return simulate(seed, [&](const std::string& directory) {
    base::probes.mutant = options.mutant;
    RandomRun(directory, options).run();
  });
}

void change_mix(test::LedgerOptions& options) {
  test::Random& random = scheduler().random();
  test::LedgerWeights& weights = options.weights = {};
  for (uint32_t* weight : {&weights.payment, &weights.refund, &weights.linked, &weights.retry})
    if (random.one_in(4)) *weight *= 10;
  if (random.one_in(4))
    for (uint32_t* weight : {&weights.hold, &weights.capture}) *weight *= 10;
  options.ids = static_cast<test::LedgerIds>(random.below(3));
}

}  // namespace casbook::machine
