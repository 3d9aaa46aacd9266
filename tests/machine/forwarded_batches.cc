// Clients on all hosts of a cluster that keep many tagged transfers open, so that their batches are
// under way when a fault strikes. support/answer_model.h judges the answers.
#include <thread>

#include <gtest/gtest.h>

#include "machine/support/answer_model.h"
#include "machine/support/fault_scene.h"
#include "machine/support/seeded_runs.h"

namespace casbook::machine::forwarded_batches_test {
namespace {

using namespace std::chrono_literals;
using client::Resolution;
using client::Transfer;

struct Order {
  Transfer transfer;
  Amount cost = 0;
  Code refusal{};
};

// A service on one host, which sends each order until it is paid or declined.
class Till {
 public:
  Till(const Host& host, AnswerModel& model)
      : name_("till" + std::to_string(host.config().cluster.node)),
        model_(model),
        client_(must(client::Client::open(host.config().book, {.directory = host.shared_memory()}),
                     "open")) {
    must_succeed(client_.call(client::OpenLedger{"EUR", 2}), "the ledger");
    must_succeed(client_.call(client::OpenAccount{kSourceAccount, "EUR", {.min = {}}}), "the bank");
    must_succeed(client_.call(client::OpenAccount{"shop", "EUR"}), "the shop");
    submit(make_payout());
    await_all();
  }

  client::Client& client() { return client_; }
  uint64_t last_tag() const { return last_tag_; }
  uint64_t unresolved_count() const { return unresolved_count_; }
  uint64_t replayed_count() const { return replayed_count_; }

  Order make_payout(const std::string& payee = "shop") {
    return {Transfer::payment(make_id(), "EUR").debit(kSourceAccount, 10).credit(payee, 10), 10};
  }

  Order draw_order() {
    const uint64_t choice = random_.below(16);
    if (choice == 0) return {make_payout("unknown").transfer, 0, Code::account_missing};
    if (choice == 1)
      return {Transfer::payment(make_id(), "EUR")
                  .debit("shop", 1 << 30)
                  .credit(kSourceAccount, 1 << 30),
              0, Code::insufficient_available};
    if (choice < 5)
      return {Transfer::hold(make_id(), "EUR", kHoldForever).debit(kSourceAccount, 10), 10};
    return make_payout();
  }

  void submit(const Order& order, client::Timeout timeout = {}) {
    require(!client_.submit(order.transfer, ++last_tag_, timeout), "a request has ended at once");
    open_.emplace(last_tag_, order);
  }

  void collect(std::chrono::milliseconds wait) {
    for (const auto& [tag, outcome] : client_.collect(wait)) {
      const auto order = open_.extract(tag);
      require(!order.empty(), "a request has ended twice");
      take(order.mapped(), outcome);
    }
  }

  void await_all() {
    for (const int64_t end_ns = scheduler().now_ns() + 180 * kSecond; !open_.empty(); collect(1s))
      require(scheduler().now_ns() < end_ns, "a request is never resolved");
  }

  void run(const bool& is_over) {
    constexpr uint64_t kRequestsMax = 500;
    while (!is_over) {
      for (uint64_t left = random_.below(16); left > 0 && last_tag_ < kRequestsMax; --left) {
        submit(draw_order(), random_.one_in(16) ? client::Timeout(25ms) : client::Timeout());
        if (random_.one_in(4)) scheduler().sleep(static_cast<int64_t>(random_.below(kMillisecond)));
      }
      if (random_.one_in(8)) client_.cancel(last_tag_);
      scheduler().sleep(draw_duration_ns(9));
      collect(0ms);
    }
    await_all();
  }

 private:
  std::string make_id() { return name_ + "-" + std::to_string(++last_id_); }

  void take(const Order& order, const client::Resolved<client::AnyAnswer>& outcome) {
    const Transfer& sent = order.transfer;
    if (outcome.resolution == Resolution::unresolved) {
      note(outcome.error().code == Code::wait_cancelled ? "cancelled" : "timed out");
      ++unresolved_count_;
      return submit(order);
    }
    require((outcome ? Code{} : outcome.error().code) == order.refusal,
            sent.id + " has the wrong outcome: " + (outcome ? "paid" : outcome.error().message()));
    if (!outcome) {
      // Only its record tells which account a replayed refusal was about.
      const Error& refusal = outcome.error();
      require(refusal.replayed || refusal.detail.find("account") != std::string::npos,
              "the refusal of " + sent.id + " does not name its account");
      return model_.add_refusal(sent.id, refusal);
    }
    const auto& paid = std::get<client::Paid>(*outcome);
    replayed_count_ += paid.replayed;
    model_.add_receipt(sent.id, paid, order.cost);
    if (sent.kind == PaymentKind::hold)
      submit(
          {Transfer::capture(make_id(), "EUR", sent.id).debit(kSourceAccount, 8).credit("shop", 8),
           -2});
    if (sent.kind == PaymentKind::capture && random_.one_in(2))
      submit({Transfer::refund(make_id(), "EUR", sent.id), -8});
    else if (sent.kind == PaymentKind::capture)
      submit({Transfer::refund(make_id(), "EUR", sent.id, 3), -3});
  }

