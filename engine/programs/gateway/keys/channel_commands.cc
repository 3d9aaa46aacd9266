// PUBLISH and the subscriptions to its messages, by which lock libraries wake their waiters.
#include "gateway/keys/channels.h"
#include "gateway/keys/key_access.h"

namespace casbook::gateway {

namespace {

constexpr size_t kTopicsOfClientMax = 1024;
// A library's message may have the key and the value of its lock, escaped for JSON.
constexpr size_t kMessageBytesMax = 4096;
constexpr size_t kMessagesOfStepMax = 16;

Result<void> check_channel(std::string_view channel) {
  if (channel.size() <= kChannelBytesMax) return {};
  return base::bad_argument("channel: expected at most 512 bytes");
}

// Any user of locks may publish anywhere, because a refusal would undo the release of its lock.
Result<void> run_publish(Call& call) {
  if (!call.user().has(Right::lease)) return call.user().lacks(Right::lease);
  const std::string_view channel = call.words[1];
  if (auto fits = check_channel(channel); !fits) return fits;
  if (call.words[2].size() > kMessageBytesMax)
    return base::bad_argument("message: expected at most 4096 bytes");
  auto& messages = call.changes->news.messages;
  if (messages.size() == kMessagesOfStepMax)
    return base::bad_argument("PUBLISH: expected at most 16 messages in one request");
  messages.emplace_back(channel, call.words[2]);
  const bool may_count = has_right_over_key(call.user(), Right::read, channel);
  const size_t count = may_count ? call.service.channels.count_subscribers(channel) : 0;
  return answered(call.reply.integer(static_cast<int64_t>(count)));
}

template <TopicKind kKind>
Result<void> run_subscribe(Call& call) {
  const std::string_view verb = kKind == TopicKind::pattern ? "psubscribe" : "subscribe";
  const Words topics = call.words.subspan(1);
  for (const std::string_view topic : topics) {
    if (auto fits = check_channel(topic); !fits) return fits;
    if (auto allowed = check_right_over_key(call.user(), Right::read, topic); !allowed)
      return allowed;
  }
  if (call.client.count_topics() + topics.size() > kTopicsOfClientMax)
    return base::bad_argument("expected at most 1024 channels and patterns on one connection");
  for (const std::string_view topic : topics) {
    call.service.channels.subscribe(call.client, kKind, topic);
    call.reply.push(3).text(verb).text(topic).integer(call.client.count_topics());
  }
  return {};
}

template <TopicKind kKind>
Result<void> run_unsubscribe(Call& call) {
  const std::string_view verb = kKind == TopicKind::pattern ? "punsubscribe" : "unsubscribe";
  const auto& subscribed = topics_of(call.client, kKind);
  std::vector<std::string> topics(call.words.begin() + 1, call.words.end());
  if (topics.empty()) topics.assign(subscribed.begin(), subscribed.end());
  if (topics.empty()) call.reply.push(3).text(verb).nil().integer(call.client.count_topics());
  for (const std::string& topic : topics) {
    call.service.channels.unsubscribe(call.client, kKind, topic);
    call.reply.push(3).text(verb).text(topic).integer(call.client.count_topics());
  }
  return {};
}

constexpr Command kChannelCommands[] = {
    {"publish", 3, run_publish, kWritesKeys},
    {"subscribe", -2, run_subscribe<TopicKind::channel>, kWhileSubscribed},
    {"unsubscribe", -1, run_unsubscribe<TopicKind::channel>, kWhileSubscribed},
    {"psubscribe", -2, run_subscribe<TopicKind::pattern>, kWhileSubscribed},
    {"punsubscribe", -1, run_unsubscribe<TopicKind::pattern>, kWhileSubscribed},
};

}  // namespace

Commands channel_commands() { return kChannelCommands; }

}  // namespace casbook::gateway
