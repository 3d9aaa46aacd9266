// In each turn of the loop, libuv polls and each readable connection runs its requests. Then
// end_turn() sends the answers that are ready, and notifies the daemon once for all the others.
#include "gateway/server.h"

#include <list>

#include <sys/resource.h>

#include "api/open_runs_owner.h"
#include "base/clock.h"
#include "daemon/metrics/gateway_status.h"
#include "gateway/access.h"
#include "gateway/commands/commands.h"
#include "gateway/connection.h"
#include "gateway/limits/outage.h"
#include "gateway/listener.h"
#include "gateway/locks/wait_watch.h"
#include "gateway/parallel_turn.h"
#include "gateway/peers/peer_threads.h"
#include "gateway/protocol/certificate_dates.h"
#include "support/event_log.h"
#include "support/listen_address.h"
#include "support/service_manager.h"

namespace casbook::gateway {

namespace {

using daemon::log_event;
using daemon::Severity;

constexpr uint64_t kTickMs = 100;
constexpr uint64_t kAttachPauseMs = 10;
constexpr rlim_t kOwnDescriptors = 64;

// Raises the limit on descriptors, and returns how many clients it allows, at most `wanted`.
size_t make_room_for_clients(size_t wanted) {
  rlimit limit{};
  getrlimit(RLIMIT_NOFILE, &limit);
  limit.rlim_cur = std::clamp<rlim_t>(wanted + kOwnDescriptors, limit.rlim_cur, limit.rlim_max);
  setrlimit(RLIMIT_NOFILE, &limit);
  return std::min<size_t>(wanted, limit.rlim_cur - std::min(kOwnDescriptors, limit.rlim_cur / 2));
}

class GatewayServer {
 public:
  explicit GatewayServer(GatewayConfig config) : service_{loop_, std::move(config)} {}

  Result<void> start();
  void run();

 private:
  struct ListenerKind {
    bool is_local, is_tcp;
  };

  const GatewayConfig& config() const { return service_.config; }
  Result<void> load_access();
  Result<void> listen();
  bool is_open_to_tcp() const;
  void add_listener(arena::OsFile socket, const std::string& path, bool is_local);
  void admit(arena::OsFile socket, ListenerKind listener_kind);
  void attach();
  void follow_book();
  void end_turn();
  Watermarks send_answers(bool is_leaving_file);
  void arrange_wake(const Watermarks& seen);
  void shed_memory();
  void tick();
  void publish_status();
  void handle_signal(int number);
  bool has_finished() const;

