#include "gateway/cluster/forwarder.h"

#include <sys/epoll.h>

#include "gateway/peers/blocking_socket.h"

namespace casbook::gateway {

namespace {

bool accepts_connection(const Endpoint& gateway) {
  constexpr std::chrono::milliseconds kConnectTime{200};
  return static_cast<bool>(connect_to_host({gateway.host, gateway.port}, kConnectTime));
}

}  // namespace

Forwarder::Forwarder(Loop& loop)
    : epoll_(epoll_create1(EPOLL_CLOEXEC)), poll_(loop, this, uv_poll_init, epoll_.fd()) {}

api::CallPtr Forwarder::share_read(int64_t deadline_ns) {
  if (!unsent_read_) unsent_read_ = caller_.submit_read(deadline_ns);
  return unsent_read_;
}

void Forwarder::advance(const BookFile* file) {
  if (caller_.is_idle()) return;
  unsent_read_.reset();
  caller_.advance(file ? &file->core() : nullptr);
}

std::optional<uint64_t> Forwarder::arrange_wake(BookFile* file) {
  if (caller_.descriptor() >= 0 && watched_line_ != caller_.lines_opened()) {
    epoll_event readable{.events = EPOLLIN, .data = {}};
    epoll_ctl(epoll_.fd(), EPOLL_CTL_ADD, caller_.descriptor(), &readable);
    watched_line_ = caller_.lines_opened();
  }
  // The end of each turn advances, so the wake-up itself has nothing to do.
  const bool must_poll = caller_.awaits_answers();
  if (must_poll && !is_polling_)
    uv_poll_start(poll_.get(), UV_READABLE, [](uv_poll_t*, int, int) {});
  if (!must_poll && is_polling_) uv_poll_stop(poll_.get());
  is_polling_ = must_poll;
  if (caller_.is_idle()) return std::nullopt;
  const auto position = caller_.awaited_position();
  if (position && file && !file->core().has_moved()) file->await_durable(position->lsn());
  return caller_.pause_ns() / base::kNsPerMs;
}

std::optional<bool> LeaderProbe::is_reachable(const Endpoint& gateway, uint64_t since_ms) {
  if (probe_ && !probe_->is_done) return std::nullopt;
  if (probe_ && probe_->key == gateway.text() && begun_ms_ >= since_ms)
    return std::any_cast<bool>(probe_->result);
  begun_ms_ = loop_.now_ms();
  probe_ =
      std::make_shared<Job>(Job{gateway.text(), [gateway] { return accepts_connection(gateway); }});
  jobs_.add(probe_);
  return std::nullopt;
}

}  // namespace casbook::gateway
