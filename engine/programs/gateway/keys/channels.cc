#include "gateway/keys/channels.h"

#include "gateway/keys/key_access.h"

namespace casbook::gateway {

void Channels::subscribe(Client& client, std::string_view channel) {
  client.channels.emplace(channel);
  subscribers_[std::string(channel)].insert(&client);
}

void Channels::unsubscribe(Client& client, std::string_view channel) {
  const auto found = subscribers_.find(channel);
  if (found == subscribers_.end() || found->second.erase(&client) == 0) return;
  client.channels.erase(found->first);
  if (found->second.empty()) subscribers_.erase(found);
}

void Channels::unsubscribe_all(Client& client) {
  while (!client.channels.empty()) unsubscribe(client, std::string(*client.channels.begin()));
}

size_t Channels::count_subscribers(std::string_view channel) const {
  const auto found = subscribers_.find(channel);
  return found == subscribers_.end() ? 0 : found->second.size();
}

void Channels::publish(std::string_view channel, std::string_view message) const {
  const auto found = subscribers_.find(channel);
  if (found == subscribers_.end()) return;
  Reply reply;
  for (const Client* const client : found->second) {
    // Its permissions may have changed since it subscribed.
    if (!client->user || !has_right_over_key(*client->user, Right::read, channel)) continue;
    reply.clear();
    reply.set_protocol(client->protocol);
    client->deliver(reply.push(3).text("message").text(channel).text(message).bytes());
  }
}

}  // namespace casbook::gateway
