// The real client, with its threads, while daemons are stopped and killed and hosts lose power.
#include <thread>

#include <gtest/gtest.h>

#include <casbook/client.h>

#include "api/attempts.h"
#include "base/error.h"
#include "machine/support/simulation.h"
#include "machine/support/site.h"
#include "support/run_settings.h"

namespace casbook::machine::retrying_client_test {
namespace {

using namespace std::chrono_literals;
using client::Transfer;

constexpr uint64_t kCustomers = 6;

// A service on one host. Each customer holds, captures, refunds, and then tries to overdraw.
class Shop {
 public:
  explicit Shop(const Host& host)
      : name_("shop" + std::to_string(host.config().cluster.node)),
        client_(must(client::Client::open(host.config().book,
                                          {.timeout = 170s, .directory = host.shared_memory()}),
                     "open")) {}

  void run(const bool& is_over) {
    must_succeed(client_.call(client::OpenLedger{"EUR", 2}), "the ledger");
    must_succeed(client_.call(client::OpenAccount{name_, "EUR"}), "the shop's account");
    for (uint64_t n = 0; n < kCustomers; ++n)
      must_succeed(client_.call(client::OpenAccount{card_of(n), "EUR", {.min = {}}}), "a card");
    for (; !is_over || orders_ < 3; ++orders_) {
      const auto lease =
          must_succeed(client_.call(client::AcquireLease{"drawer", 4s, 100s}), "the lease");
      must_succeed(client_.call(client::ReleaseLease{lease}), "the release");
      for (int step = 0; step < 4; ++step) serve_customers(step);
      must_succeed(client_.call(client::ChangeAccount{.account = name_, .code = orders_}),
                   "a change");
      const auto account = must_succeed(client_.call(client::ReadAccount{name_}), "the balance");
      require(account.available == static_cast<Amount>(7 * kCustomers * (orders_ + 1)),
              "the balance is wrong");
      require(account.code == orders_, "a change is lost");
      if (scheduler().random().one_in(8)) read_events();
      scheduler().sleep(static_cast<int64_t>(scheduler().random().below(100 * kMillisecond)));
    }
    read_events();
  }

 private:
  std::string card_of(uint64_t n) const { return name_ + "-card" + std::to_string(n); }

  Transfer make_step(uint64_t n, int step) const {
    const std::string card = card_of(n);
    const std::string order = card + "-" + std::to_string(orders_);
    if (step == 0) return Transfer::hold(order, "EUR", 1h).debit(card, 10);
    if (step == 1)
      return Transfer::capture(order + "c", "EUR", order).debit(card, 8).credit(name_, 8);
    if (step == 2) return Transfer::refund(order + "r", "EUR", order + "c", "0.01");
    return Transfer::payment(order + "x", "EUR").debit(name_, 1 << 30).credit(card, 1 << 30);
  }

  void serve_customers(int step) {
    for (uint64_t n = 0; n < kCustomers; ++n)
      require(!client_.submit(make_step(n, step), n), "a request has ended before it was durable");
    for (uint64_t ended = 0; ended < kCustomers;)
      for (const auto& [n, outcome] : client_.collect(1h)) {
        ++ended;
        if (step == 3) {
          require(outcome.resolution == client::Resolution::declined &&
                      outcome.error().code == Code::insufficient_available,
                  "an overdraft was not declined");
          continue;
        }
        const auto paid = std::get<client::Paid>(must_succeed(outcome, make_step(n, step).id));
        if (step != 0) unseen_[make_step(n, step).id] = paid.position;
      }
  }

  // Each receipt must come back once, at its position, and with the running balance.
  void read_events() {
    for (bool has_more = true; has_more;) {
      const auto page =
          must_succeed(client_.call(client::FollowPayments{cursor_, {name_}, {}, 50}), "events");
      for (const client::PaymentView& event : page.payments) {
        const auto receipt = unseen_.extract(event.id);
        require(receipt && receipt.mapped() == event.position, "the receipt differs: " + event.id);
        balance_ += event.effects.at(0).change;
        require(balance_ == event.effects.at(0).available, "the running balance is wrong");
      }
      cursor_ = page.next;
      has_more = !page.payments.empty() || !unseen_.empty();
      require(++pages_ < 5000, "the subscription lacks a payment that was acknowledged");
    }
  }

