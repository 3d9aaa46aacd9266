// The channels of PUBLISH and SUBSCRIBE. They exist only in this gateway, and nothing is stored.
#pragma once

#include <map>
#include <set>
#include <string>

#include "gateway/commands/client.h"

namespace casbook::gateway {

class Channels {
 public:
  void subscribe(Client& client, std::string_view channel);
  void unsubscribe(Client& client, std::string_view channel);
  // Must be called before the client is destroyed.
  void unsubscribe_all(Client& client);

  size_t count_subscribers(std::string_view channel) const;
  void publish(std::string_view channel, std::string_view message) const;

 private:
  std::map<std::string, std::set<Client*>, std::less<>> subscribers_;  // none is empty
};

}  // namespace casbook::gateway
