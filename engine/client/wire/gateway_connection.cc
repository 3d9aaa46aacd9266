#include "client/wire/gateway_connection.h"

#include <sys/socket.h>

#include "base/assert.h"
#include "base/clock.h"
#include "base/duration.h"
#include "base/error.h"
#include "client/wire/protocol_number.h"
#include "client/wire/reply_reader.h"
#include "support/redis_url.h"
#include "support/words.h"

namespace casbook::client {

namespace {

// The gateway's own timeout should end first, because its reply names the cause.
constexpr std::chrono::milliseconds kReplyGrace{500};
constexpr std::chrono::milliseconds kLoginTimeoutMin{2000};  // A password takes long to verify.
constexpr int64_t kBusyKeepAliveNs = 1000 * base::kNsPerMs;
constexpr int64_t kIdleKeepAliveNs = 5000 * base::kNsPerMs;
constexpr size_t kSentRequestsMax = 4096;
constexpr size_t kSentSearchesMax = 256;
constexpr size_t kAbandonedBacklogMax = 16;

LogOutline read_outline(const ReplyPart& identity) {
  LogOutline file{.last = identity["position"].position(),
                  .durable = identity["durable"].position(),
                  .opener = identity["opener"].number(),
                  .is_replicated = identity["cluster"].flag(),
                  .leads = identity["leads"].flag()};
  for (const ReplyPart& start : identity["terms"].items())
    file.term_starts.push_back(start.position());
  for (const ReplyPart& one : identity["lineage"].items()) file.lineage.push_back(one.number());
  identity.expect(!file.lineage.empty());
  return file;
}

// Whatever keeps a gateway from its book, another may do, or this one later. Only a refusal of the
// protocol number is final. A gateway without a number takes it for an unknown option.
Error explain_refused_identity(const Error& refusal) {
  if (refusal.code != Code::bad_argument)
    return base::error_of(Code::io_error, base::cause_of(refusal));
  return {.code = Code::io_error,
          .detail =
              refusal.reason == base::Reason::other_protocol
                  ? refusal.detail
                  : std::string("the gateway is older than this program. ") + kProtocolUpgradeStep,
          .reason = base::Reason::retry_useless};
}

}  // namespace

GatewayConnection::GatewayConnection(arena::OsFile socket, GatewayPtr gateway,
                                     const GatewayUrl& url, LoginOptions options)
    : gateway_(std::move(gateway)),
      url_(url),
      options_(std::move(options)),
      socket_(std::move(socket)) {
  if (!url.user.empty() || !url.password.empty())
    send_own({"AUTH", url.user.empty() ? "default" : url.user, url.password});
  send_own({"CASBOOK.LEVEL", options_.level, "TIMEOUT", std::to_string(options_.timeout.count())});
  std::vector<std::string> identity{"CASBOOK.IDENTITY", std::to_string(kProtocolNumber)};
  if (options_.pins) identity.emplace_back("PIN");
  send_own(std::move(identity));
  send_own({"CASBOOK.BOOK", "LEVEL", options_.reads_ledgers ? "best" : "memory"});
}

void GatewayConnection::send_own(std::vector<std::string> words) {
  if (in_order_.empty()) silent_since_ns_ = base::monotonic_ns();
  encode_request(words, output_);
  in_order_.push_back({{std::move(words)}});
}

bool GatewayConnection::has_room(const GatewayRequest& request) const {
  if (!request.is_tagged) return in_order_.size() < kSentRequestsMax;
  return tagged_.size() - waiting_count_ <
         (request.is_search ? kSentSearchesMax : kSentRequestsMax);
}

void GatewayConnection::send(GatewayCall&& exchange, const std::string& level) {
  CASBOOK_ASSERT(login_.facts && exchange.done);
  if (options_.level != level) send_own({"CASBOOK.LEVEL", options_.level = level});
  const GatewayRequest& request = exchange.request;
  std::vector<std::string> words = std::move(exchange.request.words);
  const auto add = [&](const char* option, auto number) {
    words.emplace_back(option);
    words.push_back(std::to_string(number));
  };
  if (request.is_search) add("TIMEOUT", request.search_timeout.count());
  if (request.is_stamped) add("STAMP", stamp_.value);
  exchange.sent_ns = base::boot_clock_ns();
  if (request.is_tagged) {
    if (!is_busy() && request.wait.count() == 0) silent_since_ns_ = base::monotonic_ns();
    if (request.wait.count() != 0) add("WAIT", request.wait.count());
    waiting_count_ += request.wait.count() != 0;
    words.insert(words.begin(), {"CASBOOK.ASYNC", std::to_string(++last_tag_)});
    tagged_.emplace_hint(tagged_.end(), last_tag_, std::move(exchange));
  } else {
    if (in_order_.empty()) silent_since_ns_ = base::monotonic_ns();
    in_order_.push_back(std::move(exchange));
  }
  encode_request(words, output_);
}

void GatewayConnection::cancel_abandoned_waits() {
  for (auto& [tag, exchange] : tagged_) {
    if (exchange.request.wait.count() == 0 || !exchange.is_abandoned()) continue;
    send_own({"CASBOOK.ASYNC", std::to_string(tag), "CANCEL"});
    exchange.has_ended = nullptr;
  }
}

std::vector<GatewayCall> GatewayConnection::take_unanswered() {
  std::vector<GatewayCall> all;
  for (GatewayCall& exchange : std::exchange(in_order_, {}))
    if (exchange.done) all.push_back(std::move(exchange));
  for (auto& [tag, exchange] : std::exchange(tagged_, {})) all.push_back(std::move(exchange));
  return all;
}

pollfd GatewayConnection::awaited_events() const {
  return {socket_.fd(), static_cast<short>(output_.empty() ? POLLIN : POLLIN | POLLOUT), 0};
}

Error GatewayConnection::explain_end(Error cause) const {
  if (is_connected_ && !has_replied_ && !url_.has_tls && !gateway_->name.is_socket())
    cause.detail += ". If the gateway uses TLS, write rediss://";
  const auto tls_failure = tunnel_.read_failure();
  return tls_failure ? judge_tls_failure(*tls_failure) : cause;
}

// A certificate is renewed one file at a time, and a proxy can answer with an alert for a moment.
Error GatewayConnection::judge_tls_failure(const Error& failure) const {
  return options_.has_reached_book ? base::error_of(Code::io_error, failure.detail) : failure;
}

Result<void> GatewayConnection::take_own_reply(const std::string& command, RespValue& reply) {
  if (command == "CASBOOK.BOOK") {
    login_.facts = std::move(reply);
    return {};
  }
  if (reply.type == RespValue::Type::error) {
    const Error error =
        parse_gateway_error(command == "AUTH" ? describe_auth_error(reply.text) : reply.text).error;
    return command == "CASBOOK.IDENTITY" ? explain_refused_identity(error) : error;
  }
  if (command != "CASBOOK.IDENTITY") return {};
  const auto book = read_reply(reply, [this](ReplyPart identity) {
    stamp_ = std::max(identity["position"].position(), Position{1});
    login_.served_since_ns =
        base::boot_clock_ns() - identity["served_ms"].integer(0, int64_t{1} << 42) * base::kNsPerMs;
    login_.log = read_outline(identity);
    return identity["book"].number();
  });
  if (!book) return book.error();
  login_.book = *book;
  return {};
}

Result<void> GatewayConnection::check_marks() {
  if (!options_.marks) return {};
  const DurableMarks::Finding finding = earlier_marks_.judge(login_.log);
  if (finding == DurableMarks::Finding::lost) options_.marks->condemn(login_.log);
  if (finding != DurableMarks::Finding::kept) return describe_finding(finding, Code::io_error);
  options_.marks->note(login_.log);
  return {};
}

// In a sharded deployment, a replayed receipt or a token may have the position of another group.
void GatewayConnection::note_durable(const GatewayRequest& request, const RespValue& reply) const {
  if (!options_.marks || login_.log.durable.value == 0 || !request.is_stamped) return;
  const bool is_sharded = login_.book != login_.log.lineage.back();
  bool is_sound = true;
  const ReplyPart whole(reply, is_sound);
  Position position;
  if (request.lane == Lane::leases) {
    if (!is_sharded) position = {parse_integer<uint64_t>(reply.text).value_or(0)};
  } else if (options_.are_payments_durable) {
    const ReplyPart receipt = whole.at(0).is_list() ? whole.at(0) : whole;
    if (!is_sharded || !receipt["replayed"].flag()) position = receipt["position"].position();
  }
  if (position.term() != 0) options_.marks->note(login_.log, position);
}

Result<void> GatewayConnection::take_reply(RespValue& reply, Replies& replies) {
  has_replied_ = true;
  const bool is_tagged = reply.items.size() == 3 && reply.items[0].text == "async";
  if (is_tagged ? !tagged_.contains(reply.items[1].integer) : in_order_.empty())
    return base::error_of(Code::io_error, "there are more replies than requests");
  if (is_tagged) {
    const auto open = tagged_.extract(reply.items[1].integer);
    waiting_count_ -= open.mapped().request.wait.count() != 0;
    replies.emplace_back(std::move(open.mapped()), std::move(reply.items[2]));
  } else {
    GatewayCall exchange = std::move(in_order_.front());
    in_order_.pop_front();
    if (!exchange.done) return take_own_reply(exchange.request.words[0], reply);
    replies.emplace_back(std::move(exchange), std::move(reply));
  }
  if (!replies.back().first.request.is_change) return {};
  note_durable(replies.back().first.request, replies.back().second);
  // A replayed receipt may have the position of another group.
  bool is_sound = true;
  const ReplyPart receipt(replies.back().second, is_sound);
  if (!receipt["replayed"].flag()) stamp_ = std::max(stamp_, receipt["position"].position());
  return {};
}

Result<void> GatewayConnection::receive(Replies& replies) {
  if (!is_connected_) {
    if (auto connected = check_connected(socket_); !connected) return connected;
    is_connected_ = true;
    if (!url_.has_tls) return {};
    const auto started = tunnel_.start(socket_, gateway_->name.host, url_.tls_environment);
    return started ? started : judge_tls_failure(started.error());
  }
  char bytes[32 << 10];
  const ssize_t count = recv(socket_.fd(), bytes, sizeof bytes, 0);
  if (count < 0 && (errno == EAGAIN || errno == EINTR)) return {};
  if (count < 0) return explain_end(socket_failure(errno));
  if (count == 0)
    return explain_end(base::error_of(Code::io_error, "the gateway closed the connection"));
  silent_since_ns_ = base::monotonic_ns();
  std::vector<RespValue> values;
  const auto parsed = parser_.feed({bytes, static_cast<size_t>(count)}, values);
  for (RespValue& value : values)
    if (auto taken = take_reply(value, replies); !taken) return taken;
  return parsed ? parsed : explain_end(parsed.error());
}

Result<int64_t> GatewayConnection::flush() {
  const int64_t now_ns = base::monotonic_ns();
  // A waiter would miss its turn, and its first attempt may still be open.
  const bool awaits_lease =
      !tagged_.empty() && tagged_.begin()->second.request.lane == Lane::leases;
  const int64_t ping_ns =
      silent_since_ns_ + (is_busy() || awaits_lease ? kBusyKeepAliveNs : kIdleKeepAliveNs);
  if (in_order_.empty() && now_ns >= ping_ns) send_own({"PING"});
  if (is_connected_ && !output_.empty()) {
    const ssize_t sent = ::send(socket_.fd(), output_.data(), output_.size(), MSG_NOSIGNAL);
    // After a failure, the replies that have arrived are still read, and then the end.
    if (sent >= 0 || (errno != EAGAIN && errno != EINTR))
      output_.erase(0, sent >= 0 ? static_cast<size_t>(sent) : output_.size());
  }
  if (in_order_.empty()) return ping_ns;
  // Under a low rate, the requests that are sent again would time out behind those of before.
  const GatewayCall& first = in_order_.front();
  if (in_order_.size() > kAbandonedBacklogMax && first.is_abandoned() &&
      in_order_[kAbandonedBacklogMax].is_abandoned() &&
      base::boot_clock_ns() > first.sent_ns + kBusyKeepAliveNs)
    return base::error_of(Code::io_error, "it is still busy with requests that have ended");
  std::chrono::milliseconds limit = options_.timeout;
  if (is_connected_ && !login_.facts) limit = std::max(limit, kLoginTimeoutMin);
  if (first.request.is_search) limit = std::max(limit, first.request.search_timeout);
  limit += kReplyGrace;
  const int64_t due_ns = silent_since_ns_ + limit.count() * base::kNsPerMs;
  pollfd event{socket_.fd(), POLLIN, 0};  // This process may have been paused since it last read.
  if (now_ns < due_ns || poll(&event, 1, 0) > 0) return due_ns;
  return explain_end(
      base::error_of(Code::io_error, "no reply within " + base::format_duration(limit)));
}

}  // namespace casbook::client