  Loop loop_;
  Handle<uv_async_t> wake_{loop_, this, uv_async_init, nullptr};
  Service service_;
  api::OpenRunsOwner run_keeper_;
  SharedBuffers buffers_{RequestBuffers(config().request), [this] { shed_memory(); }};
  ParallelTurn parallel_turn_{service_, buffers_};
  WaitWatch wait_watch_{service_};
  TlsContext tls_;
  TlsDates tls_dates_;
  BookUsers book_users_;
  PeerThreads peer_threads_{config(), service_.peer_state, [this] { uv_async_send(wake_.get()); }};
  std::map<uint64_t, Connection> connections_;
  std::list<Listener> listeners_;
  std::list<Handle<uv_signal_t>> signals_;
  Handle<uv_prepare_t> before_poll_{loop_, this, uv_prepare_init};
  Handle<uv_timer_t> ticker_{loop_, this, uv_timer_init}, alarm_{loop_, this, uv_timer_init};
  daemon::GatewayStatusFile status_file_{config().directory, config().book};
  Endpoint first_address_{"localhost"};  // told to clients of the Unix socket
  uint64_t attach_ms_ = 0;               // the time of the next attempt to attach
  std::optional<uint64_t> stop_ms_;      // when the last clients are cut off
};

Result<void> GatewayServer::start() {
  for (const int number : {SIGTERM, SIGINT, SIGHUP})
    uv_signal_start(
        signals_.emplace_back(loop_, this, uv_signal_init).get(),
        [](uv_signal_t* handle, int got) { owner_of<GatewayServer>(handle).handle_signal(got); },
        number);
  if (auto checked = check_listeners(config()); !checked) return checked;
  if (auto loaded = load_access(); !loaded) return loaded;
  if (auto started = parallel_turn_.start(); !started) return started;
  attach();
  if (!service_.attached) return service_.attached.error();
  if (service_.topology.is_cluster() && !service_.topology.knows_peers())
    log_event(Severity::warn, "peers_unknown",
              {{"advice",
                "start the gateway with the daemon's configuration file or with --peers. Otherwise "
                "clients cannot find the other hosts after a failover"}});
  peer_threads_.start_missing(service_.file()->core());
  // A client can connect before the loop's first turn, which a pause may delay.
  buffers_.poll_positions.fill(service_.file()->last_position());
  return listen();
}

void GatewayServer::run() {
  uv_prepare_start(before_poll_.get(),
                   [](uv_prepare_t* handle) { owner_of<GatewayServer>(handle).end_turn(); });
  uv_timer_start(
      ticker_.get(), [](uv_timer_t* handle) { owner_of<GatewayServer>(handle).tick(); }, kTickMs,
      kTickMs);
  publish_status();
  log_event(Severity::info, "gateway_ready",
            {{"book", config().book}, {"max_clients", config().clients_max}});
  daemon::notify_ready();
  uv_run(loop_.get(), UV_RUN_DEFAULT);
  log_event(Severity::info, "gateway_stopped");
}

// Loads the users and the TLS files. If any file is invalid, nothing changes.
Result<void> GatewayServer::load_access() {
  auto tls = load_tls(config().tls);
  if (!tls) return tls.error();
  auto peer_access = load_peer_access(config());
  if (!peer_access) return peer_access.error();
  if (!config().has_users_in_book()) {
    auto users = read_users(config());
    if (!users) return users.error();
    if (auto safe = check_exposure(config(), *users); !safe) return safe;
    install_users(service_, std::move(*users));
  }
  tls_ = std::move(*tls);
  tls_dates_ = {};
  if (tls_) tls_dates_.add_chain(tls_.get());
  if (tls_) tls_dates_.add_trust(tls_.get());
  if (!config().peer_ca.empty()) tls_dates_.add_trust(peer_access->tls.get());
  service_.peer_state.with([&](auto& state) {
    state.access = std::move(*peer_access);
    ++state.access_number;
  });
  if (!config().tls.client_ca.empty())
    for (auto& [id, connection] : connections_) connection.check_certificate(tls_.get());
  return {};
}

Result<void> GatewayServer::listen() {
  for (const std::string& address : config().listen) {
    auto socket = daemon::listen_at(address);
    if (!socket) return socket.error();
    const Endpoint bound = own_endpoint(socket->fd());
    const bool is_local = daemon::parse_listen_address(address)->is_loopback;
    if (listeners_.empty()) first_address_ = bound;
    log_event(Severity::info, "listening", {{"address", bound.text()}});
    add_listener(std::move(*socket), {}, is_local);
  }
  if (config().socket.empty()) return {};
  auto socket = listen_at_path(config().socket, service_.file()->core().mapping->path());
  if (!socket) return socket.error();
  log_event(Severity::info, "listening", {{"socket", config().socket}});
  add_listener(std::move(*socket), config().socket, true);
  return {};
}

void GatewayServer::add_listener(arena::OsFile socket, const std::string& path, bool is_local) {
  const ListenerKind listener_kind{is_local, path.empty()};
  listeners_.emplace_back(
      loop_, std::move(socket), path,
      [this, listener_kind](arena::OsFile client) { admit(std::move(client), listener_kind); });
}

void GatewayServer::admit(arena::OsFile socket, ListenerKind listener_kind) {
  SSL_CTX* const tls = listener_kind.is_tcp ? tls_.get() : nullptr;
  if (connections_.size() >= config().clients_max) {
    ++service_.counters.connections_refused;
    Channel refused(std::move(socket), nullptr);
    if (!tls) refused.write("-ERR max number of clients reached\r\n");
    refused.read(buffers_.of_loop.received);  // unread input would turn the close into a reset
    return;
  }
  const uint64_t id = ++service_.counters.connections;
  Client client{.id = id,
                .here = listener_kind.is_tcp ? own_endpoint(socket.fd()) : first_address_,
                .there = peer_endpoint(socket.fd()),
                .is_local = listener_kind.is_local,
                .wait_policy = {.timeout = config().timeout}};
  connections_.try_emplace(id, service_, buffers_, Channel(std::move(socket), tls),
                           std::move(client));
}

void GatewayServer::attach() {
  attach_ms_ = loop_.now_ms() + kAttachPauseMs;
  service_.attached = BookFile::open(config().directory, config().book, wake_.get());
  if (!service_.attached) return;
  if (auto added = service_.file()->add_threads(config().threads - 1); !added)
    log_event(Severity::warn, "threads_without_session",
              {{"error", added.error().message()},
               {"advice", "lower gateway.threads, or raise arena.sessions"}});
  ++service_.file_number;
  service_.peer_state.with([&](auto& state) { state.core = service_.file()->share_core(); });
  service_.peer_state.wake_all();
  service_.down_since_ms.reset();
  service_.observe_topology();
  if (config().has_users_in_book()) book_users_.follow(service_);
  log_event(Severity::info, "book_attached", {{"book", config().book}});
}

// Runs even without requests, because the host may need the old file's memory to build the next.
void GatewayServer::follow_book() {
  if (service_.file() && service_.file()->is_abandoned()) {
    send_answers(true);
    if (!service_.file()->core().has_retired()) ++service_.lost_file_count;
    service_.attached = Code::book_missing;
    service_.peer_state.with([](auto& state) { state.core.reset(); });
    service_.peer_state.wake_all();
    log_event(Severity::info, "book_left", {{"book", config().book}});
  }
  if (!service_.file() && loop_.now_ms() >= attach_ms_) attach();
}

void GatewayServer::end_turn() {
  follow_book();
  service_.forwarder.advance(service_.file());
  wait_watch_.advance();
  service_.turns.advance(service_.file());
  parallel_turn_.run_requests();
  service_.forwarder.advance(service_.file());
  const Watermarks seen = send_answers(false);
  // A request that this wakes is run in the next turn, which begins at once.
  service_.turns.advance(service_.file());
  std::erase_if(buffers_.pending, [this](Connection* connection) {
    return connection->is_closed() ? connections_.erase(connection->id()) != 0
                                   : connection->try_unschedule();
  });
  arrange_wake(seen);
  buffers_.turn_began_ns = 0;
  if (has_finished()) uv_stop(loop_.get());
}

// Returns the watermarks that it used.
Watermarks GatewayServer::send_answers(bool is_leaving_file) {
  if (buffers_.pending.empty()) return {};
  Watermarks watermarks = service_.file() ? service_.file()->read_watermarks() : Watermarks{};
  watermarks.are_final |= is_leaving_file;  // A3 of answer_queue.h
  watermarks.is_file_left = is_leaving_file;
  parallel_turn_.send_answers(watermarks);
  return watermarks;
}

// Waits only for what `seen` lacks: a demand that is already met would wake the loop at once.
void GatewayServer::arrange_wake(const Watermarks& seen) {
  constexpr uint64_t kNone = UINT64_MAX;
  uint64_t durable_lsn = kNone, round = kNone, resume_ms = wait_watch_.due_ms();
  const auto note = [&](const Condition& awaited) {
    if (awaited.promise) return;
    if (!seen.confirm(awaited.round)) round = std::min(round, awaited.round);
    if (!seen.cover(awaited.level, awaited.lsn)) durable_lsn = std::min(durable_lsn, awaited.lsn);
  };
  for (const Connection* connection : buffers_.pending) {
    resume_ms = std::min(resume_ms, connection->resume_ms());
    connection->visit_awaited(std::ref(note));
  }
  if (service_.file() && service_.file()->request_reserved_round())
    ++service_.counters.confirmation_rounds;
  if (round != kNone) service_.file()->await_round(round);
  if (durable_lsn != kNone) service_.file()->await_durable(durable_lsn);
  if (const auto pause_ms = service_.forwarder.arrange_wake(service_.file()))
    resume_ms = std::min(resume_ms, loop_.now_ms() + *pause_ms);
  if (const auto pause_ms = service_.turns.arrange_wake(service_.file()))
    resume_ms = std::min(resume_ms, loop_.now_ms() + *pause_ms);
  if (resume_ms != kNone)
    uv_timer_start(
        alarm_.get(), [](uv_timer_t*) {}, resume_ms - std::min(resume_ms, loop_.now_ms()), 0);
}

// Progress: a connection holds nothing after its second eviction.
void GatewayServer::shed_memory() {
  while (service_.client_bytes > config().memory_bytes_max) {
    auto& [id, largest] = *std::max_element(
        connections_.begin(), connections_.end(),
        [](auto& a, auto& b) { return a.second.memory_bytes() < b.second.memory_bytes(); });
    ++service_.counters.connections_evicted;
    log_event(Severity::warn, "client_evicted",
              {{"client", id}, {"bytes", largest.memory_bytes()}});
    largest.evict();
  }
}

void GatewayServer::tick() {
  observe_outage(service_);
  service_.observe_topology();
  if (config().has_users_in_book()) book_users_.follow(service_);
  if (service_.file()) peer_threads_.start_missing(service_.file()->core());
  run_keeper_.tend(service_.file() ? &service_.file()->core() : nullptr);
  for (Listener& listener : listeners_) listener.resume();
  for (auto& [id, connection] : connections_) {
    connection.check_deadlines();
    if (stop_ms_ && loop_.now_ms() > *stop_ms_) connection.evict();
  }
  publish_status();
}

// A user without a password counts only on a loopback address.
bool GatewayServer::is_open_to_tcp() const {
  const auto is_loopback = [](const std::string& address) {
    return daemon::parse_listen_address(address)->is_loopback;
  };
  const auto is_open = [](const auto& user) { return user.second->credentials.is_open; };
  return config().tls.client_ca.empty() && std::ranges::any_of(service_.users, is_open) &&
         std::ranges::any_of(config().listen, is_loopback);
}

// The daemon turns the fields of INFO into metrics.
void GatewayServer::publish_status() {
  const std::string name = config().listen.empty() ? config().socket : first_address_.text();
  status_file_.write(name, describe_server(service_) +
                               tls_dates_.describe(base::wall_clock_ms() / 1000) +
                               daemon::kOpenTcpField + (is_open_to_tcp() ? ":1\n" : ":0\n"));
}

void GatewayServer::handle_signal(int number) {
  if (number == SIGHUP) {
    const auto loaded = load_access();
    if (loaded)
      return log_event(Severity::info, "access_reloaded", {{"users", service_.users.size()}});
    return log_event(Severity::error, "access_not_reloaded", {{"error", loaded.error().message()}});
  }
  // Requests that were run get their answers; a second signal does not wait for that.
  stop_ms_ = stop_ms_ ? 0 : loop_.now_ms() + config().timeout.count();
  daemon::notify_stopping();
  listeners_.clear();
  for (const auto& [id, client] : service_.clients) client->is_closing = true;
  tick();
}

bool GatewayServer::has_finished() const {
  return stop_ms_ && connections_.empty() && !service_.has_jobs() &&
         service_.leader_probe.is_idle();
}

}  // namespace

Result<void> serve(GatewayConfig config) {
  if (auto opened = daemon::open_event_log(config.log_level); !opened) return opened;
  config.clients_max = make_room_for_clients(config.clients_max);
  GatewayServer server(std::move(config));
  if (auto started = server.start(); !started) return started;
  server.run();
  return {};
}

}  // namespace casbook::gateway
