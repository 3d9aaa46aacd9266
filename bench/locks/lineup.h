// The lock services that are reached through a client library, as far as they are chosen. A service
// that does not run has no address.
#pragma once

#include "locks/scene.h"
#include "locks/tables.h"
#include "served/served_book.h"

namespace casbook::locks {

bool is_chosen(const Choice& choice, const std::string& name);

// Returns those of scripts/peers.
std::vector<Service> list_servers(const Choice& choice);

// casbook's client by name and by URL, with a daemon and a gateway as `casbook init` sets them up.
class ClientServices {
 public:
  ClientServices(const Choice& choice, const bench::Place& place);

  const std::vector<Service>& list() const { return services_; }

 private:
  std::optional<bench::ServedBook> book_;
  std::vector<Service> services_;
};

}  // namespace casbook::locks
