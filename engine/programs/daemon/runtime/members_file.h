// The file beside the book in which the daemon of a cluster lists the members' addresses, because
// the arena has room for their IDs only. The gateway reads it.
//
//   casbook-members 1          the format; bump the number when a line changes its meaning
//   1 pay-1.example:7400       one line for each member: its ID and its address
//
// The file is replaced by a rename, so a reader sees a whole list. It is trusted like the other
// files of arena/beside_book.h.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include <casbook/result.h>

namespace casbook::daemon {

using MemberAddresses = std::map<uint64_t, std::string>;  // by node ID

// Replaces the file, and lets the book's readers read it. Errors: those of the file system.
Result<void> write_members_file(const std::string& directory, const std::string& book,
                                const MemberAddresses& members);
// Returns nothing if the file is missing or malformed, or if its owner may not write the book.
std::optional<MemberAddresses> read_members_file(const std::string& directory,
                                                 const std::string& book);

}  // namespace casbook::daemon
