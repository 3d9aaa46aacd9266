// Bursts of submitted transfers on one host, which the client commits in batches.
#include <thread>

#include <gtest/gtest.h>

#include <casbook/client.h>

#include "machine/support/fault_scene.h"
#include "machine/support/simulation.h"

namespace casbook::machine::local_batches_test {
namespace {

using namespace std::chrono_literals;
using client::Transfer;

constexpr uint64_t kCards = 4;

// A client with its own ledger, accounts and IDs, all of which begin with its name.
class Shop {
 public:
  Shop(Site& site, std::string name, Level level = Level::durable)
      : name_(std::move(name)), client_(open(site, level)) {
    must_succeed(client_.call(client::OpenLedger{name_, 2}), "the ledger");
    must_succeed(client_.call(client::OpenAccount{name_ + "bank", name_, {.min = {}}}), "the bank");
    for (uint64_t card = 0; card < kCards; ++card)
      must_succeed(client_.call(client::OpenAccount{name_card(card), name_}), "a card");
  }

  client::Client& client() { return client_; }
  std::string name_card(uint64_t number) const { return name_ + std::to_string(number); }
  // Every other ID is long.
  std::string name_id(uint64_t number) const {
    return name_ + "-" + std::to_string(number) + (number % 2 == 0 ? "" : "-of-more-than-16-bytes");
  }

  Transfer make_top_up(uint64_t id, uint64_t card = 0) const {
    return Transfer::payment(name_id(id), name_)
        .debit(name_ + "bank", 9)
        .credit(name_card(card), 9);
  }

  // The same seed and ID give the same request. It may relate to any of the last few.
  Transfer draw(uint64_t seed, uint64_t id) const {
    test::Random random(seed << 32 | id);
    const std::string related = name_id(id - 1 - random.below(4));
    const std::string card = name_card(random.below(2));
    const std::string other = name_card(2 + random.below(2));
    const auto amount = static_cast<Amount>(1 + random.below(6));
    switch (random.below(7)) {
      case 0:
        return Transfer::payment(name_id(id), name_).debit(card, amount).credit(other, amount);
      case 1:
      case 2:
        return Transfer::hold(name_id(id), name_, kHoldForever).debit(card, amount);
      case 3:
        return Transfer::capture(name_id(id), name_, related).debit(card, 1).credit(other, 1);
      case 4:
        return Transfer::refund(name_id(id), name_, related);
      case 5:
        return Transfer::refund(name_id(id), name_, related, 1);
      default:
        return make_top_up(id, random.below(2));
    }
  }

  void submit(const Transfer& transfer, uint64_t tag) {
    require(!client_.submit(transfer, tag), "a request has ended at once");
  }

  std::map<uint64_t, client::Resolved<client::AnyAnswer>> collect(size_t count) {
    std::map<uint64_t, client::Resolved<client::AnyAnswer>> outcomes;
    while (outcomes.size() < count) {
      const std::vector<client::Completed> some = client_.collect(60s);
      require(!some.empty(), "a request never ends");
      for (const auto& [tag, outcome] : some)
        require(outcomes.emplace(tag, outcome).second, "a request has ended twice");
    }
    return outcomes;
  }

  std::pair<Amount, Amount> read_card(uint64_t number) {
    const client::AccountView card =
        must_succeed(client_.call(client::ReadAccount{name_card(number)}), "read");
    return {card.available, card.held};
  }

 private:
  static client::Client open(Site& site, Level level) {
    const Host& host = site.await_leader();
    return must(client::Client::open(host.config().book,
                                     {.level = level, .directory = host.shared_memory()}),
                "open");
  }

