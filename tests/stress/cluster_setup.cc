// Tests hosts that are misconfigured or that rejoin in a changed state. The event log and `cluster
// status` must give the cause and the remedy in the same words, and the remedy must work.
#include <filesystem>
#include <fstream>
#include <sstream>

#include <gmock/gmock.h>

#include "stress/support/cluster_run.h"
#include "support/places.h"
#include "transport/key_file.h"

namespace casbook::cluster_setup_test {
namespace {

namespace fs = std::filesystem;
using namespace test_support;
using testing::AllOf;
using testing::HasSubstr;

class ClusterSetup : public testing::Test {
 protected:
  void SetUp() override {
    if (!run_.hosts().are_there()) GTEST_SKIP() << "no hosts here: " << run_.hosts().why_not();
    run_.make_daemons(patient_plan());
  }
  ClusterDaemons& daemons() { return run_.daemons(); }
  std::string journal(uint32_t host) { return run_.hosts().disk(host) + "/journal"; }
  Ended run_on(uint32_t host, const Words& words) {
    return start_on(run_.hosts(), host, instrumented_command_path(), words)->wait();
  }
  void edit(uint32_t host, const std::string& from, const std::string& to) {
    const std::string path = run_.hosts().disk(host) + "/casbook.toml";
    std::ostringstream text;
    text << std::ifstream(path).rdbuf();
    std::ofstream(path) << text.str().replace(text.str().find(from), from.size(), to);
  }
  void expect_said(uint32_t host, const std::string& words, const std::string& book = "b") {
    const auto is_said = [&] {
      return daemons().events(host).find(words) != std::string::npos &&
             run_on(host, {"cluster", "status", book}).out.find(words) != std::string::npos;
    };
    EXPECT_TRUE(await(is_said, 30)) << "host " << host << ": " << words << "\n"
                                    << run_.all_events();
  }
  void expect_mended() {
    run_.end();
    EXPECT_TRUE(await([&] {
      return run_on(1, {"cluster", "status", "b", "--json"}).out.find("node 3 ") ==
             std::string::npos;
    }));
  }
  // Starts host 3 with one mistake, and then empty without it.
  void try_mistake(const std::string& right, const std::string& wrong, const std::string& said_by_1,
                   const std::string& said_by_3, const std::string& book = "b") {
    edit(3, right, wrong);
    daemons().start_all();
    expect_said(1, said_by_1);
    expect_said(3, said_by_3, book);
    run_.lose_memory(3);
    fs::remove_all(journal(3));
    edit(3, wrong, right);
    EXPECT_EQ(run_on(3, {"format", "casbook.toml", "--forget-lost-book"}).exit_code, 0);
    expect_mended();
  }

  ClusterRun run_{{.count = 3}};
};

TEST_F(ClusterSetup, ReportsAKeyMismatch) {
  const auto key = transport::write_new_key(run_.hosts().disk(3) + "/other.key");
  const std::string id = transport::text_of(key->sealing_id());
  try_mistake("cluster.key", "other.key", "uses key " + id, "this host uses " + id);
}

TEST_F(ClusterSetup, ReportsAClusterIdMismatch) {
  try_mistake("\"test\"", "\"tset\"", "cluster.id from this host's, which is test",
              "cluster.id from this host's, which is tset");
}

TEST_F(ClusterSetup, ReportsABookNameMismatch) {
  try_mistake("\"b\"", "\"c\"", "has book=c, but this host has book=b",
              "has book=b, but this host has book=c", "c");
}

TEST_F(ClusterSetup, ReportsAWrongAddressAndAnUnreachableHost) {
  const std::string wrong = Hosts::address(1) + ":7409";
  edit(3, cluster_address(1), wrong);
  daemons().start(1), daemons().start(3);
  expect_said(3, "node 1 at " + wrong + " reports its address as " + cluster_address(1));
  expect_said(1, "node 2 at " + cluster_address(2) + " is not responding");
  expect_said(1, "casbook cluster recover");
  daemons().stop(3);
  edit(3, wrong, cluster_address(1));
  expect_mended();
}

TEST_F(ClusterSetup, FollowsAHostToItsNewAddress) {
  ASSERT_TRUE(run_.begin() && run_.await_caught_up(3)) << run_.all_events();
  daemons().stop(3);
  const std::string moved = Hosts::address(3) + ":7409";
  edit(3, cluster_address(3), moved);
  daemons().start(3);
  EXPECT_TRUE(
      await([&] { return daemons().events(1).find(", 3 at " + moved) != std::string::npos; }, 30))
      << run_.all_events();
  daemons().kill(1), daemons().kill(2);
  daemons().start(2);  // with the former address in its file
  EXPECT_TRUE(run_.await_progress()) << run_.all_events();
  expect_mended();
}

TEST_F(ClusterSetup, ReportsOnAllHostsThatAnOlderDiskHasLostPayments) {
  ASSERT_TRUE(run_.begin() && run_.await_caught_up(2) && run_.await_caught_up(3));
  daemons().stop(3), daemons().stop(2);
  fs::copy(journal(2), journal(2) + ".copy", fs::copy_options::recursive);
  daemons().start(2);
  ASSERT_TRUE(run_.await_progress(20) && run_.await_caught_up(1)) << run_.all_events();
  run_.stop_payers();
  const uint64_t acknowledged = run_.look(1).durable;
  daemons().stop(1);
  run_.lose_memory(1), run_.lose_memory(2);
  fs::remove_all(journal(2));
  fs::rename(journal(2) + ".copy", journal(2));
  fs::remove(fs::path(journal(2)).replace_filename("casbook.served"));  // The whole host is older.
  daemons().start(2), daemons().start(3);
  ASSERT_TRUE(run_.await_leader()) << run_.all_events();
  daemons().start(1);
  for (const uint32_t host : {1, 2, 3}) expect_said(host, "has acknowledged records");
  EXPECT_TRUE(await([&] { return run_.look(1).position >= acknowledged; })) << run_.all_events();
}

TEST_F(ClusterSetup, ServeCheckValidatesAHostWithoutSideEffects) {
  const Words check = {"serve", "--check", "casbook.toml"};
  fs::remove_all(journal(1));
  EXPECT_THAT(run_on(1, check).err, HasSubstr("casbook format"));
  EXPECT_FALSE(fs::exists(journal(1)));
  EXPECT_EQ(run_on(1, {"format", "casbook.toml"}).exit_code, 0);
  EXPECT_EQ(run_on(1, check).exit_code, 0);
  EXPECT_THAT(run_on(1, {"status", "b"}).err, HasSubstr("book_missing"));
  daemons().start_all();
  ASSERT_TRUE(run_.await_leader() && run_.await_caught_up(1));
  EXPECT_EQ(run_on(1, check).exit_code, 0) << "beside its daemon";
  run_.lose_memory(1);
  edit(1, "node = 1", "node = 2");
  edit(1, "cluster.key", "missing.key");
  const Ended ended = run_on(1, check);
  EXPECT_EQ(ended.exit_code, 3);
  EXPECT_THAT(ended.err, AllOf(HasSubstr("foreign_journal"), HasSubstr("missing.key"),
                               HasSubstr("does not have that address")));
}

}  // namespace
}  // namespace casbook::cluster_setup_test
