#include "cli/apply/remote_turn.h"

#include <condition_variable>
#include <csignal>

#include "base/random_word.h"
#include "client/wire/reply_reader.h"
#include "service/message_lock.h"
#include "shared/output.h"

namespace casbook::cli {

namespace {

// After a run is killed, the next one waits this long.
constexpr const char* kTurnTtlMs = "15000";
constexpr std::chrono::seconds kTurnRenewalInterval{2};
constexpr std::chrono::milliseconds kTurnPause{100};

}  // namespace

RemoteTurn::RemoteTurn(client::GatewayUrl url, std::chrono::milliseconds timeout)
    : client_(std::move(url), timeout, true),
      owner_("casbook apply " + std::to_string(base::random_word())) {}

Result<std::unique_ptr<RemoteTurn>> RemoteTurn::take(const std::string& url,
                                                     std::chrono::milliseconds timeout) {
  auto parsed = client::parse_gateway_url(url);
  if (!parsed) return parsed.error();
  std::unique_ptr<RemoteTurn> turn(new RemoteTurn(std::move(*parsed), timeout));
  // Ends when the other runs have.
  for (bool has_told = false;; std::this_thread::sleep_for(kTurnPause)) {
    const auto taken = turn->try_take();
    if (!taken) return taken.error();
    if (*taken) break;
    if (!std::exchange(has_told, true)) print_error(service::kWaitingForMessage);
  }
  // The thread must not take the signals that the run waits for.
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  pthread_sigmask(SIG_BLOCK, &all, &before);
  turn->renewer_ =
      std::jthread([own = turn.get()](const std::stop_token& stop) { own->renew(stop); });
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
  return turn;
}

// NOLINTNEXTLINE(bugprone-exception-escape): as a kill, after which the lease expires
RemoteTurn::~RemoteTurn() {
  renewer_ = {};
  // The lease counts each time that this owner has asked for it.
  for (int64_t left = INT64_MAX; token_ != Position{} && left > 0;) {
    const auto reply = send("CASBOOK.UNLOCK", {});
    left = reply && reply->integer < left ? reply->integer : 0;
  }
}

Result<client::RespValue> RemoteTurn::send(const char* command, std::vector<std::string> options) {
  options.insert(options.begin(), {command, std::string(service::kMessageLease), owner_});
  return client_.call({std::move(options)});
}

Result<bool> RemoteTurn::try_take() {
  if (token_ != Position{}) {
    const auto renewed = send("CASBOOK.RENEW", {"TTL", kTurnTtlMs});
    if (!renewed) return renewed.error();
    if (renewed->integer != 1) token_ = {};
  }
  if (token_ == Position{}) {
    const auto token = client::read_reply(
        send("CASBOOK.LOCK", {"TTL", kTurnTtlMs}),
        [](client::ReplyPart reply) { return reply.is_nil() ? Position{} : reply.position(); });
    if (!token) return token.error();
    token_ = *token;
  }
  if (token_ == Position{}) return false;
  // This also waits until no failover can undo the grant, and give its token to another run.
  return client::read_reply(client_.call({{"CASBOOK.APPLYING", "LEVEL", "best"}}),
                            [](client::ReplyPart reply) { return !reply.flag(); });
}

void RemoteTurn::renew(const std::stop_token& stop) {
  std::mutex mutex;
  std::condition_variable_any never_notified;
  std::unique_lock lock(mutex);
  const auto is_stopped = [&] { return stop.stop_requested(); };
  while (!never_notified.wait_for(lock, stop, kTurnRenewalInterval, is_stopped))
    (void)!send("CASBOOK.RENEW", {"TTL", kTurnTtlMs});
}

}  // namespace casbook::cli
