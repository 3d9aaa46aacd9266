#include "gateway/keys/channels.h"

#include <algorithm>
#include <cstdint>

#include "base/assert.h"
#include "gateway/keys/key_access.h"

namespace casbook::gateway {
namespace {

bool try_take_symbol(std::string_view& pattern, char symbol) {
  if (!pattern.starts_with(symbol)) return false;
  pattern.remove_prefix(1);
  return true;
}

}  // namespace

ChannelMatcher::ChannelMatcher(std::string_view channel) : channel_bytes_(channel.size()) {
  CASBOOK_ASSERT(channel.size() <= kChannelBytesMax);
  for (size_t offset = 0; offset < channel.size(); ++offset)
    below_[size_t{static_cast<uint8_t>(channel[offset])} + 1].set(offset);
  for (size_t byte = 1; byte < below_.size(); ++byte) below_[byte] |= below_[byte - 1];
}

bool ChannelMatcher::matches(std::string_view pattern) const {
  if (channel_bytes_ == 0) return pattern.empty();  // In Redis, not even `*` matches it.
  Offsets ends = 1;                                 // of the matches of the elements so far
  size_t first_end = 0;
  while (!pattern.empty() && ends.any()) {
    if (try_take_symbol(pattern, '*')) {
      while (!ends[first_end]) ++first_end;
      ends = ~Offsets() << first_end;
    } else {
      ends = (ends & take_element(pattern)) << 1;
    }
  }
  return ends[channel_bytes_];
}

ChannelMatcher::Offsets ChannelMatcher::find_range(char from, char to) const {
  const size_t one = static_cast<uint8_t>(from);
  const size_t other = static_cast<uint8_t>(to);
  return below_[std::max(one, other) + 1] ^ below_[std::min(one, other)];
}

ChannelMatcher::Offsets ChannelMatcher::take_literal(std::string_view& pattern) const {
  CASBOOK_ASSERT(!pattern.empty());
  if (pattern.size() > 1) try_take_symbol(pattern, '\\');
  const char byte = pattern.front();
  pattern.remove_prefix(1);
  return find_range(byte, byte);
}

// The end of the pattern also ends a class.
ChannelMatcher::Offsets ChannelMatcher::take_class(std::string_view& pattern) const {
  const bool is_negated = try_take_symbol(pattern, '^');
  Offsets found;
  while (!pattern.empty() && !try_take_symbol(pattern, ']')) {
    if (pattern.size() >= 3 && pattern[0] != '\\' && pattern[1] == '-') {
      found |= find_range(pattern[0], pattern[2]);
      pattern.remove_prefix(3);
    } else {
      found |= take_literal(pattern);
    }
  }
  return is_negated ? found ^ below_.back() : found;
}

ChannelMatcher::Offsets ChannelMatcher::take_element(std::string_view& pattern) const {
  if (try_take_symbol(pattern, '?')) return below_.back();
  return try_take_symbol(pattern, '[') ? take_class(pattern) : take_literal(pattern);
}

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
