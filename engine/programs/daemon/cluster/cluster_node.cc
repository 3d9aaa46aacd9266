#include "daemon/cluster/cluster_node.h"

#include <algorithm>

#include "base/clock.h"
#include "daemon/cluster/founding.h"
#include "daemon/cluster/host_settings.h"
#include "daemon/cluster/member_commands.h"
#include "daemon/cluster/node_figures.h"
#include "journal/entry_mending.h"
#include "maintenance/host/arena_room.h"
#include "maintenance/host/introduction.h"
#include "maintenance/host/threads.h"
#include "maintenance/rebuild/divergence_evidence.h"
#include "support/event_log.h"
#include "support/service_manager.h"

namespace casbook::daemon {

using arena::JournalState;
using replicate::Node;
using replicate::Standing;

namespace {

constexpr long kTickNs = 20'000'000;
constexpr uint64_t kTicksBetweenRoomLooks = 250;
constexpr uint64_t kTicksBetweenEvidenceLooks = 50;
// Followers apply what is on disk: readers there would wait for so long.
constexpr std::chrono::milliseconds kWriteDelayMax{10};
constexpr std::chrono::seconds kCloseAtMost{3};
constexpr uint32_t kRunnerThreads = 4;  // one for each follower of five hosts

}  // namespace

// --- beginning ---

ClusterNode::ClusterNode(const Config& config, journal::Storage& storage, Ground ground,
                         std::unique_ptr<transport::UdpNetwork> network, LiveKeys& keys)
    : config_(config),
      storage_(storage),
      ground_(std::move(ground)),
      catch_up_(std::make_unique<CatchUp>(
          config.cluster, config.journal.segment_bytes, keys.keys(),
          CatchUp::Node{&storage, ground_.state, ground_.shape, digest_of(ground_.shape)})),
      history_(config, *catch_up_,
               [this](uint64_t lsn) {
                 if (const auto served = arena_->served()) served->suspect_history(lsn);
               }),
      arena_(std::move(ground_.arena)),
      log_(std::move(ground_.log)),
      shape_(digest_of(ground_.shape)),
      settings_(describe_settings(ground_.shape)),
      network_(std::move(network)),
      keys_(keys) {}

Result<void> ClusterNode::start() {
  if (auto current = witness_.compare(*log_); !current) return current;
  auto node = Node::open(options(),
                         {storage_, ground_.state, *log_, *network_, keys_.keys(), *arena_,
                          ground_.applied, ground_.needs_rebuild},
                         base::monotonic_ns());
  if (!node) return node.error();
  node_ = std::move(*node);
  if (auto begun = witness_.begin(node_->runs()); !begun) return begun;
  if (ground_.is_quarantined) settle(node_->quarantine(base::monotonic_ns()));
  arena_->tie_to_log([this] { return log_->position_at(log_->persisted_index()).lsn(); },
                     &catch_up_->holds());
  arena_->tie_to_peers(std::bind_front(&CatchUp::fetch_missing_runs, catch_up_.get()),
                       history_.offer_repairs());
  history_.look(*node_, *log_, arena_->served().get());
  if (auto serving = catch_up_->serve(supply()); !serving) return serving;
  if (auto opened = open_control(); !opened) return opened;
  std::vector<ThreadPlan> plans{{"receiver", Haste::answers, [this] { receive(); }},
                                {"collector", Haste::answers, [this] { collect(); }},
                                {"completer", Haste::answers, [this] { complete(); }},
                                {"preparer", Haste::work, [this] { prepare(); }},
                                {"reader", Haste::work, [this] { read_back(); }},
                                {"worker", Haste::work, [this] { work(); }}};
  for (uint32_t i = 0; i < kRunnerThreads; ++i)
    plans.push_back({"runner", Haste::answers, [this, i] { run_calls(i == 0); }});
  if (auto opened = open_caller_socket(); !opened) return opened;
  plans.push_back({"callers", Haste::answers, [this] { serve_callers(); }});
  auto threads = start_threads(plans);
  if (!threads) return threads.error();
  threads_ = std::move(*threads);
  return {};
}

replicate::NodeOptions ClusterNode::options() const {
  const ClusterConfig& cluster = config_.cluster;
  replicate::NodeOptions options;
  options.configuration = configuration_of(cluster);
  for (const raft::Server& server : options.configuration.servers) {
    if (server.id == cluster.node)
      options.self = server;
    else
      options.transport.peers.push_back(server.id);
  }
  for (const raft::Server& server : cluster.nodes)
    if (cluster.is_joining && server.id == cluster.node) options.self = server;
  const uint64_t boot = random_number();
  options.consensus.election_timeout_ms = static_cast<uint32_t>(cluster.election_timeout.count());
  options.consensus.heartbeat_ms = static_cast<uint32_t>(cluster.heartbeat.count());
  options.consensus.seed = static_cast<uint32_t>(boot);
  options.lag = {.soft_bytes = cluster.lag_soft_bytes, .hard_bytes = cluster.lag_hard_bytes};
  options.digest_bytes_per_second = cluster.digest_bytes_per_second;
  options.preferred_leader = cluster.preferred_leader;
  options.write.delay_ns =
      std::chrono::nanoseconds(
          std::min<std::chrono::nanoseconds>(config_.journal.flush_interval, kWriteDelayMax))
          .count();
  options.transport.cluster = cluster_number(cluster);
  options.transport.node = cluster.node;
  options.transport.address = options.self.address;
  options.transport.boot = boot;
  options.transport.shape = shape_;
  options.transport.is_multicast = cluster.is_multicast;
  options.transport.seed = boot;
  options.transport.settings = add_host_settings(settings_, config_);
  return options;
}

CatchUpSupply ClusterNode::supply() const {
  CatchUpSupply supply;
  supply.end = [this] {
    const uint64_t index = log_->persisted_index();
    return journal::CopySource::End{index, log_->term_at(index)};
  };
  supply.last_index = [this] { return log_->last_index(); };
  supply.history = [this] { return history_.describe_own(); };
  supply.configuration = [this](uint64_t /*base_index*/) {
    const std::lock_guard lock(mutex_);
    return node_->consensus().encode_kept_configuration();
  };
  supply.is_known_disk = [this](uint64_t node, uint64_t storage_id) {
    const std::lock_guard lock(mutex_);
    const uint64_t known = node_->disks().known(node);
    return known == 0 || known == storage_id;
  };
  supply.reserve_memory = [this](const MemoryRequest& request) {
    const auto served = arena_->served();
    return served ? reserve_memory(served->store(), request) : Code::backpressure;
  };
  supply.suspect_damage = [this] {
    if (const auto served = arena_->served()) served->hurry_scrub();
  };
  return supply;
}

Result<void> ClusterNode::open_control() {
  const auto path = control_path(config_.create.directory, config_.book);
  if (!path) return path.error();
  ControlCommands commands;
  add_member_commands(commands, {.ask =
                                     [this](const replicate::MemberRequest& request) {
                                       const std::lock_guard lock(mutex_);
                                       auto ticket = node_->ask(request, base::monotonic_ns());
                                       network_->wake();
                                       return ticket;
                                     },
                                 .take_answer =
                                     [this](uint64_t ticket) {
                                       const std::lock_guard lock(mutex_);
                                       return node_->take_answer(ticket);
                                     },
                                 .describe = [this] { return describe(); },
                                 .cluster = config_.cluster,
                                 .history = history_});
  commands.add("resize", [this](const Json& request, const ControlCommands::MustStop&) {
    return handle_resize_request(request);
  });
  commands.add("upgrade", [this](const Json& request, const ControlCommands::MustStop&) {
    return handle_upgrade_request(request);
  });
  auto opened = ControlSocket::open(*path, std::move(commands));
  if (!opened) return opened.error();
  control_ = std::move(*opened);
  return {};
}

Json ClusterNode::describe() const {
  const std::lock_guard lock(mutex_);
  const auto leader = node_->leader();
  return {{"term", node_->rules().term()},
          {"leader", leader ? leader->id : 0},
          {"members", json_of(node_->rules().configuration())}};
}

// --- while it serves ---

Result<Left> ClusterNode::serve(const StopSignal& stop, TableGrowth& table_growth,
                                HistoryService& history) {
  if (auto started = start(); !started) return started.error();
  notify_ready();
  notify_status("no leader is known yet");
  log_event(
      Severity::info, "started",
      {{"book", config_.book}, {"cluster", config_.cluster.id}, {"node", config_.cluster.node}});
  for (Told told = stop.wait(kTickNs); told != Told::stop; told = stop.wait(kTickNs)) {
    if (told == Told::reload) (void)reload_keys();
    if (const auto failed = failure()) return give_up(*failed);
    if (has_heard_successor()) return give_up(mark_superseded(storage_));
    if (const auto lsn = history.take_damaged_lsn())
      if (const auto served = arena_->served()) served->suspect_history(*lsn);
    look_after();
    grow_tables_if_due(table_growth);
    if (needs_sound_copy_.load_relaxed() != 0) return replace_diverged_journal(stop);
    if (catch_up_->is_ready()) return install_copy();
    if (must_restart_.load_relaxed() == 0 && !arena_->has_lost_file()) continue;
    const auto closed = hand_over();
    if (arena_->has_lost_file()) {
      count_lost_file(config_.book, arena_->served()->mapping());
      replicate::announce_retired(arena_->served()->store());
    }
    return closed ? Result<Left>(Left::to_reopen) : closed.error();
  }
  if (auto closed = close(); !closed) return closed.error();
  return Left::stopped;
}

void ClusterNode::look_after() {
  const auto served = arena_->served();
  const journal::AppenderCounts written = log_->appender().counts();
  if (served) served->look_after(written.bytes, true);
  // Not while a second file is being built. Relaxed: a stale role costs one report.
  const bool is_settled = served && served->store().replication().role.load_relaxed() !=
                                        static_cast<uint64_t>(arena::ReplicaRole::sealed);
  if (is_settled && room_looks_++ % kTicksBetweenRoomLooks == 0)
    report_room_for_second(served->mapping(), config_.create.directory);
  if (evidence_looks_++ % kTicksBetweenEvidenceLooks == 0) report_evidence(storage_);
  peer_names_.resolve(base::monotonic_ns());
  published_members_.publish(base::monotonic_ns());
  if (served && callers_) free_dead_holders(*served->core());
  const Turn turn(*this);
  peer_names_.look(*network_, node_->transport());
  published_members_.look(*node_);
  history_.look(*node_, *log_, served == arena_->served() ? served.get() : nullptr);
  publish_figures(*node_, *log_, arena_->lines());
  if (served) publish_currency(*node_, config_.cluster, served->mapping().forwarding());
  network_watch_.look(node_->transport(), base::monotonic_ns());
  events_.look_for_service(*node_);
  diagnosis_.look(*node_, keys_.keys(), base::monotonic_ns());
  if (const bool lacks = arena_->lacks_room(); std::exchange(lacks_room_, lacks) != lacks)
    settle(node_->set_able(!is_full_ && !lacks_room_, base::monotonic_ns()));
  health_.look(*node_, base::monotonic_ns());
  if (served) tie_check_.look(*node_, served->mapping().journal(), base::monotonic_ns());
  // The worker may have replaced a quarantined book before this turn began.
  if (!node_->book().quarantine() && served && served->is_quarantined() &&
      served == arena_->served())
    settle(node_->quarantine(base::monotonic_ns()));
  if (served) settle(compact(served->superfluous_index()));
  if (served)
    served->keep_segments(written.segments, log_->base_index(), catch_up_->holds().lowest());
  catch_up_->look(node_->catch_up_wanted(), own_log());
}

// A peer's digest comes only from a greeting that was sealed with the group's key.
bool ClusterNode::has_heard_successor() const {
  const std::lock_guard lock(mutex_);
  return std::ranges::any_of(node_->transport().refusals(), [this](const auto& peer) {
    return peer.second.reason == transport::Refusal::Reason::shape &&
           is_successor_digest(peer.second.number, shape_);
  });
}

// Sessions go on.
Result<void> ClusterNode::reload_keys() {
  if (auto reloaded = keys_.reload(); !reloaded) return reloaded;
  catch_up_->set_keys(keys_.keys());
  const std::lock_guard lock(mutex_);
  node_->set_keys(keys_.keys());
  return {};
}

// What no checkpoint needs the log forgets first, with all that is to be noted of it; then the
// segments go.
Result<void> ClusterNode::compact(uint64_t index) {
  if (index <= log_->base_index()) return {};
  auto compacted = node_->compacted(index, base::monotonic_ns());
  if (!compacted) return compacted.error();
  if (*compacted) (void)log_->compact(index);  // if not: again at the next look
  return {};
}

std::optional<Error> ClusterNode::failure() const {
  const std::lock_guard lock(mutex_);
  return failure_;
}

void ClusterNode::settle(const Result<void>& done) {
  if (!done && !failure_) failure_ = done.error(), is_over_.store_relaxed(1);
  has_work_ |= node_->has_task() || (is_worker_asleep_ && node_->book().has_entry()) ||
               node_->is_entry_awaited();
  events_.look(*node_, *arena_);
  if (log_->wants_roll() || log_->appender().wants_spare()) preparer_.notify_one();
}

// --- its end ---

journal::OwnLog ClusterNode::own_log() const {
  const uint64_t last = log_->last_index();
  return {.last_index = last,
          .last_term = log_->term_at(last),
          .current_term = std::max(node_->rules().term(), log_->term_at(last))};
}

// A follower that has a copy of more than its log. Nothing is acknowledged from here on.
Result<Left> ClusterNode::install_copy() {
  notify_status("installing a copy");
  {
    const std::lock_guard lock(mutex_);
    is_closing_ = true;
  }
  stop_threads();
  const journal::OwnLog own = own_log();
  node_.reset(), arena_.reset(), log_.reset();
  // A crash from here on leaves the old journal or the new one.
  if (auto installed = catch_up_->install(own); !installed) return installed.error();
  return Left::to_reopen;
}

Error ClusterNode::give_up(const Error& error) {
  {
    const std::lock_guard lock(mutex_);
    if (node_->standing() == Standing::leading) arena_->seal(node_->book().led_term());
    arena_->tell_leading_until(0);
  }
  stop_threads();
  arena_->tell_journal(JournalState::failed, error.code);
  // The daemon tries to repair damage, and reports its stop only if that fails.
  if (!journal::is_damage(error.code))
    log_event(Severity::error, "stopped", {{"error", error.message()}});
  return error;
}

Result<void> ClusterNode::close() {
  notify_stopping();
  log_event(Severity::info, "stopping", {{"book", config_.book}});
  return hand_over();
}

// A leader closes its term, has the majority take all of it, and leaves the lead to another.
Result<void> ClusterNode::hand_over() {
  const auto until = std::chrono::steady_clock::now() + kCloseAtMost;
  {
    const Turn turn(*this);
    is_closing_ = true;
    settle(node_->write_at_once(base::monotonic_ns()));
    if (node_->standing() == Standing::leading) {
      arena_->tell_leading_until(0);
      arena_->seal(node_->book().led_term());
    }
  }
  bool is_clean = false;
  while (!is_clean && !failure() && std::chrono::steady_clock::now() < until) {
    arena_->wake_demand();
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
    const std::lock_guard lock(mutex_);
    is_clean = node_->standing() != Standing::leading ||
               (arena_->end_lsn() == log_->next_lsn() &&
                node_->rules().commit_index() == log_->last_index());
  }
  bool is_handing_over = false;
  {
    const Turn turn(*this);
    if (node_->standing() == Standing::leading && is_clean && !node_->book().quarantine())
      arena_->mark_clean();
    node_->seal_term();
    settle(node_->set_able(false, base::monotonic_ns()));
    is_handing_over = node_->rules().is_transferring();
  }
  // The heir may need this node's entries and vote, and this host's refusals should name it.
  if (is_handing_over)
    await(2 * config_.cluster.election_timeout, [this] { return !node_->rules().is_transferring() && node_->leader(); });
  arena_->stop_jobs();  // That takes a while, in which this host still serves its callers.
  // Callers now keep further calls for the next daemon, and get the answers to those under way.
  arena_->tell_journal(JournalState::stopped);
  await(config_.cluster.election_timeout / 2, [this] { return !node_->awaits_answers(); });
  stop_threads();
  if (const auto failed = failure()) return give_up(*failed);
  arena_->tell_journal(JournalState::stopped);
  log_event(Severity::info, "stopped", {{"clean", is_clean ? "yes" : "no"}});
  return {};
}

void ClusterNode::await(std::chrono::milliseconds time_max, const std::function<bool()>& is_done) const {
  const auto until = std::chrono::steady_clock::now() + std::min<std::chrono::milliseconds>(kCloseAtMost, time_max);
  while (std::chrono::steady_clock::now() < until) {
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
    const std::lock_guard lock(mutex_);
    if (failure_ || is_done()) return;
  }
}

// A sync that a thread began fails when that thread ends (io_uring): so the disk is waited for,
// while nothing more is begun.
void ClusterNode::settle_disk() {
  const auto until = std::chrono::steady_clock::now() + kCloseAtMost;
  {
    const std::lock_guard lock(mutex_);
    is_quiet_ = true;
  }
  while (!log_->appender().is_settled() && !failure() && std::chrono::steady_clock::now() < until)
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
}

void ClusterNode::stop_threads() {
  control_.reset();
  growing_.stop();
  history_.stop();
  catch_up_->stop();
  if (threads_.empty()) return;
  arena_->stop();
  settle_disk();
  {
    const std::lock_guard lock(mutex_);
    is_stopping_ = true;
    is_over_.store_relaxed(1);
  }
  worker_.ring();
  runner_bell_.ring();
  preparer_.notify_all();
  network_->wake();
  arena_->wake_demand();
  log_->appender().wake();
  for (std::thread& thread : threads_)
    if (thread.joinable()) thread.join();
  threads_.clear();
  callers_.reset();
  node_->runs().sync(INT64_MAX);
}

}  // namespace casbook::daemon
