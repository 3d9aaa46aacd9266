// Turns the leases of a book into one row for each holder, for the command, the page, the metrics
// and CASBOOK.LOCKS. Any process on the host can store any bytes, so nothing here trusts a value.
#pragma once

#include <string>
#include <vector>

#include <casbook/lease.h>

namespace casbook {

struct ListedHolder {
  LeaseInfo lease;  // as the book stores it
  // The Redis key and its database. A lease that the gateway has not encoded is the key of its
  // name.
  std::string key{};
  uint32_t database = 0;
  std::string value{};        // decoded
  std::string description{};  // the value without the random suffix of a client's owner
  int64_t count = 1;          // of entries
  std::string host{};         // empty if it is unknown
  int64_t pid = 0;            // 0 if it is unknown
};

// `own_host` names the host whose book was read, and may be empty.
ListedHolder describe_stored_lease(LeaseInfo lease, const std::string& own_host);
// Keeps the order, and folds the gateway's parts and counts into their holders. It drops those
// whose holder is missing. A missing part cuts the key or the value short.
std::vector<ListedHolder> describe_holders(std::vector<LeaseInfo> leases,
                                           const std::string& own_host = {});

std::string read_host_name();

}  // namespace casbook
