// Converts stored books of release 0.5 under faults, and retries the IDs that they had evicted.
#include <gtest/gtest.h>

#include <casbook/client.h>

#include "machine/support/seeded_runs.h"
#include "machine/support/site.h"
#include "support/run_settings.h"
#include "transport/key_file.h"

namespace casbook::machine::conversions_test {
namespace {

using namespace std::chrono_literals;

const StoredSample& find_sample(uint64_t hosts) {
  static const StoredSample single("evicted-0.5");
  static const StoredSample cluster("uneven-0.5");
  return hosts == 1 ? single : cluster;
}

std::deque<Host> install_hosts(const std::string& directory, uint64_t count) {
  daemon::Config config = make_tiny_config();
  if (count > 1) {
    config.cluster = {.id = "till", .is_multicast = false, .key_file = directory + "/key"};
    for (uint64_t node = 1; node <= count; ++node)
      config.cluster.nodes.push_back({node, "127.255.0." + std::to_string(node) + ":17400"});
    must(transport::write_new_key(config.cluster.key_file), "write_new_key");
  }
  std::deque<Host> hosts;
  for (uint64_t node = 1; node <= count; ++node) {
    config.cluster.node = count > 1 ? node : 0;
    hosts.emplace_back(directory + "/host" + std::to_string(node), config)
        .install_journal(find_sample(count).journal(config.cluster.node));
  }
  return hosts;
}

class Upgrade {
 public:
  Upgrade(const std::string& directory, uint64_t hosts) : hosts_(install_hosts(directory, hosts)) {}

  Faults& faults() { return faults_; }

  // Returns when the armed fault has struck, or when all hosts have the converted book.
  void run_until_fault() {
    await([this] { return !faults_.is_armed() || std::ranges::all_of(hosts_, is_converted); });
    if (!faults_.is_armed()) note("interrupted");
  }

  // Each host writes its own ID runs, so another one has to answer too.
  void expect_whole_book() {
    faults_.finish();
    await([this] { return std::ranges::all_of(hosts_, is_converted); });
    expect_replays();
    if (hosts_.size() == 1) return;
    kept_down_ = &hosts_[scheduler().random().below(hosts_.size())];
    kept_down_->cut_power();
    expect_replays();
  }

 private:
  static bool is_converted(const Host& host) {
    return host.daemon().is_running() && Book::observe(host.config().book, host.shared_memory());
  }

  void await(const std::function<bool()>& is_done) {
    const int64_t until_ns = scheduler().now_ns() + 180 * kSecond;
    for (; !is_done(); scheduler().sleep(20 * kMillisecond)) {
      require(scheduler().now_ns() < until_ns, "the upgrade does not end");
      for (Host& host : hosts_) {
        if (host.daemon().is_running() || &host == kept_down_) continue;
        if (host.daemon().result && faults_.errors() == 0)
          must(*host.daemon().result, "the daemon, on a healthy disk");
        host.start_daemon();
      }
    }
  }

  void expect_replays() {
    const Host& host = hosts_[&hosts_.front() == kept_down_ ? 1 : 0];
    auto client = must(client::Client::open(host.config().book,
                                            {.timeout = 1s, .directory = host.shared_memory()}),
                       "open");
    for (const nlohmann::json& paid : find_sample(hosts_.size()).answers().at("payments")) {
      const nlohmann::json& first = paid.at("answer");
      if (first.at("outcome") != "executed") continue;
      const std::string id = paid.at("id");
      const auto retry =
          client::Transfer::payment(id, "EUR").debit("bank", 125).credit("alice", 125);
      await([&] {
        const auto answer = client.call(retry);
        if (answer.resolution == client::Resolution::unresolved) return false;
        const std::string position = std::to_string(must_succeed(answer, id).position.value);
        require(position == first.value("position", ""), "the ID " + id + " has paid again");
        return true;
      });
    }
  }

  std::deque<Host> hosts_;
  Faults faults_{hosts_};
  Host* kept_down_ = nullptr;
};

Outcome convert_with_random_faults(uint64_t hosts, uint64_t seed, base::Mutant mutant) {
  find_sample(hosts);
  return simulate(seed, [&](const std::string& directory) {
    base::probes.mutant = mutant;
    Upgrade upgrade(directory, hosts);
    for (int round = 0; round < 4; ++round) {
      const uint64_t fault = scheduler().random().below(static_cast<uint64_t>(Fault::count));
      upgrade.faults().arm(static_cast<Fault>(fault));
      upgrade.run_until_fault();
    }
    upgrade.expect_whole_book();
  });
}

void cut_power_at_each_step(uint64_t hosts, uint64_t stride) {
  find_sample(hosts);
  const uint64_t seed = test_support::first_seed();
  uint64_t cuts = 0;
  for (uint64_t nth = 1;; nth += stride, ++cuts) {
    Outcome outcome = simulate(seed, [&](const std::string& directory) {
      Upgrade upgrade(directory, hosts);
      upgrade.faults().arm_blackout(nth, "", "");
      upgrade.run_until_fault();
      upgrade.expect_whole_book();
    });
    ASSERT_EQ(outcome.violation, "") << "at step " << nth;
    if (outcome.counts["interrupted"] == 0) break;
  }
  std::printf("%lu cuts\n", cuts);
  EXPECT_GE(cuts, 10U);
}

TEST(Conversion, OfOneHostSurvivesAPowerLossAtEveryStep) { cut_power_at_each_step(1, 1); }

TEST(Conversion, OfAClusterSurvivesAPowerLossAtEveryStep) {
  cut_power_at_each_step(3, test_support::number_from("CASBOOK_LONG", 0) == 0 ? 13 : 1);
}

TEST(Conversion, OfOneHostSurvivesCrashesAndDiskErrors) {
  expect_sound_runs(convert_with_random_faults, 1, 20, {"interrupted"});
}

TEST(Conversion, OfAClusterSurvivesCrashesAndDiskErrors) {
  expect_sound_runs(convert_with_random_faults, 3, 8, {"interrupted"});
}

TEST(Conversion, WithoutTheHistoryIsFound) {
  expect_mutant_found(convert_with_random_faults, 3, base::Mutant::history_unrecalled);
}

}  // namespace
}  // namespace casbook::machine::conversions_test
