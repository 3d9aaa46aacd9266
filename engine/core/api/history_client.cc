#include "api/history_client.h"

#include <algorithm>
#include <cstring>
#include <optional>
#include <thread>

#include <poll.h>

#include "arena/local_socket.h"
#include "base/error.h"

namespace casbook::api {

namespace {

constexpr std::chrono::milliseconds kHistoryRetryPause{10};

thread_local std::stop_token search_stop;

// Returns false if a stop comes before the reply and the deadline.
bool await_reply(const arena::OsFile& socket, int64_t until_ns) {
  pollfd reply{socket.fd(), POLLIN, 0};
  while (search_stop.stop_possible() && base::monotonic_ns() < until_ns && poll(&reply, 1, 50) == 0)
    if (search_stop.stop_requested()) return false;
  return true;
}

// Returns nothing if the daemon did not reply. The socket is kept only after a whole reply.
std::optional<Result<HistoryReply>> exchange_on(const Core& core, KeptSockets::Socket socket,
                                                std::span<const std::byte> message,
                                                int64_t until_ns) {
  const arena::OsFile& file = socket.file;
  HistoryReplyHead head;
  if (!arena::send_all(file, message, until_ns) || !await_reply(file, until_ns) ||
      !arena::receive_all(file, std::as_writable_bytes(std::span(&head, 1)), until_ns))
    return std::nullopt;
  if (head.body_bytes > kHistoryReplyBytesMax || head.code > UINT8_MAX || head.reason > UINT8_MAX)
    return base::error_of(Code::damaged, "the daemon's reply about the history is malformed");
  HistoryReply reply{std::vector<uint64_t>((head.body_bytes + 7) / 8), head.next, head.end};
  const auto body = std::as_writable_bytes(std::span(reply.records)).first(head.body_bytes);
  if (!arena::receive_all(file, body, until_ns)) return std::nullopt;
  core.history_sockets.keep(std::move(socket));
  if (head.code == 0) return reply;
  return Error{.code = static_cast<Code>(head.code),
               .detail = {reinterpret_cast<const char*>(body.data()), body.size()},
               .reason = static_cast<base::Reason>(head.reason)};
}

// Errors: backpressure if the daemon is busy or did not reply.
Result<HistoryReply> exchange(const Core& core, std::span<const std::byte> message,
                              int64_t until_ns) {
  if (auto kept = core.history_sockets.take()) {
    if (auto reply = exchange_on(core, std::move(*kept), message, until_ns))
      return std::move(*reply);
    if (search_stop.stop_requested() || base::monotonic_ns() >= until_ns) return Code::backpressure;
  }
  const std::string& book_path = core.mapping->path();
  auto socket = arena::connect_to_daemon(arena::history_socket_path(book_path), book_path);
  if (!socket) return socket.error();
  auto reply = exchange_on(core, KeptSockets::identify(std::move(*socket)), message, until_ns);
  if (!reply) return Code::backpressure;
  return std::move(*reply);
}

}  // namespace

void stop_searches_with(std::stop_token stop) { search_stop = std::move(stop); }

Result<HistoryReply> ask_history(const Core& core, HistoryRequest request,
                                 std::chrono::milliseconds timeout,
                                 std::span<const uint64_t> call) {
  if (!log::is_journaled(core.store))
    return base::error_of(Code::not_served, "a book without a daemon has only its record ring");
  timeout = std::clamp(timeout, {}, kHistoryTimeoutMax);
  request.book = BookFingerprint::of(core);
  request.timeout_ms = static_cast<uint64_t>(timeout.count());
  const int64_t until_ns = base::monotonic_ns() + timeout.count() * base::kNsPerMs;
  std::vector<uint64_t> message(sizeof request / sizeof(uint64_t));
  std::memcpy(message.data(), &request, sizeof request);
  message.insert(message.end(), call.begin(), call.end());
  for (;; std::this_thread::sleep_for(kHistoryRetryPause)) {
    auto reply = exchange(core, std::as_bytes(std::span(message)), until_ns);
    const Code code = reply ? Code{} : reply.error().code;
    // A daemon that has just started gives its socket the book's permissions within a second.
    if (code != Code::backpressure && code != Code::no_permission) return reply;
    if (search_stop.stop_requested()) return Code::wait_cancelled;
    if (base::monotonic_ns() < until_ns) continue;
    if (code == Code::no_permission) return reply;
    return base::error_of(Code::wait_timeout, "the daemon did not search the history in time");
  }
}

Result<HeldBalances> ask_held(const Core& core, std::span<const Account> accounts, Position at,
                              std::chrono::milliseconds timeout) {
  if (auto held = read_held_in_ring(core, accounts, at)) return std::move(*held);
  std::vector<uint64_t> indexes;
  for (const Account account : accounts) indexes.push_back(account.index);
  const auto reply =
      ask_history(core, {.kind = HistoryKind::held, .position = at, .count_max = indexes.size()},
                  timeout, indexes);
  if (!reply) return reply.error();
  if (reply->records.size() != accounts.size())
    return base::error_of(Code::damaged, "the daemon's reply lacks a held balance");
  HeldBalances held;
  for (size_t i = 0; i < accounts.size(); ++i)
    held[accounts[i].index] = static_cast<Amount>(reply->records[i]);
  return held;
}

Result<void> read_reply(const HistoryReply& reply,
                        const std::function<void(const log::Record&)>& visit) {
  const auto record = std::make_unique<log::Record>();
  for (std::span<const uint64_t> rest = reply.records; !rest.empty();) {
    const uint32_t words = rest.size() < log::kRecordHeadWords ? 0 : log::encoded_words(rest[1]);
    if (words == 0 || words > rest.size() || !log::decode(rest.data(), words, *record))
      return base::error_of(Code::damaged, "a record in the daemon's reply is malformed");
    visit(*record);
    rest = rest.subspan(words);
  }
  return {};
}

}  // namespace casbook::api
