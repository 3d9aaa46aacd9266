#include "daemon/serving/resize_mailbox.h"

#include "base/assert.h"
#include "base/error.h"

namespace casbook::daemon {

Result<Json> ResizeMailbox::handle_request(const Json& request,
                                           const ControlCommands::MustStop& must_stop) {
  constexpr std::chrono::milliseconds kStopLook{20};
  const auto wanted = read_host_resize(request);
  if (!wanted) return wanted.error();
  std::unique_lock lock(mutex_);
  if (state_ != State::empty)
    return base::error_of(Code::backpressure, "another resize is in progress");
  request_ = *wanted;
  state_ = State::waiting;
  // Progress: the main thread answers what it has taken before it ends.
  while (state_ == State::taken || (state_ == State::waiting && !must_stop()))
    answered_.wait_for(lock, kStopLook);
  if (std::exchange(state_, State::empty) == State::waiting)
    return base::error_of(Code::book_closed,
                          "the daemon is stopping, or has just resized the book by itself. This "
                          "request has changed nothing");
  return outcome_ ? Result<Json>(Json::object()) : outcome_.error();
}

std::optional<HostResize> ResizeMailbox::take() {
  const std::lock_guard lock(mutex_);
  if (state_ != State::waiting) return std::nullopt;
  state_ = State::taken;
  return request_;
}

void ResizeMailbox::answer(Result<void> outcome) {
  const std::lock_guard lock(mutex_);
  CASBOOK_ASSERT(state_ == State::taken);
  outcome_ = std::move(outcome);
  state_ = State::answered;
  answered_.notify_all();
}

}  // namespace casbook::daemon
