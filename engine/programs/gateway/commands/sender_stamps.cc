#include "gateway/commands/sender_stamps.h"

#include <algorithm>

#include <poll.h>

#include "book/pay/attempt_traces.h"

namespace casbook::gateway {

namespace {

// So few commits hardly ever raise the floor of another ID.
constexpr uint64_t kStampAgeCommitsMax = 256;
constexpr Position kOldestStamp{1};  // 0 would mean that there is none.

}  // namespace

SenderStamps::SenderStamps(int socket, Position before_connect)
    : socket_(socket),
      seen_open_(std::max(before_connect, kOldestStamp)),
      replied_(before_connect),
      sent_after_{before_connect} {}

Position SenderStamps::round_down(Position latest) const {
  return latest.value - seen_open_.value <= kStampAgeCommitsMax ? seen_open_ : latest;
}

// The caller has read `latest` before these checks, so a decline that they miss is above it.
Position SenderStamps::choose(const api::Core& core, std::span<const PaymentId> ids,
                              SentAfter sent_after, Position latest) {
  if (socket_ >= 0 && latest != seen_open_) {
    pollfd source{.fd = socket_, .events = POLLRDHUP, .revents = 0};
    const int ready = poll(&source, 1, 0);
    if (ready == 0) seen_open_ = std::max(latest, kOldestStamp);
    if (ready > 0) note_close();
  }
  const Position after = sent_after.position;
  const auto has_ended =
      sent_after.is_pipelined ? book::shows_ended_attempts : book::may_have_ended_attempts;
  const auto was_declined = [&](const PaymentId& id) {
    return has_ended(core.store, core.tables, id, after);
  };
  if (seen_open_ <= after || std::ranges::none_of(ids, was_declined)) return seen_open_;
  return std::max(after, kOldestStamp);
}

}  // namespace casbook::gateway
