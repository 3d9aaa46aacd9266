#include "client/direct/gateway_client.h"

#include <numeric>

#include "base/clock.h"
#include "base/duration.h"
#include "client/calls/request.h"
#include "service/requests/refusal_codes.h"

namespace casbook::client {

GatewayClient::GatewayClient(GatewayUrl url, std::chrono::milliseconds timeout, bool is_paying,
                             std::optional<uint64_t> book, std::optional<Level> read_level)
    : timeout_(std::min<std::chrono::milliseconds>(timeout, std::chrono::days(365))),
      is_paying_(is_paying),
      router_(std::move(url), {.timeout = timeout_, .level = read_level, .book = book}) {}

Result<void> GatewayClient::open() {
  auto opened = router_.open();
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
    while (base::monotonic_ns() < now_ns + pause_ns) router_.advance(now_ns + pause_ns);
    pause_ns = std::min(2 * pause_ns + base::kNsPerMs, kPauseNsMax);
  }
  return open;
}

std::vector<Result<std::string>> GatewayClient::send_all(std::span<const GatewayRequest> requests,
                                                         const RepeatRule& may_send) {
  std::vector<Result<std::string>> replies(requests.size(), Code::outcome_unknown);
  std::vector<Verdict> verdicts(requests.size());
  std::vector<bool> doubts(requests.size());
  const auto round = [&](std::vector<size_t>& open) {
    size_t left = open.size();
    for (const size_t i : open) {
      const auto take = [&, i](GatewayReply& reply) {
        if (reply.is_in_doubt) doubts[i] = true;
        const bool is_down =
            requests[i].is_optional && reply.sent_ns == 0 && reply.verdict == Verdict::repeat;
        replies[i] = is_down ? base::error_of(Code::group_unavailable, reply.value.error().detail)
                             : std::move(reply.value);
        verdicts[i] = is_down ? Verdict::answered : reply.verdict;
        --left;
      };
      if (const auto safe = may_send ? may_send(doubts[i]) : Result<void>(); !safe) {
        GatewayReply withheld{safe.error(), Verdict::failed};
        take(withheld);
      } else {
        router_.send({requests[i], take});
      }
    }
    while (left != 0) router_.advance(kNever);
    bool follows_repeat = false;
    std::erase_if(open, [&](size_t i) {
      follows_repeat |= verdicts[i] == Verdict::repeat && requests[i].is_change;
      if (replies[i]) return true;
      const Error& error = replies[i].error();
      if (verdicts[i] == Verdict::repeat ||
          (verdicts[i] == Verdict::answered && follows_repeat && !error.recorded))
        return false;
      // The sender of a stamped request ends the earlier attempts before it reports a refusal.
      const bool is_judged = base::proof_of(error.code) != base::Proof::nothing ||
                             (requests[i].is_stamped && service::is_refusal_code(error.code) &&
                              error.code != Code::bad_argument);
      if (verdicts[i] == Verdict::failed || (doubts[i] && !is_judged))
        replies[i] = fail(error, doubts[i]);
      return true;
    });
  };
  for (const size_t i : repeat(requests.size(), round))
    replies[i] = requests[i].is_optional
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
  const bool is_unconfirmed = is_change_of_leader(problem.code) ||
                              problem.code == Code::level_unavailable ||
                              problem.code == Code::wait_timeout;
  const bool is_unknown =
      is_in_doubt || is_unconfirmed || (is_paying_ && router_.has_reached_gateway());
  const GatewayPtr& gateway = router_.last_refusing();
  const std::string cause = problem.code == Code::io_error || !gateway
                                ? base::cause_of(problem)
                                : gateway->name.text() + ": " + problem.message();
  return fail(base::error_of(is_unknown ? Code::outcome_unknown : Code::io_error,
                             "no gateway gave a definite reply within " +
                                 base::format_duration(timeout_) + ". " + cause),
              false);
}

}  // namespace casbook::client
