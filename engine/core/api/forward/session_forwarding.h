// How a call of a session gets to the leader, wherever that is.
#pragma once

#include "api/forward/caller.h"
#include "api/forward/settled_handles.h"
#include "api/session_commit.h"

namespace casbook {

namespace api {

// Returns whether a call that failed on this host may succeed on the next leader.
inline bool passes_with_failover(Code code) {
  return code == Code::not_leader || code == Code::undone || code == Code::outcome_unknown ||
         code == Code::level_unavailable;
}

}  // namespace api

template <class Local, class Remote>
auto Session::Impl::anywhere(std::chrono::milliseconds timeout, Local local, Remote remote)
    -> decltype(local()) {
  const api::SessionEntry entry(user);
  if (!entry) return Code::session_busy;
  if (!forwards() || timeout.count() <= 0) [[likely]]
    return local();
  api::CallOptions options{.deadline_ns = api::deadline_after(timeout)};
  const bool is_leader = leads();
  options.begun_after = log::durable_position(place->core->store);
  options.stamp = place->writer.stamp().position;
  if (is_leader) {
    auto answer = local();
    if (answer || !api::passes_with_failover(answer.error().code) ||
        base::monotonic_ns() >= options.deadline_ns)
      return answer;
    options.may_have_run = answer.error().code == Code::outcome_unknown;
  }
  auto answer = remote(options);
  while (!answer && await_growth(answer.error(), options.deadline_ns)) answer = remote(options);
  return answer;
}

template <class Answer>
Result<Answer> Session::Impl::await_answer(api::ForwardedCall& call) {
  await(call);
  auto answer = call.answer<Answer>();
  if constexpr (!std::is_void_v<Answer>)
    if (answer) book->view()->handles.stamp(*answer);
  return answer;
}

template <class Call>
Result<typename Call::Answer> Session::Impl::forward(Call call, const api::CallOptions& options) {
  return await_answer<typename Call::Answer>(*caller().submit(std::move(call), options));
}

template <class Local, class MakeCall>
auto Session::Impl::here_or_forwarded(std::chrono::milliseconds timeout, Local local,
                                      MakeCall make_call) -> decltype(local()) {
  return anywhere(timeout, local,
                  [&](const api::CallOptions& options) { return forward(make_call(), options); });
}

}  // namespace casbook
