#include "client/service/gateway_client.h"

#include <numeric>

#include "base/clock.h"
#include "base/duration.h"
#include "client/calls/resolution.h"
#include "service/ledger_service.h"
#include "service/requests/command_requests.h"

namespace casbook::client {

namespace {

Result<RespValue> parse_text_reply(const Result<std::string>& reply) {
  if (!reply) return reply.error();
  std::vector<RespValue> values;
  if (reply->empty()) return RespValue{};
  if (!RespParser().feed(*reply, values) || values.size() != 1) return malformed_reply();
  return std::move(values[0]);
}

}  // namespace

std::vector<Result<RespValue>> GatewayClient::call_all(std::span<const TextRequest> commands) {
  std::vector<GatewayRequest> requests;
  for (const TextRequest& one : commands)
    requests.push_back(
        {.bytes = service::flat::encode(service::Family::command,
                                        service::CommandRequest(service::TextCommand{one.words})),
         .slot = one.slot,
         .group = one.group,
         .is_change = one.is_change,
         .is_search = one.is_search,
         .is_optional = one.is_optional,
         .search_timeout = one.search_timeout});
  std::vector<Result<RespValue>> replies;
  for (const auto& reply : send_all(requests)) replies.push_back(parse_text_reply(reply));
  return replies;
}

GatewayClient::GatewayClient(GatewayUrl url, std::chrono::milliseconds timeout, bool is_paying,
                             std::optional<uint64_t> book, std::optional<Level> read_level)
    : timeout_(std::min<std::chrono::milliseconds>(timeout, std::chrono::days(365))),
      is_paying_(is_paying),
      attempts_(std::move(url), {.timeout = timeout_, .level = read_level, .book = book}) {}

Result<void> GatewayClient::open() {
  auto opened = router().open();
  const bool has_timed_out = !opened && opened.error().code == Code::io_error &&
                             opened.error().reason != base::Reason::retry_useless;
  return has_timed_out ? give_up(opened.error(), false) : opened;
}

// Progress: each round ends a request or uses up time. The first repeat is always made, because it
// usually follows a redirect or a refusal.
std::vector<size_t> GatewayClient::repeat(size_t count,
                                          const std::function<void(std::vector<size_t>&)>& round) {
  constexpr int64_t kPauseNsMax = 200 * base::kNsPerMs;
  std::vector<size_t> open(count);
  std::iota(open.begin(), open.end(), 0);
  int64_t deadline_ns = base::monotonic_ns() + bounded_ns(timeout_);
  for (int64_t pause_ns = 0; !open.empty();) {
    round(open);
    const int64_t now_ns = base::monotonic_ns();
    if (std::exchange(count, open.size()) > open.size()) {
      deadline_ns = now_ns + bounded_ns(timeout_);
      pause_ns = 0;
      continue;
    }
    if (pause_ns != 0 && now_ns >= deadline_ns) break;
    while (base::monotonic_ns() < now_ns + pause_ns) router().advance(now_ns + pause_ns);
    pause_ns = std::min(2 * pause_ns + base::kNsPerMs, kPauseNsMax);
  }
  return open;
}

std::vector<Result<RespValue>> GatewayClient::run(Requests requests) {
  std::vector<Result<RespValue>> replies(requests.size(), Code::outcome_unknown);
  const auto try_end = [&](size_t i) {
    Request& request = *requests[i];
    if (!request.last.result) replies[i] = request.last.result.error();
    const Ended ended = resolve(request);
    if (!ended) return false;
    const bool is_in_doubt = request.is_in_doubt;
    if (*ended) {
      replies[i] = parse_text_reply(request.command->reply);
      if (!replies[i]) replies[i] = fail(replies[i].error(), true);
    } else if (ended->resolution == Resolution::declined ||
               (request.last.verdict == Verdict::answered &&
                (!is_in_doubt || base::proof_of(ended->error().code) != base::Proof::nothing)))
      replies[i] = ended->error();
    else
      replies[i] = fail(ended->error(), is_in_doubt);
    return true;
  };
  for (const size_t i : repeat(requests.size(), [&](std::vector<size_t>& open) {
         for (const size_t next : open) attempts_.start(requests[next]);
         for (size_t left = open.size(); left != 0;) left -= attempts_.advance(kNever).size();
         std::erase_if(open, try_end);
       }))
    replies[i] = give_up(replies[i].error(), requests[i]->is_in_doubt);
  return replies;
}

std::vector<Result<std::string>> GatewayClient::send_all(std::span<const GatewayRequest> commands) {
  std::vector<Result<std::string>> replies(commands.size(), Code::outcome_unknown);
  std::vector<Verdict> verdicts(commands.size());
  std::vector<bool> doubts(commands.size());
  const auto round = [&](std::vector<size_t>& open) {
    size_t left = open.size();
    for (const size_t i : open) {
      const auto take = [&, i](GatewayReply& reply) {
        if (reply.is_in_doubt) doubts[i] = true;
        const bool is_down =
            commands[i].is_optional && reply.sent_ns == 0 && reply.verdict == Verdict::repeat;
        replies[i] = is_down ? base::error_of(Code::group_unavailable, reply.value.error().detail)
                             : std::move(reply.value);
        verdicts[i] = is_down ? Verdict::answered : reply.verdict;
        --left;
      };
      router().send({commands[i], take});
    }
    while (left != 0) router().advance(kNever);
    bool follows_repeat = false;
    std::erase_if(open, [&](size_t i) {
      follows_repeat |= verdicts[i] == Verdict::repeat && commands[i].is_change;
      if (replies[i]) return true;
      const Error& error = replies[i].error();
      if (verdicts[i] == Verdict::repeat ||
          (verdicts[i] == Verdict::answered && follows_repeat && !error.recorded))
        return false;
      if (verdicts[i] == Verdict::failed ||
          (doubts[i] && base::proof_of(error.code) == base::Proof::nothing))
        replies[i] = fail(error, doubts[i]);
      return true;
    });
  };
  for (const size_t i : repeat(commands.size(), round))
    replies[i] = commands[i].is_optional
                     ? base::error_of(Code::group_unavailable, replies[i].error().detail)
                     : give_up(replies[i].error(), doubts[i]);
  return replies;
}

Error GatewayClient::fail(Error error, bool is_in_doubt) {
  if (is_in_doubt && error.code != Code::outcome_unknown)
    error = base::error_of(
        Code::outcome_unknown,
        "an attempt had no definite reply, and the last one failed with " + error.message());
  if (failure_) failure_ = error;
  return error;
}

Error GatewayClient::give_up(const Error& problem, bool is_in_doubt) {
  const bool is_unconfirmed = service::is_change_of_leader(problem.code) ||
                              problem.code == Code::level_unavailable ||
                              problem.code == Code::wait_timeout;
  const bool is_unknown =
      is_in_doubt || is_unconfirmed || (is_paying_ && router().has_reached_gateway());
  const GatewayPtr& gateway = router().last_refusing();
  const std::string cause = problem.code == Code::io_error || !gateway
                                ? base::cause_of(problem)
                                : gateway->name.text() + ": " + problem.message();
  return fail(base::error_of(is_unknown ? Code::outcome_unknown : Code::io_error,
                             "no gateway gave a definite reply within " +
                                 base::format_duration(timeout_) + ". " + cause),
              false);
}

}  // namespace casbook::client
