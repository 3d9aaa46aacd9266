// What the callers on each host see of restarts, failovers and slow disks.
#include <gtest/gtest.h>

#include <casbook/casbook.h>

#include "api/book_impl.h"
#include "machine/support/simulation.h"
#include "machine/support/site.h"
#include "support/run_settings.h"

namespace casbook::machine::leader_changes_test {
namespace {

using namespace std::chrono_literals;

constexpr Until kDurable{Level::durable, 60s};

// A program on one host, with two accounts of its own.
struct Till {
  explicit Till(const Host& host)
      : book(must(Book::attach(host.config().book, host.shared_memory()), "attach")),
        session(must(book.open_session(Level::memory), "open_session")),
        last_id(host.config().cluster.node << 32) {
    must(session.open_ledger("EUR", 2), "open_ledger");
    for (Account* account : {&payer, &payee})
      *account = must(session.open_account({ExternalId::of_number(++last_id)}, {"EUR", kNoLimits}),
                      "opening");
  }

  Payment make_payment() {
    return Payment({ExternalId::of_number(++last_id)}).debit(payer, 1).credit(payee, 1);
  }
  void pay() {
    must(session.pay(make_payment(), *kDurable.level, kDurable.timeout), "pay");
    ++paid;
  }
  void sell_by_card() {
    const Payment hold = Payment({ExternalId::of_number(++last_id)}).debit(payer, 1);
    must(session.hold(hold, 1h, kDurable), "hold");
    must(session.capture(hold.id(), make_payment(), kDurable), "capture");
    ++paid;
  }
  void check_balance() const {
    require(must(book.balance(payee), "balance").available == paid, "the balance is wrong");
  }

