// The address that a node binds, when it resolves its peers' names, and its list for the gateway.
#include <fstream>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "arena/members_path.h"
#include "daemon/cluster/peer_names.h"
#include "daemon/runtime/members_file.h"
#include "maintenance/host/bind_address.h"
#include "maintenance/host/troubles.h"
#include "support/own_address.h"
#include "support/scratch_directory.h"

namespace casbook::daemon::daemon_addresses_test {
namespace {

using testing::HasSubstr;
using transport::SocketAddress;

ClusterConfig cluster_of(const std::string& own, const std::string& bind = "") {
  return {.id = "till",
          .node = 1,
          .nodes = {{1, own}, {2, "pay-2.invalid:7400"}, {3, "pay-3.invalid:7400"}},
          .bind = bind,
          .is_multicast = false,
          .key_file = "key"};
}

std::string refusal_of(const ClusterConfig& cluster) {
  const auto checked =
      check_config({.book = "till", .journal = {.directory = "journal"}, .cluster = cluster});
  return checked ? "accepted" : checked.error().detail;
}

TEST(BindAddress, IsTheConfiguredOneOrTheOwnIpAddressOrAWildcard) {
  EXPECT_EQ(find_bind_address(cluster_of("10.0.0.1:7"))->text(), "10.0.0.1:7");
  EXPECT_EQ(find_bind_address(cluster_of("10.0.0.1:7", "0.0.0.0"))->text(), "0.0.0.0:7");
  EXPECT_EQ(find_bind_address(cluster_of("pay-1:7", "[::1]:8"))->text(), "[::1]:8");
  ClusterConfig named = cluster_of("pay-1:7");
  EXPECT_TRUE(find_bind_address(named)->is_wildcard());
  const std::string without_multicast = find_bind_address(named)->text();
  named.is_multicast = true;
  EXPECT_EQ(find_bind_address(named)->text(), without_multicast);
}

TEST(BindAddress, IsCheckedWithTheConfiguration) {
  for (const char* bind : {"pay-1", "10.0.0.1:0", "239.1.1.1", "ff02::1"})
    EXPECT_THAT(refusal_of(cluster_of("pay-1:7", bind)), HasSubstr("cluster.bind: expected an IP"));
  ClusterConfig mixed = cluster_of("10.0.0.1:7");
  mixed.nodes[1].address = "[fd00::2]:7";
  EXPECT_THAT(refusal_of(mixed), HasSubstr("cluster.nodes: [fd00::2]:7 cannot be reached"));
  mixed.bind = "::";
  EXPECT_EQ(refusal_of(mixed), "accepted");
  mixed.is_multicast = true;
  EXPECT_EQ(refusal_of(mixed), "accepted");
}

// Node 2 has a name, and the test answers its lookups. Nothing is sent.
class NamedPeer : public testing::Test {
 protected:
  void SetUp() override {
    auto opened = transport::UdpNetwork::open({.address = test_support::next_own_address(),
                                               .peers = {{2, "pay-2.invalid:7400"}},
                                               .is_multicast = false});
    ASSERT_TRUE(opened) << opened.error().message();
    network_ = std::move(*opened);
    step(0);
  }

  void step(int64_t span_ns) {
    now_ns_ += span_ns;
    names_.look(*network_, [&](uint64_t) { return is_heard_ ? now_ns_ : 0; });
    names_.resolve(now_ns_);
  }
  void answer(std::initializer_list<const char*> ips) {
    std::vector<SocketAddress> found;
    for (const char* ip : ips) found.push_back(*SocketAddress::parse(ip, 7400));
    lookups_.back().set_value(found.empty() ? FoundAddresses(Code::io_error) : found);
    step(0);
  }
  static std::string trouble() {
    for (const Trouble& each : standing_troubles())
      if (each.name == "name_unresolved") return each.text;
    return "none";
  }

