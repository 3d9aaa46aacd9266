// Where the users come from, and what a change of them does to open connections.
#pragma once

#include "gateway/commands/service.h"

namespace casbook::gateway {

// Fails with bad_argument if the gateway is to serve TCP without users, or to serve other hosts
// in plain text on a network that is not trusted.
Result<void> check_listeners(const GatewayConfig& config);
// Reads the file of users. Without one, the default user of the Unix socket needs no password.
Result<Users> read_users(const GatewayConfig& config);
// Fails with bad_argument if other hosts can connect and no user has a password or certificate.
Result<void> check_exposure(const GatewayConfig& config, const Users& users);
// New rights count from the next request. A connection whose user is gone, or has other
// credentials, is dismissed.
void install_users(Service& service, Users users);

// Follows the users among the book's settings (casbook config).
class BookUsers {
 public:
  // Installs changed users, once the change has reached the book's best level.
  void follow(Service& service);

 private:
  uint64_t file_number_ = 0;
  Position installed_;
  int64_t installed_date_ms_ = 0;
};

}  // namespace casbook::gateway