  const std::string name_;
  client::Client client_;
  uint32_t orders_ = 0;
  std::string cursor_ = "0";
  uint64_t pages_ = 0;
  Amount balance_ = 0;
  std::map<std::string, Position> unseen_;
};

// A shop outlives even its host's power, which is how a rebuilt arena looks to it.
void strike(Site& site) {
  test::Random& random = scheduler().random();
  scheduler().sleep(static_cast<int64_t>(random.below(600 * kMillisecond)));
  Host& leader = site.await_leader();
  const Book& book = site.client().book();
  for (int looks = 0; looks < 500 && book.position() == book.durable_position(); ++looks)
    scheduler().sleep(200 * kMicrosecond);
  Host& host = random.one_in(3) ? site.any_host() : leader;
  const std::function<void()> faults[] = {
      [&] { host.stop_daemon(); }, [&] { host.kill_processes(); }, [&] { host.cut_power(); }};
  faults[random.below(std::size(faults))]();
  scheduler().sleep(
      static_cast<int64_t>(random.below(random.one_in(4) ? 5 * kSecond : 50 * kMillisecond)));
  site.await_followers();
}

Outcome simulate_shops(uint64_t hosts, uint64_t seed) {
  SiteOptions options{.hosts = hosts};
  options.config.create.sessions = 16;
  options.config.create.payments = 2000;
  options.config.scrub.every = {};
  return simulate(seed, [&](const std::string& directory) {
    Site site(directory, options);
    site.await_followers();
    bool is_over = false;
    std::deque<Shop> shops(site.hosts().begin(), site.hosts().end());
    std::deque<std::thread> threads;
    for (Shop& shop : shops) threads.emplace_back([&] { shop.run(is_over); });
    for (int round = 0; round < 8; ++round) strike(site);
    is_over = true;
    for (std::thread& thread : threads) thread.join();
  });
}

void run_shops(uint64_t hosts, uint64_t seeds) {
  const uint64_t first = test_support::first_seed();
  for (uint64_t i = 0; i < test_support::scaled_count(seeds); ++i)
    EXPECT_EQ(simulate_shops(hosts, first + i).violation, "");
}

TEST(RetryingClient, FailsNoRequestOnOneHost) { run_shops(1, 8); }

TEST(RetryingClient, FailsNoRequestInACluster) { run_shops(3, 4); }

// The command pays in this way on a follower.
TEST(RetryingClient, EndsTheAttemptThatAStampedSessionForwards) {
  SiteOptions options{.hosts = 3};
  options.config.create.sessions = 16;
  const Outcome outcome = simulate(1, [&](const std::string& directory) {
    Site site(directory, options);
    site.await_followers();
    const Host& host = site.hosts()[&site.await_leader() == &site.hosts()[0] ? 1 : 0];
    Book book = must(Book::attach(host.config().book, host.shared_memory()), "attach");
    Session session = must(book.open_session(Level::memory), "a session");
    auto shop =
        must(client::Client::open(host.config().book, {.directory = host.shared_memory()}), "open");
    must_succeed(shop.call(client::OpenLedger{"EUR", 2}), "the ledger");
    const Position stamp = book.position();
    const auto resent = shop.call(Transfer::payment("late", "EUR").debit("x", 1).credit("y", 1));
    require(resent.resolution == client::Resolution::declined, "the resend was not declined");
    const auto open = [&](const char* id) {
      return must(
          session.open_account(*AccountId::parse(id), {.ledger = "EUR", .limits = kNoLimits}), id);
    };
    Payment late(*PaymentId::parse("late"));
    late.debit(open("x"), 1).credit(open("y"), 1);
    const auto scope = api::stamp_session(session, {stamp});
    const auto paid = session.pay(late, Level::durable, 10s);
    require(!paid && paid.error().reason == base::Reason::stale_stamp, "the attempt has not ended");
    require(paid.error().amount > static_cast<int64_t>(stamp.value), "there is no new stamp");
  });
  EXPECT_EQ(outcome.violation, "");
}

// With this seed, hosts fetch copies of the log that contain the holders of leases.
TEST(RetryingClient, IsTheSameForTheSameSeed) {
  const Outcome first = simulate_shops(3, 4);
  EXPECT_EQ(first.violation, "");
  EXPECT_EQ(first.trace, simulate_shops(3, 4).trace);
}

}  // namespace
}  // namespace casbook::machine::retrying_client_test