  const std::string name_;
  client::Client client_;
};

void expect_sound(uint64_t seed, const std::function<void(Site&)>& scene) {
  const Outcome outcome = simulate(seed, [&](const std::string& directory) {
    SiteOptions options = make_options_for_callers(1);
    options.config.create.accounts = 64;
    options.config.create.payments = 4000;
    options.config.create.holds = 1000;
    options.config.create.records = 4096;
    Site site(directory, options);
    base::probes.access = nullptr;  // A preemption would end a burst.
    scene(site);
  });
  EXPECT_EQ(outcome.violation, "") << "seed " << seed;
}

bool is_paid(Site& site, const std::string& id) {
  return static_cast<bool>(site.client().book().lookup(*PaymentId::parse(id)));
}

TEST(LocalBatches, CommitALoneTransferAtOnceAndTheRestOfABurstWithoutALaterCall) {
  expect_sound(1, [](Site& site) {
    Shop shop(site, "A");
    site.await_durable();
    shop.submit(shop.make_top_up(0), 0);
    require(is_paid(site, shop.name_id(0)), "a lone transfer waits");
    for (uint64_t id = 1; id <= 40; ++id) shop.submit(shop.make_top_up(id), id);
    require(is_paid(site, shop.name_id(1)), "a full batch waits");
    require(!is_paid(site, shop.name_id(40)), "the burst is not gathered");
    scheduler().sleep(50 * kMillisecond);
    require(is_paid(site, shop.name_id(40)), "the last transfer waits for a later call");
    for (const auto& [tag, outcome] : shop.collect(41))
      require(outcome && !std::get<client::Paid>(*outcome).replayed, "a transfer is not paid");
  });
}

TEST(LocalBatches, AreCommittedBeforeAnyOtherCallOfTheirClient) {
  using Call = std::function<void(Shop&)>;
  const Call calls[] = {
      [](Shop& shop) { require(shop.read_card(0).first == 45, "a read overtakes a transfer"); },
      [](Shop& shop) { (void)shop.client().submit(client::ReadSettings{}, 9); },
      [](Shop& shop) { (void)shop.client().collect(); },
      [](Shop& shop) { shop.client().cancel(9); }, [](Shop& shop) { shop.client().close(); }};
  for (const Call& call : calls)
    expect_sound(1, [&](Site& site) {
      Shop shop(site, "A");
      site.await_durable();
      for (uint64_t id = 0; id < 5; ++id) shop.submit(shop.make_top_up(id), id);
      require(!is_paid(site, shop.name_id(4)), "the burst is not gathered");
      call(shop);
      require(is_paid(site, shop.name_id(4)), "the batch is still open");
    });
}

TEST(LocalBatches, AreCommittedBeforeTheReleaseOfALeaseWhoseHandleWasDropped) {
  expect_sound(1, [](Site& site) {
    Shop shop(site, "A");
    {
      const client::HeldLease lease =
          must_succeed(shop.client().call(client::AcquireLease{"drawer"}), "the lease");
      for (uint64_t id = 0; id < 5; ++id) shop.submit(shop.make_top_up(id).guard(lease), id);
      require(!is_paid(site, shop.name_id(4)), "the burst is not gathered");
    }
    scheduler().sleep(50 * kMillisecond);
    for (const auto& [tag, outcome] : shop.collect(5))
      require(static_cast<bool>(outcome), "the release has overtaken a transfer");
  });
}

TEST(LocalBatches, KeepTheOrderOfOneThreadWhileTheWatcherCommits) {
  constexpr uint64_t kCount = 800;
  for (uint64_t seed = 1; seed <= 4; ++seed)
    expect_sound(seed, [](Site& site) {
      Shop shop(site, "A");
      // Only another thread is ever preempted, so it can be within a commit at the next submission.
      static const std::thread::id submitter = std::this_thread::get_id();
      base::probes.access = [](const void*) {
        if (std::this_thread::get_id() != submitter && scheduler().random().one_in(20))
          scheduler().sleep(kMicrosecond);
      };
      for (uint64_t id = 0; id < kCount; ++id) {
        shop.submit(shop.make_top_up(id), id);
        scheduler().sleep(5 * kMicrosecond);
      }
      Position last;
      for (const auto& [id, outcome] : shop.collect(kCount)) {
        const Position position = std::get<client::Paid>(*outcome).position;
        require(std::exchange(last, position) < position, "a transfer has overtaken another");
      }
    });
}

TEST(LocalBatches, AnswerRandomRequestsAsTheGeneralPathDoesOneByOne) {
  constexpr uint64_t kFirstId = 10;
  constexpr uint64_t kCount = 300;
  for (uint64_t seed = 1; seed <= 4; ++seed)
    expect_sound(seed, [seed](Site& site) {
      Shop batched(site, "A");
      Shop single(site, "B");
      for (uint64_t id = kFirstId; id < kFirstId + kCount; ++id)
        batched.submit(batched.draw(seed, id), id);
      std::set<Code> codes;
      for (const auto& [id, outcome] : batched.collect(kCount)) {
        base::tuning.begin_slow = 1;
        const auto expected = single.client().call(single.draw(seed, id));
        base::tuning.begin_slow = 0;
        const Code code = outcome ? Code{} : outcome.error().code;
        require(outcome.resolution == expected.resolution &&
                    code == (expected ? Code{} : expected.error().code),
                "request " + std::to_string(id) + " has another outcome: " + code_name(code));
        codes.insert(code);
      }
      require(codes.size() >= 4, "the requests are not varied");
      for (uint64_t card = 0; card < kCards; ++card)
        require(batched.read_card(card) == single.read_card(card), "the balances differ");
    });
}

TEST(Statement, WaitsForItsOwnAccountButNotForOtherPayments) {
  expect_sound(1, [](Site& site) {
    Shop reader(site, "A");
    Shop payer(site, "A", Level::memory);
    must_succeed(reader.client().call(reader.make_top_up(1, 0)), "the first top-up");
    site.await_durable();
    scheduler().pause("collector");
    must_succeed(payer.client().call(payer.make_top_up(2, 1)), "the second top-up");
    const auto read = [&](uint64_t card) { return client::ReadStatement{reader.name_card(card)}; };
    require(
        must_succeed(reader.client().call(read(0), 500ms), "the statement").payments.size() == 1,
        "the statement lacks its line");
    require(!reader.client().submit(read(1), 1), "a statement has ended at once");
    require(reader.client().collect(500ms).empty(), "a statement ignores its account's payment");
    scheduler().resume("collector");
    require(std::get<client::PaymentPage>(*reader.collect(1).at(1)).payments.size() == 1,
            "the statement lacks the latest payment");
  });
}

}  // namespace
}  // namespace casbook::machine::local_batches_test
