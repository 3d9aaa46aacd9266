#include "client/wire/address_table.h"

#include "base/clock.h"
#include "base/probe.h"
#include "base/quiet_thread.h"

namespace casbook::client {

void Gateway::note_failure(const Error& error) {
  failed_ns = base::monotonic_ns();
  problem = error;
}

// The thread of a lookup is detached, because nothing can interrupt getaddrinfo().
void AddressTable::update(const GatewayAddress& host, Name& name) {
  constexpr int64_t kLookupPauseNs = 500 * base::kNsPerMs;
  constexpr int64_t kLookupNsMax = 4000 * base::kNsPerMs;
  const int64_t now_ns = base::monotonic_ns();
  if (name.gateways.empty()) name.gateways.push_back(std::make_shared<Gateway>(Gateway{host}));
  Lookup found = name.gateways[0]->problem;
  if (name.lookup.valid()) {
    if (name.lookup.wait_for(std::chrono::seconds(0)) == std::future_status::ready)
      found = name.lookup.get();
    else if (now_ns > name.asked_ns + kLookupNsMax)
      found = base::error_of(Code::io_error, "the name server does not answer");
    else
      return;
  } else if (name.asked_ns == 0 || now_ns > name.asked_ns + kLookupPauseNs) {
    name.asked_ns = now_ns;
    found = resolve_address(host, false);
    const auto answer = std::make_shared<std::promise<Lookup>>();
    const auto ask = [answer, host] { answer->set_value(resolve_address(host, true)); };
    if (std::thread thread; !found && base::start_quiet_thread(thread, "casbook-lookup", ask)) {
      name.lookup = answer->get_future();
      return thread.detach();
    }
  }
  if (!found && name.gateways[0]->address.empty()) name.gateways[0]->note_failure(found.error());
  if (!found) return;
  if (base::mutated(base::Mutant::client_first_address_only)) found->resize(1);
  const std::vector<GatewayPtr> before = std::exchange(name.gateways, {});
  for (const SocketAddress& address : *found) {
    const auto known = std::ranges::find(before, address, &Gateway::address);
    name.gateways.push_back(
        known != before.end() ? *known : std::make_shared<Gateway>(Gateway{host, address}));
  }
}

std::vector<GatewayPtr> AddressTable::list(std::span<const GatewayAddress> names) {
  std::vector<GatewayPtr> all;
  for (const GatewayAddress& host : names) {
    Name& name = names_[host.text()];
    update(host, name);
    all.insert(all.end(), name.gateways.begin(), name.gateways.end());
  }
  return all;
}

}  // namespace casbook::client
