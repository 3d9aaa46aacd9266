// The addresses of the gateways' names, and the health of each. No call blocks. One thread.
#pragma once

#include <future>
#include <map>
#include <span>

#include "client/wire/socket.h"

namespace casbook::client {

struct Gateway {
  GatewayAddress name;
  SocketAddress address{};  // It is empty while the name has none.
  int64_t failed_ns = 0;    // 0 if it has not failed since its last login
  Error problem{Code::io_error};
  std::optional<uint64_t> book{};  // which it showed at the last attempt to log in

  void note_failure(const Error& error);
};
using GatewayPtr = std::shared_ptr<Gateway>;

class AddressTable {
 public:
  // Returns at least one gateway for each name, and looks the names up again in the background. A
  // name keeps its addresses until a lookup returns others.
  std::vector<GatewayPtr> list(std::span<const GatewayAddress> names);

 private:
  using Lookup = Result<std::vector<SocketAddress>>;
  struct Name {
    std::vector<GatewayPtr> gateways;
    std::future<Lookup> lookup;
    int64_t asked_ns = 0;
  };

  static void update(const GatewayAddress& host, Name& name);

  std::map<std::string, Name> names_;
};

}  // namespace casbook::client
