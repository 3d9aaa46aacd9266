// Every host of a cluster gets the whole history back, after a replacement and after damage.
#include <gtest/gtest.h>

#include <casbook/client.h>

#include "daemon/runtime/control_socket.h"
#include "history/holdings.h"
#include "journal/directory_storage.h"
#include "journal/entry_mending.h"
#include "machine/support/checks.h"
#include "machine/support/operator.h"
#include "machine/support/simulation.h"
#include "machine/support/statements.h"
#include "support/run_settings.h"

namespace casbook::machine {
namespace {

// Only the test asks for checkpoints, and the scrub is off.
SiteOptions make_unscrubbed_site(uint64_t hosts) {
  SiteOptions options{.hosts = hosts};
  options.config.create.accounts = 32;
  options.config.checkpoint = {};
  options.config.scrub.every = {};
  return options;
}

void take_checkpoints(Site& site, int rounds) {
  for (int i = 0; i < rounds; ++i) {
    for (Host& host : site.hosts()) Operator(site).take_checkpoint(host);
    site.await_jobs();
  }
}

std::string find_last_file(const std::string& prefix) {
  const std::string directory = prefix.substr(0, prefix.rfind('/') + 1);
  std::string last;
  for (const std::string& name : must(journal::DirectoryStorage::at(directory).list(), "list"))
    if ((directory + name).starts_with(prefix) && !name.ends_with(".new")) last = directory + name;
  require(!last.empty(), "no file begins with " + prefix);
  return last;
}

Result<void> ask_leader(Site& site, const daemon::Json& request) {
  Host& leader = site.await_leader();
  const Command& command = leader.run("members", [&leader, request]() -> Result<void> {
    const auto path = daemon::control_path(leader.shared_memory(), leader.config().book);
    const auto answer = daemon::ask_daemon(*path, request, 70'000);
    return answer ? Result<void>() : answer.error();
  });
  site.await("the leader's answer",
             [&] { return command.is_running() ? Code::wait_timeout : Result<void>(); });
  return command.result.value_or(Code::wait_cancelled);
}

Result<void> remove_member(Site& site, const Host& host) {
  auto removed = ask_leader(site, {{"command", "remove"}, {"id", host.config().cluster.node}});
  const bool was_removed_before =
      !removed && removed.error().detail.find("expected a member") != std::string::npos;
  return was_removed_before ? Result<void>() : removed;
}

// It does not wait for the history, so only the refusal of a removal protects that.
void replace_host(Site& site, Host& host) {
  site.await("the removal", [&] { return remove_member(site, host); });
  host.stop_daemon();
  host.boot();
  host.replace_journal(host.make_path("journal"));
  const uint64_t former = host.config().cluster.node;
  const uint64_t node = former + site.hosts().size();
  for (Host& each : site.hosts()) each.replace_node(former, node);
  const auto own = std::ranges::find(host.config().cluster.nodes, node, &raft::Server::id);
  site.await("the addition", [&] {
    return ask_leader(site, {{"command", "add"}, {"id", node}, {"address", own->address}});
  });
}

TEST(WholeHistory, SurvivesTheReplacementOfEveryHostUnderFaults) {
  const uint64_t first = test_support::first_seed();
  for (uint64_t i = 0; i < test_support::scaled_count(4); ++i) {
    Outcome outcome = simulate(first + i, [](const std::string& directory) {
      Site site(directory, make_unscrubbed_site(3));
      for (Host& host : site.hosts()) {
        site.send_requests(100);
        Operator(site).resize(100 + 100 * host.config().cluster.node);
        take_checkpoints(site, 2);
        scheduler().pause("history-fetch");
        replace_host(site, host);
        test::Random& random = scheduler().random();
        if (random.one_in(2))
          site.faults().arm_blackout(1 + random.below(12), "archive", "");
        else
          site.faults().arm(static_cast<Fault>(random.below(static_cast<uint64_t>(Fault::count))));
        scheduler().resume("history-fetch");
        site.send_requests(50);
        site.faults().finish();
      }
      check_book(site);
      check_statements(site);
      check_history(site);
    });
    EXPECT_EQ(outcome.violation, "");
    EXPECT_GT(outcome.counts["statement compared"], 3u);
  }
}

TEST(WholeHistory, KeepsItsLastCopyInTheCluster) {
  const Outcome outcome = simulate(1, [](const std::string& directory) {
    Site site(directory, make_unscrubbed_site(3));
    site.send_requests(200);
    take_checkpoints(site, 2);
    scheduler().pause("history-fetch");
    replace_host(site, site.hosts()[0]);
    replace_host(site, site.hosts()[1]);
    const auto refused = remove_member(site, site.hosts()[2]);
    require(!refused && refused.error().detail.find("has the last copy") != std::string::npos,
            "the removal of the last copy is not refused");
    scheduler().resume("history-fetch");
    replace_host(site, site.hosts()[2]);
    check_statements(site);
  });
  EXPECT_EQ(outcome.violation, "");
}

// Unlike take_checkpoints(), it sends no requests that the model would have to agree with.
void take_idle_checkpoints(Site& site) {
  for (const Host& host : site.hosts()) {
    auto book = must(Book::attach(host.config().book, host.shared_memory()), "attach");
    must(book.request_checkpoint(std::chrono::seconds(30)), "a checkpoint");
  }
  site.await_jobs();
}

client::Client open_client_on(const Host& host) {
  return must(client::Client::open(host.config().book, {.directory = host.shared_memory()}),
              "open");
}

// These push the first one out of the leader's ring too, from which it would refund it at once.
constexpr int kSales = 4500;

// Runs `scene` with a client on a new host, which cannot fetch the record of the payment "sale".
Outcome simulate_gap(const std::function<void(Host&, client::Client&)>& scene) {
  return simulate(1, [&](const std::string& directory) {
    SiteOptions options = make_unscrubbed_site(3);
    options.config.create.sessions = 16;
    Site site(directory, options);
    site.await_followers();
    auto seller = open_client_on(site.hosts()[1]);
    must_succeed(seller.call(client::OpenLedger{"CHF", 2}), "the ledger");
    for (const char* account : {"card", "shop"})
      must_succeed(seller.call(client::OpenAccount{account, "CHF", {.min = {}}}), account);
    for (int i = 0; i < kSales; ++i) {
      auto sale = client::Transfer::payment(i == 0 ? "sale" : "sale" + std::to_string(i), "CHF");
      must_succeed(seller.call(sale.debit("card", 5).credit("shop", 5)), "a sale");
      if ((i + 1) % (kSales / 3) == 0) take_idle_checkpoints(site);
    }
    scheduler().pause("history-fetch");
    replace_host(site, site.hosts()[0]);
    site.await_followers();
    auto newcomer = open_client_on(site.hosts()[0]);
    scene(site.hosts()[0], newcomer);
  });
}

TEST(WholeHistory, IsAwaitedByAClientWhileItsHostFetchesIt) {
  const Outcome outcome = simulate_gap([](Host&, client::Client& shop) {
    const client::AnyRequest requests[] = {
        client::Transfer::refund("refund", "CHF", "sale", "0.01"), client::FindPayment{"sale"},
        client::ReadStatement{"shop"}, client::FollowPayments{"0"}};
    for (uint64_t i = 0; i < std::size(requests); ++i) EXPECT_FALSE(shop.submit(requests[i], i));
    scheduler().sleep(2 * kSecond);
    for (const auto& [i, answer] : shop.collect({}))
      ADD_FAILURE() << i << " has ended early: " << (answer ? "done" : answer.error().message());
    scheduler().resume("history-fetch");
    scheduler().sleep(5 * kSecond);
    std::map<uint64_t, client::AnyAnswer> answers;
    for (const auto& [i, answer] : shop.collect({}))
      answers.emplace(i, must_succeed(answer, "a request"));
    ASSERT_EQ(answers.size(), std::size(requests));
    EXPECT_EQ(must_succeed(shop.call(client::ReadAccount{"shop"}), "the balance").available,
              kSales * 5 - 1);
    EXPECT_EQ(std::get<client::PaymentView>(answers.at(1)).postings.size(), 2u);
    for (const uint64_t page : {2, 3})
      EXPECT_EQ(std::get<client::PaymentPage>(answers.at(page)).payments.at(0).id, "sale");
  });
  EXPECT_EQ(outcome.violation, "");
}

TEST(WholeHistory, IsNotAwaitedIfNoMemberHasIt) {
  const Outcome outcome = simulate_gap([](Host& host, client::Client& shop) {
    auto journal = must(journal::DirectoryStorage::open(host.journal()), "the journal");
    must(history::write_absent_records(*journal, {{1, 1 << 20}}), "absent records");
    const auto page = shop.call(client::ReadStatement{"shop"});
    ASSERT_FALSE(page);
    EXPECT_EQ(page.error().code, Code::past_missing);
  });
  EXPECT_EQ(outcome.violation, "");
}

TEST(WholeHistory, IsArchivedDespiteADamagedEntryThatOtherHostsCompacted) {
  for (const bool is_resized : {false, true}) {
    const Outcome outcome = simulate(1, [&](const std::string& directory) {
      Site site(directory, make_unscrubbed_site(3));
      site.send_requests(20);
      if (is_resized) Operator(site).resize(400);
      Host& damaged = site.hosts().back();
      while (journal::DirectoryStorage::at(damaged.journal()).lacks(journal::segment_name(5)))
        site.send_requests(20);
      site.await_jobs();
      const std::string segment = journal::segment_name(3);
      const auto is_compacted = [&](const Host& host) {
        return journal::DirectoryStorage::at(host.journal()).lacks(segment);
      };
      while (!is_compacted(site.hosts()[0]) || !is_compacted(site.hosts()[1]))
        for (const size_t other : {0, 1}) Operator(site).take_checkpoint(site.hosts()[other]);
      damaged.disk().spoil_block(damaged.journal() + "/" + segment, 5);
      take_checkpoints(site, 4);
      require(is_compacted(damaged), "the damaged segment is never archived");
      check_statements(site);
    });
    EXPECT_EQ(outcome.violation, "") << is_resized;
  }
}

TEST(BadBlock, AnywhereInTheLastSegmentIsRepairedAtTheStart) {
  for (const int place : {0, 1, 2, 3, 4}) {
    const Outcome outcome = simulate(1, [&](const std::string& directory) {
      Site site(directory, make_unscrubbed_site(3));
      site.send_requests(20);
      site.await_followers();
      Host& host = site.hosts().back();
      host.stop_daemon();
      host.cut_power();
      host.boot();
      const auto storage = journal::DirectoryStorage::at(host.journal());
      const auto end = must(journal::find_damage(storage, 0, {.end_lsn = UINT64_MAX}), "the end");
      const uint64_t unwritten = end->after->offset / journal::kBlockBytes;
      const uint64_t blocks[] = {0, 2, unwritten - 1, unwritten, unwritten + 2};
      host.disk().spoil_block(host.journal() + "/" + journal::segment_name(end->after->segment),
                              blocks[place]);
      site.await_followers();
      site.send_requests(20);
      check_statements(site);
    });
    EXPECT_EQ(outcome.violation, "") << place;
  }
}

TEST(BadBlock, ThatThePageCacheHidesIsRepairedByTheScrub) {
  const Outcome outcome = simulate(1, [](const std::string& directory) {
    SiteOptions options = make_unscrubbed_site(3);
    options.config.scrub.every = std::chrono::seconds(1);
    Site site(directory, options);
    site.send_requests(600);
    Host& host = site.hosts().back();
    for (const std::string kind :
         {"ids/0", "archive/index/run-", "archive/records-", "checkpoint-", "state", "segment-"})
      for (const uint64_t block : {0, 1}) {
        site.send_requests(50);
        take_checkpoints(site, 1);
        const std::string path = find_last_file(host.journal() + "/" + kind);
        const Inode file = host.disk().look_up(path);
        host.disk().spoil_block(path, block);
        host.disk().cached_files.insert(file);
        site.await("the repair of " + path, [&] {
          const bool remains = host.disk().look_up(path) == file &&
                               host.disk().has_bad_block(file, 0, file->bytes());
          return remains ? Code::damaged : Result<void>();
        });
      }
    check_book(site);
    check_statements(site);
  });
  EXPECT_EQ(outcome.violation, "");
}

TEST(BadBlock, InTheLastEntryOfASingleHostIsNotCutOff) {
  const Outcome outcome = simulate(1, [](const std::string& directory) {
    Site site(directory, make_unscrubbed_site(1));
    site.send_requests(20);
    site.await_jobs();
    Host& host = site.any_host();
    host.cut_power();
    host.boot();
    const auto storage = journal::DirectoryStorage::at(host.journal());
    const auto end = must(journal::find_damage(storage, 0, {.end_lsn = UINT64_MAX}), "the end");
    host.disk().spoil_block(host.journal() + "/" + journal::segment_name(end->after->segment),
                            end->after->offset / journal::kBlockBytes - 1);
    host.start_daemon();
    scheduler().sleep(5 * kSecond);
    const auto& result = host.daemon().result;
    require(result && !*result && result->error().code == Code::damaged, "the daemon has started");
  });
  EXPECT_EQ(outcome.violation, "");
}

TEST(SegmentHeader, ThatIsDestroyedIsWrittenAgainForTheNextCheckpoint) {
  const Outcome outcome = simulate(1, [](const std::string& directory) {
    Site site(directory, make_unscrubbed_site(1));
    site.send_requests(300);
    site.await_jobs();
    Host& host = site.any_host();
    for (const uint64_t bit : {70, 71, 450})
      host.disk().flip_bit(host.journal() + "/" + journal::segment_name(1), bit);
    host.disk().spoil_block(host.journal() + "/" + journal::segment_name(2), 0);
    take_checkpoints(site, 1);
    host.cut_power();
    check_book(site);
    check_statements(site);
  });
  EXPECT_EQ(outcome.violation, "");
  EXPECT_TRUE(outcome.counts.contains("ask-checkpoint done"));
}

}  // namespace
}  // namespace casbook::machine
