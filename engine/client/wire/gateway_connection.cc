#include "client/wire/gateway_connection.h"

#include <sys/socket.h>

#include "base/assert.h"
#include "base/clock.h"
#include "base/duration.h"
#include "base/error.h"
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

// A gateway refuses a whole connection as a Redis server does, so the first words are the facts.
Error explain_dismissal(std::string_view line) {
  const auto final_error = [](std::string detail) {
    return Error{
        .code = Code::io_error, .detail = std::move(detail), .reason = base::Reason::retry_useless};
  };
  if (constexpr std::string_view kWord = "NOPROTO "; line.starts_with(kWord))
    return final_error(std::string(line.substr(kWord.size())));
  if (line.starts_with("ERR unknown command"))
    return final_error(
        std::string("the server is not a casbook gateway of this release, or the gateway is older "
                    "than this program. ") +
        service::kProtocolUpgradeStep);
  if (line.starts_with("WRONGPASS "))
    return base::error_of(
        Code::no_permission,
        std::string(line) + " The password is taken from the URL, or else from REDISCLI_AUTH");
  return base::error_of(Code::io_error, std::string(line));
}

}  // namespace

GatewayConnection::GatewayConnection(arena::OsFile socket, GatewayPtr gateway,
                                     const GatewayUrl& url, LoginOptions options)
    : gateway_(std::move(gateway)), url_(url), options_(options), socket_(std::move(socket)) {
  awaits_password_check_ = !url.user.empty() || !url.password.empty();
  if (awaits_password_check_)
    encode_request({{"AUTH", url.user.empty() ? "default" : url.user, url.password}}, output_);
  send_own(service::Identify{options_.pins});
  send_own(service::DescribeBook{});
}

void GatewayConnection::send_own(const service::LinkRequest& request) {
  add({{.bytes = service::encode_link_request(request), .level = service::AskedLevel::memory}});
}

bool GatewayConnection::has_room(const GatewayRequest& request) const {
  if (!request.is_detached) return in_order_count_ < kSentRequestsMax;
  return detached_.size() - waiting_count_ <
         (request.is_search ? kSentSearchesMax : kSentRequestsMax);
}

void GatewayConnection::send(GatewayCall&& call) {
  CASBOOK_ASSERT(login_.facts && call.done && call.request.level);
  add(std::move(call));
}

void GatewayConnection::add(GatewayCall&& call) {
  GatewayRequest& request = call.request;
  const auto* const facts =
      login_.facts ? std::get_if<service::BookFacts>(&*login_.facts) : nullptr;
  const size_t batch_bytes_max = facts ? facts->request_bytes_max : SIZE_MAX;
  const uint64_t first_tag = next_tag_;
  service::RequestHead head{
      .level = *request.level,
      .timeout = request.is_search ? request.search_timeout : options_.timeout,
      .stamp = request.is_stamped ? stamp_ : Position{},
      .unchanged_since = request.unchanged_since,
      .is_detached = request.is_detached};
  const std::string bytes = std::move(request.bytes);
  for (size_t i = 0, start = 0; i < request.count(); ++i) {
    const size_t end = request.ends.empty() ? bytes.size() : request.ends[i];
    if (batch_.size() + end - start + service::kBatchOverheadBytesMax > batch_bytes_max)
      close_batch();
    head.tag = next_tag_++;
    service::append_frame(batch_, head, std::string_view(bytes).substr(start, end - start));
    start = end;
  }
  call.sent_ns = base::boot_clock_ns();
  const bool begins_silence =
      request.is_detached ? !is_busy() && !request.waits : in_order_.empty();
  if (begins_silence) silent_since_ns_ = base::monotonic_ns();
  if (request.is_detached) {
    waiting_count_ += request.waits;
    detached_.emplace_hint(detached_.end(), first_tag, Exchange{std::move(call), first_tag});
  } else {
    in_order_count_ += request.count();
    in_order_.push_back({std::move(call), first_tag});
  }
}

void GatewayConnection::close_batch() {
  if (batch_.empty()) return;
  std::array words{std::string(service::kBatchCommand), std::to_string(service::kProtocolNumber),
                   std::move(batch_)};
  encode_request(words, output_);
  batch_ = std::move(words[2]);  // keeps its memory
  batch_.clear();
}

void GatewayConnection::cancel_abandoned_waits() {
  for (auto& [tag, exchange] : detached_) {
    if (!exchange.request.waits || !exchange.is_abandoned()) continue;
    send_own(service::CancelWait{tag});
    exchange.has_ended = nullptr;
  }
}

GatewayConnection::Replies GatewayConnection::take_unanswered() {
  Replies all;
  for (Exchange& exchange : std::exchange(in_order_, {}))
    if (exchange.done) all.push_back(std::move(exchange));
  for (auto& [tag, exchange] : std::exchange(detached_, {})) all.push_back(std::move(exchange));
  return all;
}

