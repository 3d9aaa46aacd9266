#include "transport/member_address.h"

#include <algorithm>
#include <charconv>

#include <arpa/inet.h>

#include "base/error.h"
#include "base/quote.h"
#include "raft/configuration.h"

namespace casbook::transport {

namespace {

constexpr size_t kLabelBytesMax = 63;

// DNS allows no underscore in a host name, but the names of containers have them.
bool is_host_label(std::string_view label) {
  return !label.empty() && label.size() <= kLabelBytesMax && label.front() != '-' &&
         label.back() != '-' &&
         label.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_") == label.npos;
}

// A mistyped IPv4 address is no name, nor is one in a form that the resolver reads as a number.
bool is_host_name(const std::string& host) {
  std::string_view rest = host;
  if (rest.ends_with('.')) rest.remove_suffix(1);
  for (size_t dot = rest.find('.'); dot != rest.npos; dot = rest.find('.')) {
    if (!is_host_label(rest.substr(0, dot))) return false;
    rest.remove_prefix(dot + 1);
  }
  in_addr number{};
  return is_host_label(rest) && rest.find_first_not_of("0123456789") != rest.npos &&
         inet_aton(host.c_str(), &number) == 0;
}

std::optional<MemberAddress> try_parse_member_address(std::string_view text) {
  const size_t colon = text.rfind(':');
  if (colon == text.npos || text.size() > raft::kAddressBytesMax) return std::nullopt;
  MemberAddress address;
  const char* const end = text.data() + text.size();
  const auto [rest, failure] = std::from_chars(text.data() + colon + 1, end, address.port);
  if (failure != std::errc() || rest != end || address.port == 0) return std::nullopt;
  std::string_view host = text.substr(0, colon);
  const bool has_brackets = host.starts_with('[') && host.ends_with(']');
  if (has_brackets) host = host.substr(1, host.size() - 2);
  if (has_brackets != (host.find(':') != host.npos)) return std::nullopt;
  for (const char letter : host)
    address.host += letter >= 'A' && letter <= 'Z' ? static_cast<char>(letter - 'A' + 'a') : letter;
  address.ip = SocketAddress::parse(address.host, address.port);
  if (!address.ip && !is_host_name(address.host)) return std::nullopt;
  return address;
}

Error refuse_address(std::string_view field, std::string_view text, const char* wanted) {
  return base::bad_argument(std::string(field) + " " + base::quoted(text) + ": expected " + wanted);
}

}  // namespace

std::string MemberAddress::canonical_text() const {
  return ip ? ip->text() : host + ":" + std::to_string(port);
}

Result<MemberAddress> parse_member_address(std::string_view field, std::string_view text) {
  auto address = try_parse_member_address(text);
  if (!address) return refuse_address(field, text, kMemberAddressExpected);
  return std::move(*address);
}

Result<SocketAddress> parse_ip_address(std::string_view field, std::string_view text) {
  const auto address = try_parse_member_address(text);
  if (address && address->ip) return *address->ip;
  return refuse_address(field, text,
                        "an IP address with a port, like \"10.0.0.1:7400\" or \"[fd00::1]:7400\"");
}

std::string add_default_port(const std::string& text, uint16_t port) {
  const std::string suffix = ":" + std::to_string(port);
  if (text.ends_with(']') || text.find(':') == text.npos) return text + suffix;
  if (SocketAddress::parse(text, port)) return "[" + text + "]" + suffix;
  return text;
}

}  // namespace casbook::transport
