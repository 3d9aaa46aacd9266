// The members of a group, and the body of an entry that changes them.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include <casbook/result.h>

namespace casbook::raft {

// standby: has the log and follows, counts for nothing and stands for no election. joining: a
// stand-by that the leader makes a voter as soon as it has nearly all (membership.h).
enum class ServerRole : uint8_t { voter = 0, standby = 1, joining = 2 };
struct Server {
  uint64_t id = 0;
  std::string address;  // of its daemon, "10.0.0.1:7400": told to callers by `not_leader`
  ServerRole role = ServerRole::voter;
  bool is_voter() const { return role == ServerRole::voter; }
  bool operator==(const Server&) const = default;
};
// The members, by ascending id; none: not known yet.
struct Configuration {
  std::vector<Server> servers;
  const Server* find(uint64_t id) const;  // null: no member
  bool has_voter(uint64_t id) const;
  uint32_t voters() const;
  bool operator==(const Configuration&) const = default;
};
// A removal leaves so many: a group may begin with one voter, but no slip takes its last copy.
constexpr uint32_t kVotersMin = 2;
constexpr uint32_t kServersMax = 7;
constexpr uint32_t kAddressBytesMax = 255;
// bad_argument, with what is wrong: no voter, too many members, ids that do not ascend, an
// address that is empty, too long, not printable or there twice.
Result<void> check(const Configuration& configuration);
// The body of an EntryType::change; configuration.cc has the bytes. damaged: not one.
// format_newer: of a version that this program does not know.
std::vector<std::byte> encode(const Configuration& configuration);
Result<Configuration> decode_configuration(std::span<const std::byte> body);

}  // namespace casbook::raft
