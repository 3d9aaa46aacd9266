// Running clients meet a site whose disks, with their witnesses, have all returned to a snapshot.
#include <gtest/gtest.h>

#include <casbook/client.h>

#include "journal/directory_storage.h"
#include "machine/support/fault_scene.h"
#include "machine/support/simulation.h"
#include "machine/support/snapshot.h"
#include "support/run_settings.h"

namespace casbook::machine::rolled_back_books_test {
namespace {

using namespace std::chrono_literals;

void roll_back(Host& host, const Snapshot& files) {
  for (const std::string& name :
       must(journal::DirectoryStorage::at(host.disk().root()).list(), "list"))
    host.disk().erase(host.disk().root() + "/" + name);
  write_snapshot(host.disk().root(), files);
}

class Scene {
 public:
  explicit Scene(Site& site) : site_(site) {}

  void run() {
    for (Host& host : site_.hosts()) clients_.push_back(open(host.config().book, host));
    clients_.push_back(open(faults_.gateways().make_url_of_addresses(), site_.any_host()));
    must_succeed(clients_[0].call(client::OpenLedger{"EUR", 2}), "the ledger");
    for (const char* const name : {"payer", "payee"})
      must_succeed(clients_[0].call(client::OpenAccount{name, "EUR", {.min = {}}}), name);
    pay_through_all("early");
    cut_power();
    std::vector<Snapshot> snapshots;
    for (Host& host : site_.hosts()) snapshots.push_back(take_snapshot(host.disk().root()));
    faults_.await_service();
    // None of these loses what was durable, so every client has to go on.
    faults_.run_faults(static_cast<int>(random_.below(3)));
    pay_through_all("lost");
    cut_power();
    for (size_t i = 0; i < snapshots.size(); ++i) roll_back(site_.hosts()[i], snapshots[i]);
    faults_.await_service();
    // A cluster that repeats a term and passes the position in it looks like the lost one.
    if (!site_.is_cluster() && random_.one_in(2)) grow_book();
    expect_refusals();
    grow_book();
    if (!site_.is_cluster()) expect_refusals();
  }

 private:
  static client::Client open(const std::string& book, const Host& host) {
    return must(client::Client::open(book, {.timeout = 60s, .directory = host.shared_memory()}),
                "open");
  }

  static client::Transfer make_payment(const std::string& name, size_t number) {
    return client::Transfer::payment(name + std::to_string(number), "EUR")
        .debit("payer", 1)
        .credit("payee", 1);
  }

  void pay_through_all(const std::string& name) {
    for (size_t i = 0; i < clients_.size(); ++i)
      must_succeed(clients_[i].call(make_payment(name, i)), name);
    site_.await_followers();
  }

  void cut_power() {
    for (Host& host : site_.hosts()) host.cut_power();
    for (Host& host : site_.hosts()) host.boot();
  }

  void grow_book() {
    auto fresh = open(site_.hosts()[0].config().book, site_.await_leader());
    for (int n = 0; n < 20; ++n)
      must_succeed(fresh.call(make_payment("new", ++grown_)), "a new client");
  }

  void expect_refusals() {
    for (size_t i = 0; i < clients_.size(); ++i)
      require(clients_[i].call(make_payment("lost", i), 3s).resolution ==
                  client::Resolution::unresolved,
              "client " + std::to_string(i) + " has paid a lost ID again");
    auto fresh = open(site_.hosts()[0].config().book, site_.await_leader());
    require(must_succeed(fresh.call(client::ReadAccount{"payee"}), "the balance").available ==
                static_cast<Amount>(clients_.size() + grown_),
            "a refused payment was executed");
  }

  Site& site_;
  test::Random& random_ = scheduler().random();
  FaultScene faults_{site_};
  std::vector<client::Client> clients_;
  size_t grown_ = 0;
};

void expect_refused_books(uint64_t hosts, uint64_t seeds) {
  const auto run = [hosts](const std::string& directory) {
    Site site(directory, make_options_for_callers(hosts));
    site.await_followers();
    Scene(site).run();
  };
  const uint64_t first = test_support::first_seed();
  for (uint64_t i = 0; i < test_support::scaled_count(seeds); ++i)
    EXPECT_EQ(simulate(first + i, run).violation, "");
}

TEST(RolledBackBook, IsRefusedOnOneHost) { expect_refused_books(1, 8); }

TEST(RolledBackBook, IsRefusedInACluster) { expect_refused_books(3, 4); }

}  // namespace
}  // namespace casbook::machine::rolled_back_books_test