pollfd GatewayConnection::awaited_events() const {
  return {socket_.fd(),
          static_cast<short>(output_.empty() && batch_.empty() ? POLLIN : POLLIN | POLLOUT), 0};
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

// The first two are those of the login.
Result<void> GatewayConnection::take_own_outcome(const Outcome& outcome) {
  if (login_.facts) return {};
  const auto* const failure = std::get_if<service::Failure>(&outcome);
  if (login_.book) {
    if (failure) {
      login_.facts = *failure;
      return {};
    }
    const auto facts = read_answer<service::BookFacts>(std::get<std::string>(outcome));
    if (!facts || facts->request_bytes_max <= service::kBatchOverheadBytesMax)
      return malformed_reply();
    login_.facts = *facts;
    return {};
  }
  // Whatever keeps a gateway from its book, another may do, or this one later.
  if (failure && failure->error.code == Code::no_permission) return failure->error;
  if (failure) return base::error_of(Code::io_error, base::cause_of(failure->error));
  auto identity = read_answer<service::BookIdentification>(std::get<std::string>(outcome));
  if (!identity || identity->log.lineage.empty()) return malformed_reply();
  stamp_ = std::max(identity->log.last, Position{1});
  const int64_t served_ms = std::clamp<int64_t>(identity->served_ms, 0, int64_t{1} << 42);
  login_ = {identity->book, base::boot_clock_ns() - served_ms * base::kNsPerMs,
            std::move(identity->log)};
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

// In a sharded deployment, a token may have the position of another group.
void GatewayConnection::note_position(const GatewayRequest& request, Position position) {
  if (position.term() == 0 || !request.is_change) return;
  if (request.lane == Lane::leases && login_.book != login_.log.lineage.back()) return;
  stamp_ = std::max(stamp_, position);
  const bool is_durable =
      request.level != service::AskedLevel::memory && login_.log.durable.value != 0;
  if (options_.marks && request.is_stamped && is_durable) durable_ = std::max(durable_, position);
}

Result<void> GatewayConnection::take_outcome(uint64_t tag, std::string_view bytes,
                                             Replies& replies) {
  const bool is_next =
      !in_order_.empty() && in_order_.front().first_tag + in_order_.front().outcomes.size() == tag;
  const auto detached = is_next ? detached_.end() : detached_.find(tag);
  if (!is_next && detached == detached_.end())
    return base::error_of(Code::io_error, "a reply is not to an open request");
  Exchange& exchange = is_next ? in_order_.front() : detached->second;
  if (exchange.outcomes.empty()) exchange.outcomes.reserve(exchange.request.count());
  service::flat::Reader reader(bytes);
  bool is_answer = false;
  Position position;
  if (reader.read(is_answer) && is_answer && reader.read(position)) {
    note_position(exchange.request, position);
    exchange.outcomes.emplace_back(std::in_place_type<std::string>, reader.rest());
  } else if (service::Failure failure; !is_answer && reader.read_last(failure)) {
    exchange.outcomes.emplace_back(std::move(failure));
  } else {
    return malformed_reply();
  }
  if (exchange.outcomes.size() < exchange.request.count()) return {};
  Exchange done = std::move(exchange);
  if (is_next) {
    in_order_count_ -= done.request.count();
    in_order_.pop_front();
  } else {
    waiting_count_ -= done.request.waits;
    detached_.erase(detached);
  }
  if (!done.done) return take_own_outcome(done.outcomes[0]);
  replies.push_back(std::move(done));
  return {};
}

// Makes an exchange of its own from those requests of the first run that have their outcomes.
void GatewayConnection::split_answered(Replies& replies) {
  if (in_order_.empty() || in_order_.front().outcomes.empty()) return;
  Exchange& run = in_order_.front();
  const size_t count = run.outcomes.size();
  const GatewayCall& call = run;
  Exchange& part = replies.emplace_back(call, run.first_tag);
  part.outcomes.swap(run.outcomes);
  part.request.ends.resize(count);
  run.request.ends.resize(run.request.count() - count);
  run.first_tag += count;
  in_order_count_ -= count;
}

Result<void> GatewayConnection::take_reply(const RespValue& reply, Replies& replies) {
  has_replied_ = true;
  const bool is_password_check = std::exchange(awaits_password_check_, false);
  if (reply.type == RespValue::Type::error)
    return explain_dismissal(is_password_check ? describe_auth_error(reply.text) : reply.text);
  if (is_password_check) return {};
  if (reply.type != RespValue::Type::text) return malformed_reply();
  Result<void> taken;
  for (service::flat::Reader reader(reply.text); taken && !reader.rest().empty();) {
    uint64_t tag = 0;
    std::string_view outcome;
    taken = reader.read(tag, outcome) ? take_outcome(tag, outcome, replies) : malformed_reply();
  }
  if (durable_ != Position{}) options_.marks->note(login_.log, std::exchange(durable_, {}));
  return taken;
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
  for (const RespValue& value : values)
    if (auto taken = take_reply(value, replies); !taken) return taken;
  split_answered(replies);
  return parsed ? parsed : explain_end(parsed.error());
}

bool GatewayConnection::has_abandoned_backlog() const {
  size_t count = 0;
  for (auto next = in_order_.begin(); next != in_order_.end() && next->is_abandoned(); ++next) {
    count += next->request.count();
    if (count > kAbandonedBacklogMax) return true;
  }
  return false;
}

Result<int64_t> GatewayConnection::flush() {
  const int64_t now_ns = base::monotonic_ns();
  // A waiter would miss its turn, and its first attempt may still be open.
  const bool awaits_lease =
      !detached_.empty() && detached_.begin()->second.request.lane == Lane::leases;
  const int64_t ping_ns =
      silent_since_ns_ + (is_busy() || awaits_lease ? kBusyKeepAliveNs : kIdleKeepAliveNs);
  if (in_order_.empty() && now_ns >= ping_ns) send_own(service::CancelWait{});
  close_batch();
  if (is_connected_ && !output_.empty()) {
    const ssize_t sent = ::send(socket_.fd(), output_.data(), output_.size(), MSG_NOSIGNAL);
    // After a failure, the replies that have arrived are still read, and then the end.
    if (sent >= 0 || (errno != EAGAIN && errno != EINTR))
      output_.erase(0, sent >= 0 ? static_cast<size_t>(sent) : output_.size());
  }
  if (in_order_.empty()) return ping_ns;
  // Under a low rate, the requests that are sent again would time out behind those of before.
  const GatewayCall& first = in_order_.front();
  if (base::boot_clock_ns() > first.sent_ns + kBusyKeepAliveNs && has_abandoned_backlog())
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
