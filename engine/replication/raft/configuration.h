// The members of a cluster, and the encoding of an entry that changes them.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include <casbook/result.h>

namespace casbook::raft {

// A standby receives the log, but counts towards no majority and never stands for election. A
// joining member is a standby that the leader promotes once it has nearly caught up (membership.h).
enum class ServerRole : uint8_t { voter = 0, standby = 1, joining = 2 };
struct Server {
  uint64_t id = 0;
  std::string address;  // the daemon's HOST:PORT, which `not_leader` reports to callers
  ServerRole role = ServerRole::voter;
  bool is_voter() const { return role == ServerRole::voter; }
  bool operator==(const Server&) const = default;
};
// The members in ascending order of ID. The list is empty while they are unknown.
struct Configuration {
  std::vector<Server> servers;
  const Server* find(uint64_t id) const;  // null if it is not a member
  bool has_voter(uint64_t id) const;
  uint32_t voters() const;
  bool operator==(const Configuration&) const = default;
};
// A removal must leave this many voters, although a cluster may start with one.
constexpr uint32_t kVotersMin = 2;
constexpr uint32_t kServersMax = 7;
constexpr uint32_t kAddressBytesMax = 255;
// Fails with bad_argument if there is no voter, there are too many members, the IDs do not ascend,
// or an address is empty, too long, unprintable or duplicated.
Result<void> check(const Configuration& configuration);
// These convert the body of an EntryType::change, whose format is in configuration.cc. Decoding
// fails with damaged for an invalid body, and with format_newer for an unknown version.
std::vector<std::byte> encode(const Configuration& configuration);
Result<Configuration> decode_configuration(std::span<const std::byte> body);

}  // namespace casbook::raft
