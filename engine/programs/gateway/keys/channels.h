// The subscriptions to channels and patterns. They exist only in this gateway, and are not stored.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "gateway/commands/client.h"

namespace casbook::gateway {

enum class TopicKind { channel, pattern };

class Channels {
 public:
  void subscribe(Client& client, TopicKind kind, std::string_view topic);
  void unsubscribe(Client& client, TopicKind kind, std::string_view topic);
  // Must be called before the client is destroyed.
  void unsubscribe_all(Client& client);

  // A client counts, and gets the message, once for the channel and once for each matching pattern.
  size_t count_subscribers(std::string_view channel) const;
  void publish(std::string_view channel, std::string_view message) const;

 private:
  using Subscribers = std::map<std::string, std::set<Client*>, std::less<>>;  // none is empty
  struct Recipient {
    const Client* client;
    const std::string* pattern;  // null if the client has subscribed to the channel itself
  };

  std::vector<Recipient> list_recipients(std::string_view channel) const;

  Subscribers by_channel_;
  Subscribers by_pattern_;
};

inline auto& topics_of(Client& client, TopicKind kind) {
  return kind == TopicKind::pattern ? client.patterns : client.channels;
}

}  // namespace casbook::gateway
