// The text of a member's address: a host name, an IPv4 address or an IPv6 address in brackets, then
// a colon and a port. Nothing here looks up a name.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <casbook/result.h>

#include "transport/socket_address.h"

namespace casbook::transport {

constexpr const char* kMemberAddressExpected =
    "a host name or an IP address with a port, like \"pay-1.example:7400\", \"10.0.0.1:7400\" or "
    "\"[fd00::1]:7400\"";

struct MemberAddress {
  std::string host;  // in lower case, without brackets
  uint16_t port = 0;
  std::optional<SocketAddress> ip{};  // empty if the host is a name

  // Returns the same text for all spellings of one address.
  std::string canonical_text() const;
  bool operator==(const MemberAddress&) const = default;
};

// Errors: bad_argument, whose detail begins with `field`.
Result<MemberAddress> parse_member_address(std::string_view field, std::string_view text);
// Parses the same forms, but refuses a name.
Result<SocketAddress> parse_ip_address(std::string_view field, std::string_view text);
// Appends `port` to a text that has none, and puts a bare IPv6 address in brackets.
std::string add_default_port(const std::string& text, uint16_t port);

}  // namespace casbook::transport
