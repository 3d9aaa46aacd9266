#include "gateway/keys/channels.h"

#include "gateway/keys/channel_matcher.h"
#include "gateway/keys/key_access.h"

namespace casbook::gateway {

void Channels::subscribe(Client& client, TopicKind kind, std::string_view topic) {
  Subscribers& subscribers = kind == TopicKind::pattern ? by_pattern_ : by_channel_;
  topics_of(client, kind).emplace(topic);
  subscribers[std::string(topic)].insert(&client);
}

void Channels::unsubscribe(Client& client, TopicKind kind, std::string_view topic) {
  Subscribers& subscribers = kind == TopicKind::pattern ? by_pattern_ : by_channel_;
  const auto found = subscribers.find(topic);
  if (found == subscribers.end() || found->second.erase(&client) == 0) return;
  topics_of(client, kind).erase(found->first);
  if (found->second.empty()) subscribers.erase(found);
}

void Channels::unsubscribe_all(Client& client) {
  for (const TopicKind kind : {TopicKind::channel, TopicKind::pattern}) {
    const auto& topics = topics_of(client, kind);
    while (!topics.empty()) unsubscribe(client, kind, std::string(*topics.begin()));
  }
}

size_t Channels::count_subscribers(std::string_view channel) const {
  return list_recipients(channel).size();
}

void Channels::publish(std::string_view channel, std::string_view message) const {
  Reply reply;
  for (const auto& [client, pattern] : list_recipients(channel)) {
    reply.clear();
    reply.set_protocol(client->protocol);
    if (pattern)
      reply.push(4).text("pmessage").text(*pattern);
    else
      reply.push(3).text("message");
    client->deliver(reply.text(channel).text(message).bytes());
  }
}

std::vector<Channels::Recipient> Channels::list_recipients(std::string_view channel) const {
  std::vector<Recipient> recipients;
  // Permissions can change after a subscription, and a pattern can match channels beyond them.
  const auto add_permitted = [&](const std::set<Client*>& clients, const std::string* pattern) {
    for (const Client* const client : clients)
      if (client->user && has_right_over_key(*client->user, Right::read, channel))
        recipients.push_back({client, pattern});
  };
  if (const auto found = by_channel_.find(channel); found != by_channel_.end())
    add_permitted(found->second, nullptr);
  if (by_pattern_.empty()) return recipients;
  const ChannelMatcher matcher(channel);
  for (const auto& [pattern, clients] : by_pattern_)
    if (matcher.matches(pattern)) add_permitted(clients, &pattern);
  return recipients;
}

}  // namespace casbook::gateway