  const ClusterConfig cluster_ = cluster_of("127.0.0.1:7400");
  std::unique_ptr<transport::UdpNetwork> network_;
  std::vector<std::promise<FoundAddresses>> lookups_;
  PeerNames names_{cluster_, [this](const auto&) { return lookups_.emplace_back().get_future(); }};
  int64_t now_ns_ = PeerNames::kRefreshNs;
  bool is_heard_ = true;
};

TEST_F(NamedPeer, IsResolvedAgainSoonWhenSilentAndRarelyWhenHeard) {
  answer({"127.0.0.2"});
  step(PeerNames::kRefreshNs - 1);
  ASSERT_EQ(lookups_.size(), 1u);
  step(1);
  ASSERT_EQ(lookups_.size(), 2u);
  answer({"127.0.0.2"});
  is_heard_ = false;
  step(PeerNames::kRetryNs);
  ASSERT_EQ(lookups_.size(), 3u);
  step(10 * PeerNames::kRefreshNs);
  EXPECT_EQ(lookups_.size(), 3u) << "one lookup at a time";
}

TEST_F(NamedPeer, KeepsItsAddressWhenAnswersRotateOrFail) {
  answer({"127.0.0.2", "127.0.0.3"});
  step(PeerNames::kRefreshNs);
  answer({"127.0.0.3", "127.0.0.2"});
  step(PeerNames::kRefreshNs);
  answer({});
  EXPECT_THAT(trouble(), HasSubstr("is still contacted at 127.0.0.2:7400"));
  step(PeerNames::kRetryNs);
  ASSERT_EQ(lookups_.size(), 4u);
  answer({"127.0.0.3"});
  EXPECT_EQ(trouble(), "none");
}

TEST_F(NamedPeer, IsTriedAtEveryAddressUntilItAnswers) {
  const auto is_contacted_at = [this](const std::string& ip) {
    step(PeerNames::kRefreshNs);
    answer({});
    return trouble().find("contacted at " + ip) != std::string::npos;
  };
  answer({"127.0.0.2", "127.0.0.3", "127.0.0.4"});
  for (const char* ip : {"127.0.0.4", "127.0.0.3", "127.0.0.2"}) {
    is_heard_ = false;
    for (int trials = 0; !is_contacted_at(ip); ++trials) ASSERT_LT(trials, 200) << ip;
    is_heard_ = true;
    for (int i = 0; i < 10; ++i) EXPECT_TRUE(is_contacted_at(ip));
  }
}

TEST_F(NamedPeer, OfAnotherIpVersionIsReportedUntilItGetsAUsableAddress) {
  answer({"::1"});
  EXPECT_THAT(trouble(), HasSubstr("another IP version"));
  network_->set_peer(2, "127.0.0.2:7400");
  step(0);
  EXPECT_EQ(trouble(), "none");
}

class MembersFile : public testing::Test {
 protected:
  MembersFile() {
    std::ofstream(book_) << "a book";
    chmod(book_.c_str(), 0640);
  }
  std::optional<MemberAddresses> read() const { return read_members_file(directory_.path(), "b"); }

  const test_support::ScratchDirectory directory_;
  const std::string book_ = directory_.path() + "/casbook.b";
  const std::string path_ = arena::members_path(directory_.path(), "b");
  const MemberAddresses members_{{1, "pay-1:7400"}, {7, "[fd00::7]:7400"}};
};

TEST_F(MembersFile, IsReadAsWrittenAndHasTheReadersOfTheBook) {
  EXPECT_FALSE(read());
  ASSERT_TRUE(write_members_file(directory_.path(), "b", members_));
  EXPECT_EQ(read(), members_);
  EXPECT_EQ(std::filesystem::status(path_).permissions(), std::filesystem::perms(0640));
  EXPECT_EQ(directory_.entries().size(), 2u);
}

TEST_F(MembersFile, IsIgnoredIfMalformed) {
  for (const char* text : {"", "casbook-members 2\n1 a:1\n", "casbook-members 1\n1 a:74",
                           "casbook-members 1\n1 a\n", "casbook-members 1\nx a:1\n"}) {
    std::ofstream(path_) << text;
    EXPECT_FALSE(read()) << text;
  }
}

TEST_F(MembersFile, IsIgnoredIfItsOwnerMayNotWriteTheBook) {
  ASSERT_TRUE(write_members_file(directory_.path(), "b", members_));
  if (chown(path_.c_str(), 64741, 64741) != 0) GTEST_SKIP() << "another owner needs root";
  EXPECT_FALSE(read());
}

}  // namespace
}  // namespace casbook::daemon::daemon_addresses_test