  Book book;
  Session session;
  uint64_t last_id;
  Account payer;
  Account payee;
  Amount paid = 0;
};

void run_on_three_hosts(uint64_t seeds, const std::function<void(Site&)>& scene) {
  SiteOptions options{.hosts = 3};
  options.config.create.accounts = 32;
  options.config.create.sessions = 16;
  options.config.create.payments = 4000;
  options.config.checkpoint = {};
  options.config.scrub.every = {};
  for (uint64_t i = 0; i < test_support::scaled_count(seeds); ++i) {
    const uint64_t seed = test_support::first_seed() + i;
    const Outcome outcome = simulate(seed, [&](const std::string& directory) {
      Site site(directory, options);
      site.await_followers();
      scene(site);
    });
    EXPECT_EQ(outcome.violation, "") << "seed " << seed;
  }
}

// Runs `delay` before each operation on the host's disk.
void delay_disk(Host& host, const std::function<void(Operation)>& delay) {
  host.disk().before = [delay, before = host.disk().before](Operation operation,
                                                            const std::string& path) {
    delay(operation);
    return before(operation, path);
  };
}

void await_end(const Command& command) {
  scheduler().wait([&] { return !command.is_running(); });
}

// A lease remembers only its last release. If a later holder has replaced that before a call is
// repeated, the repetition can only say that the token has ended.
void release_drawer(Session& session, const Lease& lease, const Position& newest_token) {
  const auto released = session.release(lease);
  const Code code = released ? Code{} : released.error().code;
  const bool has_ended = code == Code::lease_missing || code == Code::lease_superseded;
  if (!has_ended || newest_token == lease.token) must(released, "release");
}

TEST(RollingRestart, FailsNoCallAndRebuildsNoBook) {
  run_on_three_hosts(3, [](Site& site) {
    bool is_over = false;
    Position newest_token;
    std::vector<const Command*> programs;
    for (Host& host : site.hosts())
      programs.push_back(&host.run("till", [&] {
        Till till(host);
        const auto arena = BookAccess::core_of(till.book);
        for (; !is_over; scheduler().sleep(20 * kMillisecond)) {
          const Grant grant = must(till.session.wait_acquire("drawer", {.ttl = 30s}, 30s), "lock");
          newest_token = grant.lease.token;
          till.sell_by_card();
          release_drawer(till.session, grant.lease, newest_token);
          till.pay();
          till.check_balance();
        }
        require(!arena->has_retired(), "the book was rebuilt");
        return Result<void>();
      }));
    for (size_t round = 0; round < 6; ++round) {
      scheduler().sleep(600 * kMillisecond);
      Host& host = site.hosts()[round % 3];
      host.stop_daemon();
      host.start_daemon();
    }
    is_over = true;
    for (const Command* program : programs) await_end(*program);
  });
}

TEST(KilledLeader, ServesItsCallersWhileItsRebuildHangs) {
  run_on_three_hosts(4, [](Site& site) {
    Host& host = site.await_leader();
    Till till(host);
    const auto arena = BookAccess::core_of(till.book);
    auto lock =
        must(LeaseHandle::acquire(till.session, "drawer", {.ttl = 4s}, {.thread = true}), "lock");
    bool may_rebuild = false;
    delay_disk(host, [&](Operation) {
      if (scheduler().own_name() == "worker") scheduler().wait([&] { return may_rebuild; });
    });
    const Command& program = host.run("till", [&] {
      for (int i = 0; i < 10; ++i) till.pay();
      return Result<void>();
    });
    scheduler().sleep(static_cast<int64_t>(scheduler().random().below(10 * kMillisecond)));
    scheduler().kill(*host.daemon().process);
    host.start_daemon();
    await_end(program);
    till.sell_by_card();
    must(LeaseHandle::acquire(till.session, "safe", {.ttl = 2s}), "another lock");
    const auto balance = till.book.balance(till.payee);
    require(!balance && balance.error().code == Code::wait_timeout, "a read lacks its own writes");
    require(lock.state() == LeaseState::held, "the lock was not renewed");
    must(lock.release(), "release");
    require(!arena->has_retired(), "the rebuild did not hang");
    may_rebuild = true;
    till.check_balance();
  });
}

TEST(KilledLeader, IsSucceededByAHostWhoseSessionsAreAllInUse) {
  run_on_three_hosts(1, [](Site& site) {
    Host& leader = site.await_leader();
    std::deque<Till> tills;
    std::vector<Session> sessions;
    for (const Host& host : site.hosts()) {
      if (&host == &leader) continue;
      Book& book = tills.emplace_back(host).book;
      while (auto session = book.open_session(Level::memory))
        sessions.push_back(std::move(*session));
    }
    leader.kill_processes();
    scheduler().sleep(5 * kSecond);
    for (const Host& host : site.hosts())
      if (host.daemon().result) must(*host.daemon().result, "a survivor's daemon");
    // A forwarded payment would need another session, so only the new leader's till can pay.
    const auto pays = [](Till& till) {
      return static_cast<bool>(till.session.pay(till.make_payment(), Level::durable, 1s));
    };
    require(std::ranges::any_of(tills, pays), "no survivor accepts a payment");
  });
}

// The parameter has the milliseconds that a sync takes on each of the two survivors.
class SlowDisks : public testing::TestWithParam<std::array<int64_t, 2>> {};

TEST_P(SlowDisks, ElectALeaderInFewTermsAndKeepIt) {
  run_on_three_hosts(2, [](Site& site) {
    Host& leader = site.await_leader();
    const uint64_t next = leader.config().cluster.node;
    Till till(site.hosts()[next % 3]);
    for (size_t i = 0; i < 2; ++i)
      delay_disk(site.hosts()[(next + i) % 3], [i](Operation operation) {
        if (operation == Operation::sync || operation == Operation::sync_directory)
          scheduler().sleep(GetParam()[i] * kMillisecond);
      });
    const uint64_t first_term = till.book.position().term();
    leader.kill_processes();
    till.pay();
    const uint64_t term = till.book.position().term();
    require(term <= first_term + 8, std::to_string(term - first_term) + " terms were used");
    for (int i = 0; i < 5; ++i) till.pay();
    require(till.book.position().term() == term, "the leader has changed again");
    till.check_balance();
  });
}

constexpr std::array<int64_t, 2> kSyncMs[] = {{1, 1},     {30, 30},   {100, 100},
                                              {250, 250}, {500, 500}, {1, 500}};
INSTANTIATE_TEST_SUITE_P(Syncs, SlowDisks, testing::ValuesIn(kSyncMs), [](const auto& test) {
  return std::to_string(test.param[0]) + "And" + std::to_string(test.param[1]) + "Ms";
});

}  // namespace
}  // namespace casbook::machine::leader_changes_test
