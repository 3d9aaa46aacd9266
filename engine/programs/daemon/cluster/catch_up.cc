#include "daemon/cluster/catch_up.h"

#include <algorithm>

#include "base/clock.h"
#include "daemon/cluster/cluster_history.h"
#include "daemon/cluster/run_transfer.h"
#include "journal/configuration_file.h"
#include "maintenance/host/bind_address.h"
#include "maintenance/host/threads.h"
#include "maintenance/host/troubles.h"
#include "spill/run_copy.h"
#include "support/event_log.h"

namespace casbook::daemon {

using journal::CopyTarget;
using journal::OwnLog;

namespace {

constexpr int64_t kRetryNs = 200'000'000;
constexpr uint64_t kSegmentsMeanwhile = 1000;
constexpr uint32_t kFailuresTolerated = 5;

// Whether it is this node's own, and the next server will not help.
bool is_of_own_disk(const Error& error) {
  return error.code == Code::no_space || error.code == Code::book_exists;
}

CatchUpQuestion question_of(const ClusterConfig& config, const CatchUp::Node& node,
                            const raft::Server& server, const OwnLog& own) {
  return {.address = server.address,
          .name = {.cluster = node.state.cluster, .client = config.node, .server = server.id},
          .request = {.shape = node.shape_digest,
                      .storage_id = node.state.storage_id,
                      .last_index = own.last_index,
                      .last_term = own.last_term},
          .channel = {}};
}

void tell_fetched(uint64_t from, const CopyTarget& copy, int64_t begun_ns) {
  log_event(Severity::info, "copy_fetched",
            {{"from", from},
             {"bytes", copy.bytes()},
             {"last_index", copy.begin().end_index},
             {"ms", (base::monotonic_ns() - begun_ns) / 1'000'000}});
}

// Fetches a copy and the ID runs that belong to it, without which the node could not take payments.
Result<std::unique_ptr<CopyTarget>> fetch_book(journal::Storage& storage,
                                               const transport::ClusterKeys& keys,
                                               const CatchUpQuestion& question,
                                               const journal::CopyTargetOptions& target,
                                               std::vector<book::SpillRange>& runs) {
  const std::string directory = storage.describe();
  const auto own = spill::list_runs(book::id_runs_path(directory));
  bool has_runs = own && !own->empty();
  auto copy = fetch_copy(storage, keys, question, target, &has_runs);
  if (!copy || !has_runs) return copy;
  auto fetched = fetch_runs(
      keys, question, spill::received_runs_path(directory),
      [&](book::SpillRange range) { return !spill::reuse_received_run(directory, range); });
  if (fetched) {
    runs = std::move(*fetched);
    return copy;
  }
  copy->reset();
  (void)!journal::discard_copy(storage);  // else the next attempt does
  return fetched.error();
}

Result<void> put_in_place(journal::Storage& storage, const CopyTarget& copy,
                          std::span<const book::SpillRange> runs) {
  // They are of committed history, so they fit the old journal as well as the new one.
  if (auto installed = spill::install_received_runs(storage.describe(), runs); !installed)
    return installed;
  if (copy.begin().base_next_lsn > commit::kFirstLsn) report_incomplete_history();
  return install_fetched_journal(storage, copy);
}

}  // namespace

Result<uint64_t> segments_before_copy(const journal::Storage& storage) {
  const auto names = storage.list();
  if (!names) return names.error();
  uint64_t last = 0;
  for (const std::string& name : *names)
    last = std::max(last, journal::segment_number(name).value_or(0));
  return last == 0 ? 0 : last + kSegmentsMeanwhile;
}

journal::OfferedLog offered_by(const journal::CopyBegin& copy) {
  return {.last_index = copy.end_index,
          .last_term = copy.end_term,
          .committed_index = copy.committed_index};
}

Result<void> install_fetched_journal(journal::Storage& storage, const CopyTarget& copy) {
  // A term that the copy has entries of is one that may have been seen: never less than what this
  // node promised, and no vote of it is given away twice.
  auto state = journal::read_state(storage);
  if (!state) return state.error();
  if (copy.begin().end_term > state->reserved_term) {
    state->reserved_term = copy.begin().end_term, state->voted_for = 0;
    if (auto written = journal::write_state(storage, *state); !written) return written.error();
  }
  if (auto installed = journal::install(storage, copy.installation()); !installed)
    return installed.error();
  log_event(Severity::info, "copy_installed",
            {{"position", copy.begin().position}, {"last_index", copy.begin().end_index}});
  return {};
}

CatchUp::CatchUp(const ClusterConfig& config, uint64_t segment_bytes,
                 const transport::ClusterKeys& keys, const Node& node)
    : config_(config), segment_bytes_(segment_bytes), keys_(keys), node_(node) {}
CatchUp::~CatchUp() {
  stop();
  clear_trouble("catch_up_failing");
}

Result<void> CatchUp::serve(CatchUpSupply supply) {
  supply.storage = node_.storage, supply.journal_id = node_.state.journal_id;
  supply.holds = &holds_;
  CatchUpServerOptions options{.cluster = node_.state.cluster,
                               .node = config_.node,
                               .shape = node_.shape_digest,
                               .bytes_per_second = config_.catch_up_bytes_per_second};
  options.address = find_bind_address(config_)->text();
  auto server = CatchUpServer::open(options, keys_, supply);
  if (!server) return server.error();
  server_ = std::move(*server);
  return {};
}

bool CatchUp::must_stop() const {
  const std::lock_guard lock(mutex_);
  return is_stopping_;
}

void CatchUp::join() {
  if (fetcher_.joinable()) fetcher_.join();
}

void CatchUp::stop() {
  {
    const std::lock_guard lock(mutex_);
    is_stopping_ = true;
  }
  join();
  server_.reset();
}

CatchUpServer::Counts CatchUp::counts() const {
  return server_ ? server_->counts() : CatchUpServer::Counts{};
}

void CatchUp::set_keys(const transport::ClusterKeys& keys) {
  if (server_) server_->set_keys(keys);
  const std::lock_guard lock(mutex_);
  keys_ = keys;
}

transport::ClusterKeys CatchUp::keys() const {
  const std::lock_guard lock(mutex_);
  return keys_;
}

std::vector<CatchUpQuestion> CatchUp::address_peers(const std::function<bool()>& must_stop) const {
  std::vector<raft::Server> servers = config_.nodes;
  if (const auto kept = journal::read_configuration(*node_.storage))
    if (const auto members = raft::decode_configuration(kept->body))
      for (const raft::Server& member : members->servers)
        if (std::ranges::none_of(servers, [&](const raft::Server& known) {
              return known.id == member.id && known.address == member.address;
            }))
          servers.push_back(member);
  std::vector<CatchUpQuestion> questions;
  for (const raft::Server& server : servers)
    if (server.id != config_.node) questions.push_back(address_peer(server, must_stop));
  return questions;
}

CatchUpQuestion CatchUp::address_peer(const raft::Server& server,
                                      const std::function<bool()>& must_stop) const {
  CatchUpQuestion question = question_of(config_, node_, server, {});
  question.channel.must_stop = must_stop;
  return question;
}

Result<void> CatchUp::fetch_missing_runs(std::span<const book::SpillRange> gaps,
                                         const std::function<bool()>& must_stop) {
  const auto is_wanted = [&](book::SpillRange run) {
    return std::ranges::any_of(gaps, [&](const book::SpillRange& gap) {
      return run.after < gap.until && gap.after < run.until;
    });
  };
  Result<void> any = Code::not_served;
  for (const CatchUpQuestion& question : address_peers(must_stop)) {
    const auto offered =
        fetch_runs(keys(), question, book::id_runs_path(node_.storage->describe()), is_wanted);
    if (!offered) continue;
    any = {};
    if (std::ranges::any_of(*offered, is_wanted))
      log_event(Severity::info, "ids_fetched", {{"from", question.name.server}});
    const auto is_filled = [&](book::SpillRange gap) { return spill::is_covered(gap, *offered); };
    if (std::ranges::all_of(gaps, is_filled)) break;
  }
  return any;
}

bool CatchUp::is_ready() const {
  const std::lock_guard lock(mutex_);
  return copy_ != nullptr;
}

void CatchUp::look(const std::optional<replicate::Node::CatchUp>& wanted, const OwnLog& own) {
  std::unique_ptr<CopyTarget> late;
  {
    const std::lock_guard lock(mutex_);
    if (is_fetching_) return;
    if (copy_ && !may_install(offered_by(copy_->begin()), own)) late = std::move(copy_);
    if (copy_) return;
  }
  if (late) {
    late.reset();
    (void)!journal::discard_copy(*node_.storage);
    log_event(Severity::warn, "copy_discarded", {{"last_index", own.last_index}});
  }
  if (!wanted && std::exchange(failures_, 0) != 0) clear_trouble("catch_up_failing");
  if (wanted && base::monotonic_ns() >= next_ns_) begin(*wanted, own);
}

Result<void> CatchUp::fetch(const CatchUpQuestion& question) {
  const int64_t begun = base::monotonic_ns();
  const auto before = segments_before_copy(*node_.storage);
  if (!before) return before.error();
  std::vector<book::SpillRange> runs;
  auto fetched = fetch_book(*node_.storage, keys(), question,
                            {.journal_id = node_.state.journal_id,
                             .shape = node_.shape,
                             .segments_before = *before,
                             .segment_bytes = segment_bytes_,
                             .must_stop = question.channel.must_stop},
                            runs);
  if (!fetched) return fetched.error();
  tell_fetched(question.name.server, **fetched, begun);
  const std::lock_guard lock(mutex_);
  copy_ = std::move(*fetched);
  copy_runs_ = std::move(runs);
  return {};
}

// A server that is busy with other nodes will have time later.
void CatchUp::note_failure(uint64_t from, const Error& error) {
  log_event(Severity::warn, "copy_failed", {{"from", from}, {"error", error.message()}});
  if (error.code == Code::backpressure || ++failures_ < kFailuresTolerated) return;
  raise_trouble({.name = "catch_up_failing",
                 .text = "this host needs a copy of the book from the leader, and keeps failing to "
                         "get one. The event copy_failed in its log has the reason"});
}

void CatchUp::begin(const replicate::Node::CatchUp& wanted, const OwnLog& own) {
  join();
  {
    const std::lock_guard lock(mutex_);
    if (is_stopping_) return;
    is_fetching_ = true;
  }
  CatchUpQuestion question = question_of(config_, node_, wanted.leader, own);
  question.channel.must_stop = [this] { return must_stop(); };
  log_event(Severity::info, "copy_asked_for",
            {{"from", wanted.leader.id},
             {"last_index", own.last_index},
             {"base_index", wanted.base_index}});
  const auto work = [this, question] {
    if (const auto fetched = fetch(question); !fetched && !must_stop())
      note_failure(question.name.server, fetched.error());
    const std::lock_guard lock(mutex_);
    is_fetching_ = false;
  };
  next_ns_ = base::monotonic_ns() + kRetryNs;
  auto thread = try_start_thread({"fetcher", Haste::work, work});
  const std::lock_guard lock(mutex_);
  if (thread)
    fetcher_ = std::move(*thread);
  else
    is_fetching_ = false;
}

Result<bool> CatchUp::install(const OwnLog& own) {
  const std::unique_ptr<CopyTarget> copy = [this] {
    const std::lock_guard lock(mutex_);
    return std::move(copy_);
  }();
  if (!copy || !may_install(offered_by(copy->begin()), own)) {
    if (auto discarded = journal::discard_copy(*node_.storage); !discarded)
      return discarded.error();
    return false;
  }
  if (auto installed = put_in_place(*node_.storage, *copy, copy_runs_); !installed)
    return installed.error();
  return true;
}

// --- a new node ---

Result<Left> join_cluster(const ClusterConfig& config, uint64_t segment_bytes,
                          const transport::ClusterKeys& keys, const CatchUp::Node& node,
                          const StopSignal& stop) {
  // Asked one after the other, for ever: until then there is nothing to serve.
  for (size_t turn = 0;; ++turn) {
    const raft::Server& server = config.nodes[turn % config.nodes.size()];
    if (server.id == config.node) continue;
    bool is_told_to_stop = false;
    CatchUpQuestion question = question_of(config, node, server, {});
    question.channel.must_stop = [&] { return is_told_to_stop |= stop.has_come_within(0); };
    if (turn < config.nodes.size())
      log_event(Severity::info, "copy_asked_for", {{"from", server.id}, {"last_index", 0}});
    const int64_t begun = base::monotonic_ns();
    std::vector<book::SpillRange> runs;
    auto copy = fetch_book(*node.storage, keys, question,
                           {.journal_id = node.state.journal_id,
                            .shape = node.shape,
                            .segments_before = 0,
                            .segment_bytes = segment_bytes,
                            .must_stop = question.channel.must_stop},
                           runs);
    if (is_told_to_stop) return Left::stopped;
    if (copy) {
      tell_fetched(server.id, **copy, begun);
      clear_troubles("copy_failed");
      if (auto installed = put_in_place(*node.storage, **copy, runs); !installed)
        return installed.error();
      return Left::to_reopen;
    }
    raise_trouble(
        {.name = "copy_failed",
         .subject = std::to_string(server.id),
         .severity = Severity::warn,
         .text =
             "this node is waiting for a copy of the book (" + copy.error().detail +
             "). Check that a member of the cluster is running, with the same key and cluster.id"},
        {{"from", server.id}, {"error", copy.error().message()}});
    if (copy.error().code == Code::foreign_journal || is_of_own_disk(copy.error()))
      return copy.error();
    if (stop.has_come_within(kRetryNs)) return Left::stopped;
  }
}

}  // namespace casbook::daemon