  const std::string name_;
  AnswerModel& model_;
  test::Random& random_ = scheduler().random();
  client::Client client_;
  std::map<uint64_t, Order> open_;
  uint64_t last_tag_ = 0;
  uint64_t last_id_ = 0;
  uint64_t unresolved_count_ = 0;
  uint64_t replayed_count_ = 0;
};

using Script = std::function<void(Site&, AnswerModel&)>;

Outcome simulate_cluster(uint64_t seed, base::Mutant mutant, const Script& script) {
  return simulate(seed, [&](const std::string& directory) {
    base::probes.mutant = mutant;
    Site site(directory, make_options_for_callers(3));
    site.await_followers();
    AnswerModel model(site);
    script(site, model);
    site.await_followers();
    model.check(site.client().book());
  });
}

void expect_sound(uint64_t seeds, const Script& script) {
  const auto run = [&](uint64_t, uint64_t seed, base::Mutant mutant) {
    return simulate_cluster(seed, mutant, script);
  };
  expect_sound_runs(run, 3, seeds, {});
}

Host& find_follower(Site& site, size_t nth = 0) {
  const auto leader = static_cast<size_t>(site.await_leader().config().cluster.node - 1);
  return site.hosts()[(leader + 1 + nth) % site.hosts().size()];
}

// No daemon hears of a sync from here on. The leader still runs each batch, while the earlier ones
// wait for the disks.
void send_batches_without_syncs(Site& site, Till& till) {
  site.await_followers();
  scheduler().sleep(100 * kMillisecond);
  scheduler().pause("completer");
  for (int batch = 0; batch < 5; ++batch) {
    PaymentId last;
    for (int n = 0; n < 40; ++n) {
      const Order order = till.make_payout();
      till.submit(order);
      last = must(PaymentId::parse(order.transfer.id), "the ID");
    }
    for (int looks = 0; !site.client().book().lookup(last); ++looks) {
      require(looks < 200, "a batch waits for the disk of an earlier one");
      scheduler().sleep(kMillisecond);
    }
  }
  require(till.client().collect(0ms).empty(), "a request has ended before it was durable");
}

TEST(ForwardedBatches, ArePaidOnceAcrossAFailoverOrABlackout) {
  expect_sound(4, [](Site& site, AnswerModel& model) {
    Till till(find_follower(site), model);
    send_batches_without_syncs(site, till);
    Host& leader = site.await_leader();
    const bool is_blackout = scheduler().random().one_in(2);
    for (Host& host : site.hosts())
      if (is_blackout || &host == &leader) host.cut_power();
    scheduler().resume("completer");
    site.await_followers();
    till.await_all();
    require(till.unresolved_count() == 0, "the client has not outlasted the fault");
  });
}

TEST(ForwardedBatches, GoOnWhenOneRequestIsCancelledOrOverdue) {
  expect_sound(1, [](Site& site, AnswerModel& model) {
    Till till(find_follower(site), model);
    send_batches_without_syncs(site, till);
    till.submit(till.make_payout(), 50ms);
    till.submit(till.make_payout());
    till.collect(100ms);
    require(till.unresolved_count() == 1, "a request has outlasted its timeout");
    till.client().cancel(till.last_tag() - 50);
    till.collect(0ms);
    require(till.unresolved_count() == 2, "a request has outlasted its cancellation");
    scheduler().resume("completer");
    till.await_all();
    require(till.unresolved_count() == 2, "another request has ended too");
    require(till.replayed_count() == 2, "another request was sent again");
  });
}

TEST(ForwardedBatches, EndWhenTheClientCloses) {
  const Outcome outcome = simulate(1, [](const std::string& directory) {
    Site site(directory, make_options_for_callers(3));
    site.await_followers();
    AnswerModel model(site);
    Till till(find_follower(site), model);
    send_batches_without_syncs(site, till);
    till.client().close();
    const auto ended = till.client().collect(0ms);
    require(ended.size() == till.last_tag() - 1, "a request has no outcome");
    for (const auto& [tag, answer] : ended)
      require(answer.resolution == Resolution::unresolved, "a request is resolved");
  });
  EXPECT_EQ(outcome.violation, "");
}

// The leader opens a second session only while its first one runs the calls of another host. That
// takes a preemption at the right moment, which the scheduler provides in about 3 rounds of 10.
TEST(ForwardedBatches, OfTwoHostsRunInParallel) {
  expect_sound(1, [](Site& site, AnswerModel& model) {
    Till first(find_follower(site, 0), model);
    Till second(find_follower(site, 1), model);
    const auto count_busy_sessions = [&site] {
      return std::ranges::count_if(site.client().book().status().sessions,
                                   [](const SessionStatus& one) { return one.commits >= 40; });
    };
    for (int round = 0; count_busy_sessions() < 2; ++round) {
      require(round < 60, "one session has run all calls");
      for (int n = 0; n < 40; ++n) {
        first.submit(first.make_payout());
        second.submit(second.make_payout());
      }
      first.await_all();
      second.await_all();
    }
  });
}

void run_random_faults(Site& site, AnswerModel& model) {
  FaultScene faults(site, [&model] { model.watch_books(); });
  std::deque<Till> tills;
  for (const Host& host : site.hosts()) tills.emplace_back(host, model);
  bool is_over = false;
  std::deque<std::thread> threads;
  for (Till& till : tills) threads.emplace_back([&] { till.run(is_over); });
  const auto kill_leader = [&site] { site.await_leader().kill_processes(); };
  faults.run_faults(6, {{"leader killed", kill_leader}, {"leader killed", kill_leader}});
  is_over = true;
  for (std::thread& thread : threads) thread.join();
  faults.end_faults();
}

TEST(ForwardedBatches, LeaveEveryAnswerTrueUnderRandomFaults) {
  const auto run = [](uint64_t, uint64_t seed, base::Mutant mutant) {
    return simulate_cluster(seed, mutant, run_random_faults);
  };
  expect_sound_runs(run, 3, 4,
                    {"leader killed", "receipt replayed", "cancelled", "timed out",
                     "declined with account_missing", "declined with insufficient_available"});
}

}  // namespace
}  // namespace casbook::machine::forwarded_batches_test
