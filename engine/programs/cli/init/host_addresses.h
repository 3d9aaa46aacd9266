// The addresses in the files that `casbook init --nodes` writes. Nothing here looks up a name.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include <casbook/result.h>

namespace casbook::cli {

constexpr uint16_t kClusterPort = 7400;

// Returns the addresses of --nodes in their canonical form, each with a port. The other functions
// take a `node` in that form. Errors: bad_argument.
Result<std::vector<std::string>> parse_nodes(const std::vector<std::string>& texts);

// Returns `listen` with the node's own IP address, at the port that the gateway already has. A
// gateway cannot listen on a name, so a node with a name gets all IPv4 addresses.
// Precondition: `listen` has valid addresses, and at least one.
std::vector<std::string> add_own_address(std::vector<std::string> listen, const std::string& node);

// Returns the address on which the node `to` listens where the node `from` listens on `address`.
// Loopback and wildcard addresses stay, and the IP address of `from` becomes that of `to`. Any
// other address has no known counterpart. Precondition: `address` is valid.
std::optional<std::string> translate_address(const std::string& address, const std::string& from,
                                             const std::string& to);

// Returns ":PORT".
std::string port_suffix(const std::string& address);

}  // namespace casbook::cli
