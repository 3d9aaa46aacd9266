// The subscriptions to channels and patterns. They exist only in this gateway, and are not stored.
#pragma once

#include <array>
#include <bitset>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "gateway/commands/client.h"

namespace casbook::gateway {

constexpr size_t kChannelBytesMax = 512;

// Matches one channel against Redis's glob patterns: `*`, `?`, `[a-z]`, `[^a-z]` and `\`.
//
// It follows all ways to match at once, as a set of offsets into the channel. It never backtracks,
// so the time is linear in the length of the pattern.
class ChannelMatcher {
 public:
  // Precondition: the channel has at most kChannelBytesMax bytes.
  explicit ChannelMatcher(std::string_view channel);

  bool matches(std::string_view pattern) const;

 private:
  using Offsets = std::bitset<kChannelBytesMax + 1>;

  Offsets find_range(char from, char to) const;
  // These remove one element from the front of `pattern`, and return the offsets that it matches.
  Offsets take_literal(std::string_view& pattern) const;
  Offsets take_class(std::string_view& pattern) const;
  Offsets take_element(std::string_view& pattern) const;

  size_t channel_bytes_;
  std::array<Offsets, 257> below_{};  // the offsets of the bytes that are less than the index
};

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
