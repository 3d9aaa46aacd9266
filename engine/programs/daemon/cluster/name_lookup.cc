#include "daemon/cluster/name_lookup.h"

#include <algorithm>
#include <map>
#include <mutex>

#include <netdb.h>

#include "base/error.h"
#include "maintenance/host/threads.h"

namespace casbook::daemon {

using transport::MemberAddress;
using transport::SocketAddress;

namespace {

// Has one entry for each name that a member has had during this process.
struct KnownNames {
  std::mutex mutex;
  std::map<std::string, std::vector<SocketAddress>> addresses;
};

// Never destroyed, because a lookup may end while the process exits.
KnownNames& known_names() {
  static KnownNames* const names = new KnownNames;
  return *names;
}

Error lookup_error(Code code, const MemberAddress& address, const std::string& reason) {
  return base::error_of(code, "cannot resolve " + address.host + ": " + reason);
}

FoundAddresses ask_resolver(const MemberAddress& address) {
  const addrinfo hints{.ai_flags = AI_NUMERICSERV, .ai_socktype = SOCK_DGRAM};
  addrinfo* first = nullptr;
  const int failure =
      getaddrinfo(address.host.c_str(), std::to_string(address.port).c_str(), &hints, &first);
  const bool is_unknown = failure == EAI_NONAME || failure == EAI_NODATA;
  if (failure != 0)
    return lookup_error(is_unknown ? Code::io_error : Code::wait_timeout, address,
                        gai_strerror(failure));
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> list(first, freeaddrinfo);
  std::vector<SocketAddress> found;
  for (const addrinfo* each = first; each; each = each->ai_next) {
    if (each->ai_family == AF_INET)
      found.emplace_back(*reinterpret_cast<const sockaddr_in*>(each->ai_addr));
    if (each->ai_family == AF_INET6)
      found.emplace_back(*reinterpret_cast<const sockaddr_in6*>(each->ai_addr));
  }
  std::erase_if(found, [](const SocketAddress& each) { return !each.is_of_one_host(); });
  if (found.empty()) return lookup_error(Code::io_error, address, "it names no single host");
  std::stable_partition(found.begin(), found.end(),
                        [](const SocketAddress& each) { return !each.is_v6(); });
  const std::lock_guard lock(known_names().mutex);
  known_names().addresses[address.canonical_text()] = found;
  return found;
}

}  // namespace

std::future<FoundAddresses> begin_lookup(const MemberAddress& address) {
  const auto promise = std::make_shared<std::promise<FoundAddresses>>();
  auto future = promise->get_future();
  if (address.ip) {
    promise->set_value(std::vector{*address.ip});
    return future;
  }
  const auto resolve = [promise, address] { promise->set_value(ask_resolver(address)); };
  if (auto thread = try_start_thread({"resolver", Haste::work, resolve}))
    thread->detach();
  else
    promise->set_value(lookup_error(Code::wait_timeout, address, "the system refused a thread"));
  return future;
}

std::vector<SocketAddress> recall_addresses(const MemberAddress& address) {
  KnownNames& names = known_names();
  const std::lock_guard lock(names.mutex);
  const auto known = names.addresses.find(address.canonical_text());
  return known == names.addresses.end() ? std::vector<SocketAddress>() : known->second;
}

}  // namespace casbook::daemon
