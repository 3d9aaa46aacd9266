// The request by which the command asks a daemon for a resize.
#pragma once

#include "daemon/runtime/control_socket.h"
#include "maintenance/rebuild/next_file.h"

namespace casbook::daemon {

// An order cannot be taken back, and a daemon needs sessions and a ring of its own to lead.
constexpr uint64_t kGroupSessionsMin = 4, kGroupRecordsMin = 1024;

// Returns when this host has the new file and the next term is open. Errors: not_served;
// not_leader: another host leads, or the order was undone; outcome_unknown; the leader's refusal.
Result<void> ask_group_to_resize(const std::string& directory, const std::string& book,
                                 const NewLimits& limits);
// Reads the request that ask_group_to_resize() sends. Errors: bad_argument.
Result<NewLimits> read_group_resize(const Json& request);

struct HostResize {
  NewLimits limits;
  History history = History::keep;
};
// Returns when the daemon of a single host serves the new file. Errors: already_served: what holds
// the book takes no such request; outcome_unknown; the daemon's refusal.
Result<void> ask_host_to_resize(const std::string& directory, const std::string& book,
                                const HostResize& resize);
// Reads the request that ask_host_to_resize() sends. Errors: bad_argument.
Result<HostResize> read_host_resize(const Json& request);

}  // namespace casbook::daemon
