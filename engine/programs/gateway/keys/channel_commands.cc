// PUBLISH, SUBSCRIBE and UNSUBSCRIBE, by which lock libraries wake their waiters.
#include "gateway/keys/key_access.h"

namespace casbook::gateway {

namespace {

constexpr size_t kChannelsOfClientMax = 1024;
constexpr size_t kChannelBytesMax = 512;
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

void confirm_subscription(Call& call, std::string_view verb, std::string_view channel) {
  call.reply.push(3).text(verb).text(channel).integer(std::ssize(call.client.channels));
}

Result<void> run_subscribe(Call& call) {
  const Words channels = call.words.subspan(1);
  for (const std::string_view channel : channels) {
    if (auto fits = check_channel(channel); !fits) return fits;
    if (auto allowed = check_right_over_key(call.user(), Right::read, channel); !allowed)
      return allowed;
  }
  if (call.client.channels.size() + channels.size() > kChannelsOfClientMax)
    return base::bad_argument("SUBSCRIBE: expected at most 1024 channels on one connection");
  for (const std::string_view channel : channels) {
    call.service.channels.subscribe(call.client, channel);
    confirm_subscription(call, "subscribe", channel);
  }
  return {};
}

Result<void> run_unsubscribe(Call& call) {
  std::vector<std::string> channels(call.words.begin() + 1, call.words.end());
  if (channels.empty()) channels.assign(call.client.channels.begin(), call.client.channels.end());
  if (channels.empty()) return answered(call.reply.push(3).text("unsubscribe").nil().integer(0));
  for (const std::string& channel : channels) {
    call.service.channels.unsubscribe(call.client, channel);
    confirm_subscription(call, "unsubscribe", channel);
  }
  return {};
}

constexpr Command kChannelCommands[] = {
    {"publish", 3, run_publish, kWritesKeys},
    {"subscribe", -2, run_subscribe, kWhileSubscribed},
    {"unsubscribe", -1, run_unsubscribe, kWhileSubscribed},
};

}  // namespace

Commands channel_commands() { return kChannelCommands; }

}  // namespace casbook::gateway
