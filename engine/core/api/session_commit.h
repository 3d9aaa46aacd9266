// Runs a session's call on the book's current file, and waits for the requested level.
#pragma once

#include "api/refusal.h"
#include "api/session_impl.h"

namespace casbook {

template <class Work>
auto Session::Impl::commit(Work work) -> decltype(work(std::declval<Place&>())) {
  if (is_forked()) return Code::forked;
  if (auto arrived = arrive(); !arrived) return arrived.error();
  if (auto leading = api::check_leading(*place->core); !leading)
    return api::count_refusal(*place->core, leading.error());
  if (holder) place->leases.act_as(*holder);
  auto answer = work(*place);
  int64_t growth_until_ns = 0;
  uint32_t resizes = 0;
  while (!answer) {
    // A table that cannot grow in place grows by a resize, which moves the book.
    if (await_growth(answer.error(), growth_until_ns)) {
      if (auto arrived = arrive(); !arrived) return arrived.error();
      if (auto leading = api::check_leading(*place->core); !leading) return leading.error();
    } else if (resizes++ == kResizesOutlastedMax || !outlast_resize(answer.error().code)) {
      break;
    }
    if (holder) place->leases.act_as(*holder);
    answer = work(*place);
  }
  if (!answer && api::is_shut(answer.error())) answer = api::why_shut(*place->core, answer.error());
  if (!answer) api::count_refusal(*place->core, answer.error());
  return api::judged(*place->core, std::move(answer));
}

// Refuses a level that the book cannot reach, before anything is committed.
inline Result<void> Session::Impl::expect_level(Level level) {
  if (is_forked()) return Code::forked;
  if (auto arrived = arrive(); !arrived) return arrived;
  auto given = api::check_level(*place->core, level);
  if (!given && outlast_resize(Code::book_closed)) given = api::check_level(*place->core, level);
  if (given) return given;
  if (place->core->has_moved_by_now())
    if (auto arrived = arrive(); !arrived) return arrived;
  return api::count_refusal(*place->core, given.error());
}

template <class Answer, class Work>
Result<Answer> Session::Impl::at_level(Until until, Position Answer::* shown, Work work) {
  const Level level = level_of(until);
  const std::chrono::milliseconds timeout = until.timeout;
  const ResizeWait patience(*this, timeout);
  if (auto given = expect_level(level); !given) return given.error();
  Result<Answer> answer = work();
  const uint64_t position = answer ? ((*answer).*shown).value : answer.error().position;
  if (position == 0) return answer;
  const int64_t began = base::monotonic_ns();
  auto reached = api::wait_held(*place->core, {position}, level, timeout);
  const bool has_moved = !reached && reached.error().code == Code::book_moved;
  // The daemon may have journaled the commit before it died, so check the next file.
  if (has_moved && place->core->is_lost())
    return Error{
        .code = Code::outcome_unknown,
        .position = position,
        .detail = "the book's file was removed or replaced, so attach the book again first"};
  if (has_moved) {
    const auto passed = std::chrono::nanoseconds(base::monotonic_ns() - began);
    reached = book->wait({position}, level,
                         timeout - std::chrono::duration_cast<std::chrono::milliseconds>(passed));
  }
  if (!reached)
    return Error{
        .code = reached.error().code, .position = position, .detail = reached.error().detail};
  return answer;
}

}  // namespace casbook
