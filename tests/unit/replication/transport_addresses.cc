// The texts of members' addresses, and which socket can reach which address.
#include <gtest/gtest.h>

#include "transport/member_address.h"

namespace casbook::transport::transport_addresses_test {
namespace {

std::string canonical(const std::string& text) {
  const auto address = parse_member_address("address", text);
  return address ? address->canonical_text() : "refused";
}

SocketAddress ip(const char* text) { return *SocketAddress::parse(text, 7400); }

TEST(MemberAddress, IsANameOrAnIpAddressWithAPort) {
  for (const char* text : {"pay-1:7400", "pay-1.example.:1", "shop_pay_1:65535",
                           "3f4e5a6b7c8d:7400", "10.0.0.1:7400", "[::1]:7400", "[fd00::1]:7400"})
    EXPECT_EQ(canonical(text), text);
  EXPECT_FALSE(parse_member_address("", "localhost:1")->ip);
  EXPECT_TRUE(parse_member_address("", "[::1]:1")->ip->is_v6());
  EXPECT_FALSE(parse_ip_address("", "localhost:1"));
}

TEST(MemberAddress, HasOneCanonicalSpelling) {
  EXPECT_EQ(canonical("Pay-1.EXAMPLE:07400"), "pay-1.example:7400");
  EXPECT_EQ(canonical("[FD00:0::0001]:7400"), "[fd00::1]:7400");
  EXPECT_EQ(canonical("[::ffff:10.0.0.1]:7400"), "10.0.0.1:7400");
}

TEST(MemberAddress, RefusesWhatIsNeither) {
  for (const char* text : {"",
                           ":",
                           ":1",
                           "host",
                           "host:",
                           "host:0",
                           "host:65536",
                           "host:+1",
                           "host:1 ",
                           " host:1",
                           "a..b:1",
                           ".:1",
                           "-a:1",
                           "a-.b:1",
                           "a/b:1",
                           "10.0.0.256:1",
                           "010.0.0.1:1",
                           "10.0.0:1",
                           "0x7f000001:1",
                           "::1:7400",
                           "[::1]",
                           "[::1:1",
                           "[]:1",
                           "[10.0.0.1]:1",
                           "[host]:1",
                           "[::g]:1",
                           "[fe80::1%eth0]:1"})
    EXPECT_EQ(canonical(text), "refused") << text;
  EXPECT_EQ(canonical(std::string("10.0.0.1\0x:1", 12)), "refused");
  EXPECT_TRUE(parse_member_address("--nodes", "a/b:1")
                  .error()
                  .detail.starts_with("--nodes \"a/b:1\": expected a host name"));
}

TEST(MemberAddress, FitsTheLogAndTheWire) {
  const std::string label(63, 'a');
  const std::string longest = label + "." + label + "." + label + "." + label.substr(2) + ":1";
  ASSERT_EQ(longest.size(), 255u);
  EXPECT_EQ(canonical(longest), longest);
  EXPECT_EQ(canonical(longest + "0"), "refused");
  EXPECT_EQ(canonical(label + "a:1"), "refused");
}

TEST(MemberAddress, GetsADefaultPortOnlyIfItHasNone) {
  EXPECT_EQ(add_default_port("host", 7), "host:7");
  EXPECT_EQ(add_default_port("10.0.0.1", 7), "10.0.0.1:7");
  EXPECT_EQ(add_default_port("fd00::1:80", 7), "[fd00::1:80]:7");
  EXPECT_EQ(add_default_port("[::1]", 7), "[::1]:7");
  EXPECT_EQ(add_default_port("[::1]:80", 7), "[::1]:80");
  EXPECT_EQ(add_default_port("host:80", 7), "host:80");
}

TEST(SocketAddress, ReachesTheOtherVersionOnlyFromTheIpv6Wildcard) {
  EXPECT_TRUE(ip("::").can_reach(ip("10.0.0.1")));
  EXPECT_TRUE(ip("::").can_reach(ip("fd00::1")));
  EXPECT_TRUE(ip("0.0.0.0").can_reach(ip("10.0.0.1")));
  EXPECT_FALSE(ip("0.0.0.0").can_reach(ip("fd00::1")));
  EXPECT_FALSE(ip("fd00::1").can_reach(ip("10.0.0.1")));
  EXPECT_EQ(ip("10.0.0.1").to_v6().text(), "[::ffff:10.0.0.1]:7400");
}

}  // namespace
}  // namespace casbook::transport::transport_addresses_test
