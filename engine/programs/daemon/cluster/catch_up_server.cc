#include "daemon/cluster/catch_up_server.h"

#include <algorithm>
#include <cerrno>
#include <cstring>

#include <sys/socket.h>

#include "base/clock.h"
#include "base/sleep.h"
#include "daemon/cluster/other_release.h"
#include "daemon/cluster/run_transfer.h"
#include "maintenance/host/throttle.h"
#include "support/event_log.h"
#include "transport/member_address.h"

namespace casbook::daemon {

using arena::OsFile;

namespace {

constexpr int kServerNice = 10;  // payments come first
// Clients in their handshake beside those who are given a copy.
constexpr size_t kConnectionsMore = 4;

Error cannot_listen(const std::string& address, const char* call) {
  return {.code = Code::io_error,
          .detail = "catch-up server at " + address + ": " + call + ": " + std::strerror(errno)};
}

}  // namespace

Result<std::unique_ptr<CatchUpServer>> CatchUpServer::open(const CatchUpServerOptions& options,
                                                           const transport::ClusterKeys& keys,
                                                           const CatchUpSupply& supply) {
  const auto address = transport::parse_ip_address("catch-up server", options.address);
  if (!address) return address.error();
  OsFile listening = transport::open_socket_for(*address, SOCK_STREAM);
  if (!listening.is_open()) return cannot_listen(options.address, "socket");
  const int yes = 1;
  (void)setsockopt(listening.fd(), SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
  if (bind(listening.fd(), address->raw(), address->bytes()) != 0)
    return cannot_listen(options.address, "bind");
  if (listen(listening.fd(), 16) != 0) return cannot_listen(options.address, "listen");
  auto server = std::unique_ptr<CatchUpServer>(new CatchUpServer(options, keys, supply));
  CatchUpServer* const raw = server.get();
  auto acceptor = Acceptor::begin(
      std::move(listening),
      {.connections_max = options.clients_max + kConnectionsMore,
       .nice = kServerNice,
       .turned_away = [raw] { raw->count([](Counts& counts) { ++counts.refused; }); }},
      [raw](OsFile socket, const MustStop& must_stop) {
        raw->serve(std::move(socket), must_stop);
      });
  if (!acceptor) return acceptor.error();
  server->acceptor_ = *std::move(acceptor);
  return server;
}

CatchUpServer::Counts CatchUpServer::counts() const {
  const std::lock_guard lock(mutex_);
  return counts_;
}

template <class Change>
void CatchUpServer::count(Change change) {
  const std::lock_guard lock(mutex_);
  change(counts_);
}

void CatchUpServer::set_keys(const transport::ClusterKeys& keys) {
  const std::lock_guard lock(mutex_);
  keys_ = keys;
}

transport::ClusterKeys CatchUpServer::keys() const {
  const std::lock_guard lock(mutex_);
  return keys_;
}

// --- a client ---

void CatchUpServer::serve(OsFile socket, const MustStop& must_stop) {
  ChannelOptions channel_options = options_.channel;
  channel_options.must_stop = must_stop;
  auto channel = CatchUpChannel::accept(
      std::move(socket), keys(),
      {.cluster = options_.cluster, .client = 0, .server = options_.node}, channel_options);
  if (!channel) {
    const Error& error = channel.error();
    if (error.code == Code::format_newer || error.code == Code::format_older)
      report_refused_stream(error.detail, base::monotonic_ns());
    return count([](Counts& counts) { ++counts.dropped; });
  }
  std::vector<std::byte> plain;
  bool is_last = false;
  const auto received = channel->receive(plain, is_last);
  if (received && is_runs_request(plain)) return serve_runs(*channel, must_stop);
  if (const auto repair = received ? decode_repair_request(plain) : std::nullopt)
    return serve_repair(*channel, *repair, must_stop);
  if (const auto memory = decode_memory_request(plain); received && memory && supply_.reserve_memory)
    return answer_memory_request(*channel, supply_.reserve_memory(*memory));
  const auto request = received ? decode_request(plain) : std::nullopt;
  if (!request) return count([](Counts& counts) { ++counts.dropped; });
  Result<void> given;
  CatchUpAnswer answer = judge(*request, channel->peer());
  if (answer == CatchUpAnswer::yes) {
    // This client's own looks at the offer keep their places until their next send fails.
    constexpr int kPlaceWaitMsMax = 100;
    std::unique_lock lock(mutex_);
    for (int ms = 0; ms < kPlaceWaitMsMax && giving_ >= options_.clients_max; ++ms) {
      lock.unlock();
      base::sleep_ns(base::kNsPerMs);
      lock.lock();
    }
    if (giving_ >= options_.clients_max)
      answer = CatchUpAnswer::busy;
    else
      ++giving_;
  }
  if (answer != CatchUpAnswer::yes) {
    given = refuse(*channel, answer);
    log_event(Severity::warn, "copy_refused", {{"to", channel->peer()}, {"why", text_of(answer)}});
    return count([](Counts& counts) { ++counts.refused; });
  }
  if (is_repeated(*request, channel->peer()) && supply_.suspect_damage) supply_.suspect_damage();
  given = give(*channel, *request, must_stop);
  count([&](Counts& counts) {
    --giving_;
    ++(given ? counts.copies : counts.broken);
    counts.bytes += channel->sent_bytes();
  });
  if (!given)
    log_event(Severity::warn, "copy_broken_off",
              {{"to", channel->peer()}, {"error", given.error().message()}});
}

void CatchUpServer::serve_runs(CatchUpChannel& channel, const MustStop& must_stop) {
  Throttle throttle(options_.bytes_per_second);
  const auto given = give_runs(channel, supply_.storage->describe(),
                               [&](uint64_t bytes) { throttle.pass(bytes, must_stop); });
  count([&](Counts& counts) { counts.bytes += channel.sent_bytes(); });
  if (!given)
    log_event(Severity::warn, "copy_broken_off",
              {{"to", channel.peer()}, {"error", given.error().message()}});
}

void CatchUpServer::serve_repair(CatchUpChannel& channel, const RepairRequest& request,
                                 const MustStop& must_stop) {
  // An entry proves itself to the host that asks. Records do not, and may be of another history.
  if (request.kind != RepairRequest::Kind::entry && request.shape != options_.shape)
    return count([](Counts& counts) { ++counts.refused; });
  Throttle throttle(options_.bytes_per_second);
  const RepairSource source{*supply_.storage, supply_.last_index ? supply_.last_index() : 0,
                            supply_.history ? supply_.history() : OwnHistory{}};
  // A failure is the other host's to report.
  (void)!give_repair(channel, source, request,
                     [&](uint64_t bytes) { throttle.pass(bytes, must_stop); });
  count([&](Counts& counts) { counts.bytes += channel.sent_bytes(); });
}

// A node that asks again without having got further could not use the last copy.
bool CatchUpServer::is_repeated(const CatchUpRequest& request, uint64_t node) {
  const std::lock_guard lock(mutex_);
  const auto [known, is_first] = last_index_of_.try_emplace(node, request.last_index);
  return std::exchange(known->second, request.last_index) == request.last_index && !is_first;
}

CatchUpAnswer CatchUpServer::judge(const CatchUpRequest& request, uint64_t node) const {
  if (!supply_.end) return CatchUpAnswer::cannot;
  // A new node names no shape: it takes that of the copy.
  if (request.shape != 0 && request.shape != options_.shape) return CatchUpAnswer::other_shape;
  if (supply_.is_known_disk && !supply_.is_known_disk(node, request.storage_id))
    return CatchUpAnswer::other_disk;
  return CatchUpAnswer::yes;
}

Result<void> CatchUpServer::refuse(CatchUpChannel& channel, CatchUpAnswer answer) {
  const auto byte = static_cast<std::byte>(answer);
  return channel.send({&byte, 1}, true);
}

Result<void> CatchUpServer::give(CatchUpChannel& channel, const CatchUpRequest& request,
                                 const MustStop& must_stop) {
  const int64_t begun = base::monotonic_ns();
  const auto hold = supply_.holds->hold();
  auto source = journal::CopySource::open(*supply_.storage, supply_.journal_id, supply_.end(),
                                          supply_.configuration);
  if (!source) {
    (void)!refuse(channel, CatchUpAnswer::cannot);
    return source.error();
  }
  hold->narrow((*source)->begin().base_next_lsn);
  log_event(Severity::info, "copy_begun",
            {{"to", channel.peer()},
             {"from_index", request.last_index},
             {"position", (*source)->begin().position},
             {"to_index", (*source)->begin().end_index}});
  const auto yes = static_cast<std::byte>(CatchUpAnswer::yes);
  if (auto sent = channel.send({&yes, 1}); !sent) return sent;
  Throttle throttle(options_.bytes_per_second);
  std::vector<std::byte> message;
  // Bounded by the copy.
  for (;;) {
    auto next = (*source)->next(message);
    if (!next) return next.error();
    throttle.pass(message.size(), must_stop);
    if (!*next) break;
    if (auto sent = channel.send(message); !sent) return sent;
  }
  // The last frame is not empty if the client has to fetch ID runs too.
  const auto runs = spill::list_runs(book::id_runs_path(supply_.storage->describe()));
  message.assign(runs && runs->empty() ? 0 : 1, std::byte{1});
  if (auto sent = channel.send(message, true); !sent) return sent;
  log_event(Severity::info, "copy_given",
            {{"to", channel.peer()},
             {"bytes", channel.sent_bytes()},
             {"ms", (base::monotonic_ns() - begun) / 1'000'000}});
  return {};
}

}  // namespace casbook::daemon
