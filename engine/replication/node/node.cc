#include "node/node.h"

#include "arena/bad_block.h"
#include "base/probe.h"
#include "base/trace.h"
#include "journal/resize_order.h"

namespace casbook::replicate {

using base::kNsPerMs;

namespace {

constexpr int64_t kRefusedNs = 300 * kNsPerMs;
// After this many election timeouts without a leader, a node accepts removed members again.
constexpr int64_t kLonely = 4;
// The longest that the file `runs` may lag behind the commit index. It is shorter while a voter is
// away, because one rolled-back disk can then elect a leader that lacks the latest entries.
constexpr int64_t kProofLagNs = 1000 * kNsPerMs, kProofLagDegradedNs = 100 * kNsPerMs;

}  // namespace

Node::Node(const NodeOptions& options, const NodeStart& start, transport::PeerDisks disks)
    : disks_(std::move(disks)),
      context_{.options = options,
               .log = start.log,
               .book = start.book,
               .consensus{start.storage, start.state, start.log, options.write},
               .runs{start.storage, start.log}} {
  transport::TransportOptions link = options.transport;
  link.storage_id = start.state.storage_id, link.disks = &disks_, link.runs = &context_.runs;
  context_.transport = std::make_unique<transport::Transport>(
      link, start.keys, start.network, start.log,
      [this](uint64_t from, Message&& message) { inbox_.emplace_back(from, std::move(message)); });
  if (!start.needs_rebuild) context_.standing.follow_from(start.applied);
}

Result<std::unique_ptr<Node>> Node::open(const NodeOptions& options, const NodeStart& start,
                                         int64_t now_ns) {
  auto disks = transport::PeerDisks::open(start.storage);
  if (!disks) return disks.error();
  auto node = std::unique_ptr<Node>(new Node(options, start, std::move(*disks)));
  NodeContext& parts = node->context_;
  parts.now_ns = now_ns;
  auto done = parts.runs.open(start.state.cluster, start.state.storage_id, options.transport.boot);
  if (done)
    done = parts.consensus.recover(options.consensus, options.configuration, start.applied, now_ns);
  if (done) done = node->settle();
  if (!done) return done.error();
  // The operator's file is tried first: a peer may have moved since the log named it.
  for (const Server& server : options.configuration.servers)
    parts.transport->locate(server.id, server.address, now_ns);
  return node;
}

// --- events ---

Result<void> Node::receive(std::span<const std::byte> datagram, int64_t now_ns) {
  context_.now_ns = now_ns;
  context_.transport->receive(datagram, now_ns);
  if (auto done = deliver_inbox(); !done) return done;
  return context_.consensus.write_due(now_ns);
}

Result<void> Node::tick(int64_t now_ns) {
  context_.now_ns = now_ns;
  context_.transport->tick(now_ns);
  if (auto done = deliver_inbox(); !done || refused_since_ns_ != 0) return done;
  if (now_ns >= rules().deadline_ms() * kNsPerMs) (void)context_.consensus.timeout(now_ns);
  if (auto done = settle(); !done) return done;
  if (leadership_) leadership_->tick();
  if (following_) following_->tick();
  history_.tick();
  maintain_preferred_leader();
  note_progress_of_disk();
  forgive_removed();
  if (auto done = maintain_members(); !done) return done;
  replace_sealed_term();
  return end_event();
}

int64_t Node::deadline_ns() const {
  int64_t deadline = transport().deadline_ns();
  if (refused_since_ns_ != 0) return std::min(deadline, context_.now_ns + 10 * kNsPerMs);
  if (!context_.membership.is_idle()) deadline = std::min(deadline, context_.now_ns + kNsPerMs);
  if (leadership_) deadline = std::min(deadline, leadership_->deadline_ns());
  if (following_) deadline = std::min(deadline, following_->deadline_ns());
  return std::min({deadline, relay_.deadline_ns(), context_.consensus.deadline_ns()});
}

Result<bool> Node::collect(int64_t now_ns) {
  context_.now_ns = now_ns;
  if (consensus().failure()) return *consensus().failure();
  auto collected = leadership_ ? leadership_->collect() : false;
  if (!collected) return collected;
  auto done = *collected ? end_event() : context_.consensus.write_due(now_ns);
  return done ? collected : done.error();
}

Result<void> Node::disk_moved(int64_t now_ns) {
  context_.now_ns = now_ns;
  if (auto done = context_.consensus.write_due(now_ns); !done) return done;
  if (auto done = context_.consensus.note_synced(now_ns); !done) return done;
  if (following_) following_->tick();
  return end_event();
}

Result<void> Node::write_at_once(int64_t now_ns) {
  context_.consensus.write_delay().ask_up_to(UINT64_MAX);
  return disk_moved(now_ns);
}

Result<void> Node::set_able(bool is_able, int64_t now_ns) {
  context_.now_ns = now_ns, is_able_ = is_able;
  note_progress_of_disk();
  return end_event();
}

void Node::seal_term() {
  if (leadership_ && standing() == Standing::leading) leadership_->seal();
}

Result<bool> Node::compacted(uint64_t index, int64_t now_ns) {
  context_.now_ns = now_ns;
  const bool is_compacted = static_cast<bool>(context_.consensus.compact(index, now_ns));
  if (auto done = settle(); !done) return done.error();
  return is_compacted;
}

// --- messages ---

Result<void> Node::deliver_inbox() {
  auto done = check_own_disk();
  // A handshake may have revealed that a follower restarted, or that this disk was rolled back.
  if (done && refused_since_ns_ == 0 && context_.transport->take_handshakes()) {
    history_.tick();
    done = settle();
  }
  for (auto& [from, message] : inbox_)
    if (done && refused_since_ns_ == 0) done = deliver(from, std::move(message));
  inbox_.clear();
  return done;
}

Result<void> Node::deliver(uint64_t from, Message&& message) {
  if (const auto* const frame = std::get_if<CallData>(&message)) {
    deliver_call_data(from, *frame);
    return settle();
  }
  if (const auto* const notice = std::get_if<DiskNotice>(&message)) history_.note(from, *notice);
  if (const auto* const answer = std::get_if<HistoryAnswer>(&message)) {
    auto held = history_.judge(from, *answer);
    if (leadership_ && history_.is_refusing()) leadership_->stop_payments();
    return held ? deliver_to_rules(from, std::move(*held)) : settle();
  }
  if (!std::holds_alternative<Offer>(message))
    if (auto rpc = take_rpc(message)) return deliver_to_rules(from, std::move(*rpc));
  const uint64_t term = term_of(message);
  if (leadership_ && leadership_->term() == term) {
    if (const auto* const question = std::get_if<HistoryQuestion>(&message))
      history_.answer(from, *question);
    if (const auto transfer = preferred_.judge_request(from, message))
      (void)context_.membership.ask(*transfer, membership_view());
    leadership_->receive(from, message);
  } else if (following_ && following_->is_of(from, term)) {
    following_->receive(std::move(message));
  }
  return settle();
}

// Drops a message that violates the protocol. A fatal error is reported by settle().
Result<void> Node::deliver_to_rules(uint64_t from, raft::Rpc&& rpc) {
  auto* const append = std::get_if<AppendEntries>(&rpc);
  if (append && !history_.admit(from, *append)) return {};
  if (std::holds_alternative<raft::VoteRequest>(rpc) &&
      (context_.runs.is_older() || history_.is_refusing()))
    return {};
  raft::Consensus& consensus = context_.consensus;
  const bool is_accepted =
      consensus.receive(from, rpc, context_.now_ns) && !consensus.has_rejection();
  if (auto done = settle(); !done || !is_accepted) return done;
  if (const auto* const result = std::get_if<AppendResult>(&rpc))
    if (leadership_ && leadership_->term() == result->term) leadership_->receive(from, *result);
  if (!append || !following_ || !following_->is_of(from, append->term)) return {};
  // Start the disk write first if a caller waits for it. Otherwise acknowledge first.
  if (consensus.write_delay().is_awaited())
    if (auto done = consensus.write_due(context_.now_ns); !done) return done;
  following_->receive(std::move(*append));
  return {};
}

// --- the end of each event ---

// All Raft messages are sent from here. By now the term, vote and entries have been stored, and a
// deposed leader seals its term before anything is sent (B3).
Result<void> Node::settle() {
  if (!consensus().failure()) change_role();
  if (consensus().failure()) return *consensus().failure();
  if (auto done = name_peers(); !done) return done;
  std::vector<Outgoing> messages;
  for (raft::OutgoingRpc& rpc : context_.consensus.take_messages())
    messages.push_back(transport::to_outgoing(std::move(rpc)));
  if (leadership_) leadership_->complete(messages);
  exchange_calls(messages);
  if (!messages.empty()) context_.transport->send(messages, context_.now_ns);
  if (following_) current_ns_ = std::max(current_ns_, following_->current_ns());
  if (leadership_ && standing() == Standing::leading)
    current_ns_ = std::max(current_ns_, leadership_->current_ns());
  context_.standing.publish_leader(leader());
  context_.standing.publish_reached(leadership_ ? leadership_->quorum_index() : 0);
  term_pace_.note(rules().term(), context_.now_ns);
  // An election that used the last pacing token is allowed to finish.
  const bool is_standing =
      rules().role() == Role::candidate &&
      context_.now_ns - term_pace_.changed_ns() < rules().election_timeout_ms() * kNsPerMs;
  context_.consensus.set_may_lead(wants_to_lead() && standing() != Standing::sealed &&
                                  (is_standing || !is_pacing_elections()));
  return {};
}

// Sends before it writes, so that the followers write in parallel with this node.
Result<void> Node::end_event() {
  disk_watch_.note(consensus().synced_index(), context_.log.last_index(), context_.now_ns);
  // Only if the others commit without this disk does the cluster have a better leader.
  const bool is_left_behind =
      disk_watch_.is_stalled() && rules().commit_index() > consensus().synced_index();
  if (leadership_ && (!wants_to_lead() || is_left_behind)) leadership_->hand_over();
  if (auto done = settle(); !done) return done;
  return context_.consensus.write_due(context_.now_ns);
}

void Node::change_role() {
  const Role role = rules().role();
  const uint64_t term = rules().term();
  if (traced_ != std::pair(role, term)) {
    traced_ = {role, term};
    CASBOOK_TRACE(elect, context_.options.self.id, term, static_cast<uint32_t>(role));
  }
  if (leadership_ && (role != Role::leader || leadership_->term() != term)) {
    leadership_.reset(), ++counts_.step_downs;
    context_.standing.step_down();
  }
  if (role == Role::leader && !leadership_) leadership_.emplace(context_), ++counts_.elections;
  if (leadership_) leadership_->followers().refresh();
  const auto leader = role == Role::follower ? rules().leader() : std::nullopt;
  if (!leader)
    following_.reset();
  else if (!following_ || !following_->is_of(leader->id, term))
    following_.emplace(context_, leader->id);
}

bool Node::wants_to_lead() const {
  return is_able_ && !context_.runs.is_older() && !history_.is_refusing() &&
         (!book().quarantine() || base::mutated(base::Mutant::quarantined_stands));
}

bool Node::may_stand_again() const {
  const Configuration& members = rules().configuration();
  return standing() == Standing::leading && wants_to_lead() && !is_pacing_elections() &&
         rules().term() < kTermMax && members.voters() > 1 &&
         members.has_voter(context_.options.self.id);
}

// A sealed term never reopens, so a leader whose hand-over has failed needs the next one.
void Node::replace_sealed_term() {
  if (!leadership_ || !leadership_->is_sealed() || !may_stand_again()) return;
  if (context_.membership.holds_payments() || rules().is_transferring()) return;
  if (context_.book.end_lsn() > context_.log.next_lsn() ||
      consensus().settled_index() < context_.log.last_index())
    return;
  context_.consensus.set_may_lead(true);
  (void)context_.consensus.stand_again(context_.now_ns);  // settle() reports a failure.
}

void Node::maintain_preferred_leader() {
  const bool is_current = context_.now_ns - current_ns_ < 2 * context_.election_timeout_ns();
  preferred_.tick_as_follower(following_ ? following_->leader() : 0,
                              is_current && wants_to_lead() && standing() == Standing::following);
}

// --- disks ---

// A node with a new disk under an old ID could vote twice and lose acknowledged entries. It stops
// participating at once, and fails after a delay that lets its peers learn the reason.
Result<void> Node::check_own_disk() {
  if (disks_.failure()) return *disks_.failure();
  const uint64_t by = transport().refused_by();
  if (by == 0) return {};
  if (refused_since_ns_ == 0) refused_since_ns_ = context_.now_ns;
  if (context_.now_ns - refused_since_ns_ < kRefusedNs) return {};
  return Error{.code = Code::foreign_journal,
               .detail = "node " + std::to_string(by) + " knows node " +
                         std::to_string(context_.options.self.id) +
                         " with another disk. A host that has lost its journal needs a new node "
                         "ID: follow 'Loss of a disk' in runbook.md"};
}

void Node::note_progress_of_disk() {
  const Configuration& members = rules().configuration();
  const bool is_degraded = std::ranges::any_of(members.servers, [this](const Server& server) {
    return server.is_voter() && server.id != context_.options.self.id &&
           !context_.is_there(server.id);
  });
  // The next start may skip these entries (raft/log_start.h), so none may have unsaved members.
  const uint64_t saved_index =
      members == rules().committed_configuration() ? UINT64_MAX : rules().commit_index();
  context_.runs.note_committed(std::min(consensus().settled_index(), saved_index),
                               context_.now_ns + (is_degraded ? kProofLagDegradedNs : kProofLagNs));
  // A single voter has no leader to catch up with.
  if (context_.runs.is_older() &&
      (following_ ? following_->has_caught_up() : leadership_ && members.voters() == 1))
    context_.runs.note_caught_up();
}

// --- the book's tasks ---

bool Node::has_task() const {
  if (standing() == Standing::following)
    return leadership_ || (following_ && following_->is_comparison_due());
  return book().needs_rebuild() || (leadership_ && leadership_->is_digest_due());
}

Task Node::next_task() {
  if (book().needs_rebuild()) {
    const uint64_t index = std::max(consensus().settled_index(), context_.runs.committed_index());
    return {.kind = Task::Kind::rebuild, .committed = context_.log.position_at(index)};
  }
  if (leadership_ && leadership_->is_digest_due()) return leadership_->plan_digest();
  if (standing() != Standing::following) return {};
  if (following_ && following_->is_comparison_due()) return following_->next_comparison();
  return context_.standing.next_task();
}

Result<void> Node::finish(const Task& task, const Result<void>& done, int64_t now_ns) {
  context_.now_ns = now_ns;
  ReplicaState& standing = context_.standing;
  if (!done) {
    const Code code = done.error().code;
    if (task.kind == Task::Kind::rebuild || (code != Code::quarantined && code != Code::damaged))
      return done;
    if (arena::is_bad_block(done.error())) return done;  // The book in memory is not at fault.
    standing.enter_quarantine({.error = done.error()});
  } else if (task.kind == Task::Kind::apply) {
    standing.note_applied(task.entry->index);
    if (journal::decode_resize_order(task.entry->body)) standing.follow_from(task.entry->index);
  } else if (task.kind == Task::Kind::promote) {
    standing.note_promoted();
    if (leadership_) leadership_->publish_lead();
  } else if (task.kind == Task::Kind::rebuild) {
    standing.follow_from(context_.log.applied_index(context_.book.end_lsn()));
  } else if (task.kind == Task::Kind::digest && leadership_ &&
             leadership_->term() == task.made.term) {
    ++counts_.digests, counts_.digest_position = task.made.position;
    leadership_->send_digest(task.made);
  } else if (task.kind == Task::Kind::compare && following_) {
    ++counts_.digests;
    if (task.compared.answer.differing == DigestAnswer::kNothing)
      counts_.digest_position = task.compared.divergence.position;
    following_->send_comparison(task.compared);
  }
  return settle();
}

Result<void> Node::quarantine(int64_t now_ns) {
  context_.now_ns = now_ns;
  context_.standing.enter_quarantine({});
  return settle();
}

Result<void> Node::end_quarantine(int64_t now_ns) {
  context_.now_ns = now_ns;
  context_.standing.leave_quarantine(context_.log.applied_index(context_.book.end_lsn()));
  if (following_) following_->forget_digests();
  return settle();
}

// --- members ---

// Sets the peers to the members of the latest and of the last committed configuration, or to those
// of the configuration file if there are none. Each peer's ID stays pinned to one disk.
Result<void> Node::name_peers() {
  decltype(named_) now{rules().configuration_version(), {}};
  if (leadership_) now.second = leadership_->followers().leaving();
  if (now == named_) return {};
  named_ = now;
  std::vector<Server> servers = rules().committed_configuration().servers;
  std::ranges::copy(rules().configuration().servers, std::back_inserter(servers));
  if (servers.empty()) servers = context_.options.configuration.servers;
  std::vector<uint64_t>& peers = now.second;
  for (const Server& server : servers)
    if (server.id != context_.options.self.id) peers.push_back(server.id);
  context_.transport->set_peers(peers, context_.now_ns);
  for (const Server& server : servers)
    context_.transport->locate(server.id, server.address, context_.now_ns);
  return disks_.keep_only(peers);
}

// This node's log may end with the removal of a member that has since rejoined and now leads.
void Node::forgive_removed() {
  const bool is_led = leadership_ || following_;
  if (is_led || leaderless_since_ns_ == 0) leaderless_since_ns_ = is_led ? 0 : context_.now_ns;
  if (is_led || context_.now_ns - leaderless_since_ns_ < kLonely * context_.election_timeout_ns())
    return;
  context_.transport->forgive_removed();
  leaderless_since_ns_ = context_.now_ns;
}

Result<uint64_t> Node::ask(const MemberRequest& request, int64_t now_ns) {
  context_.now_ns = now_ns;
  return context_.membership.ask(request, membership_view());
}

Result<void> Node::maintain_members() {
  // Progress: each step is executed or refused, and the number of waiting requests is bounded.
  while (leadership_ || !context_.membership.is_idle()) {
    const MembershipStep step = context_.membership.next(membership_view());
    if (step.kind == MembershipStep::Kind::none || !leadership_) break;
    leadership_->carry_out(step);
    if (auto done = settle(); !done) return done;
  }
  return {};
}

MembershipView Node::membership_view() const {
  const Server& self = context_.options.self;
  return {.self = self.id,
          .term = rules().term(),
          .commit = rules().commit_index(),
          .last_index = context_.log.last_index(),
          .leads = leadership_.has_value(),
          .may_change = standing() == Standing::leading && rules().may_change(),
          .is_transferring = rules().is_transferring(),
          .is_drained = context_.book.end_lsn() <= context_.log.next_lsn(),
          .may_seal = leadership_ && !leadership_->is_sealed() && may_stand_again(),
          .is_sealed = leadership_ && leadership_->is_sealed(),
          .configuration = rules().configuration(),
          .leader = leader(),
          .match = [this](uint64_t node) { return rules().match_index(node); },
          .is_there = [this](uint64_t node) { return context_.is_there(node); },
          .is_heard_after = [this](uint64_t node,
                                   int64_t ns) { return transport().heard_ns(node) > ns; },
          .term_at = [this](uint64_t index) { return context_.log.term_at(index); },
          .now_ns = context_.now_ns,
          .election_timeout_ns = context_.election_timeout_ns(),
          .address_of =
              [this, &self](uint64_t node) {
                return node == self.id ? self.address : transport().introduced_at(node);
              }};
}

// --- status ---

std::optional<Server> Node::leader() const {
  if (leadership_) return context_.options.self;
  auto leader = rules().leader();
  if (!leader && history_.unresponsive_leader() != 0)
    leader = Server{history_.unresponsive_leader(), {}};
  if (!leader) return leader;
  // The log may not have the leader yet, or not its new address.
  if (std::string address = transport().address_of(leader->id); !address.empty())
    leader->address = std::move(address);
  return leader;
}

std::optional<Node::CatchUp> Node::catch_up_wanted() const {
  const uint64_t base = following_ ? following_->missing_base() : 0;
  const auto from = leader();
  if (base == 0 || !from || from->address.empty()) return std::nullopt;
  return CatchUp{*from, base};
}

std::vector<Node::MemberState> Node::nodes() const {
  std::vector<MemberState> all{{.id = context_.options.self.id,
                                .received_index = context_.log.last_index(),
                                .synced_index = consensus().synced_index(),
                                .heard_ns = context_.now_ns}};
  for (const Server& server : rules().configuration().servers) {
    if (server.id == all.front().id)
      all.front().role = server.role;
    else
      all.push_back(
          {.id = server.id,
           .received_index = leadership_ ? leadership_->followers().received_index(server.id) : 0,
           .synced_index = rules().match_index(server.id),
           .heard_ns = transport().heard_ns(server.id),
           .role = server.role});
  }
  return all;
}

}  // namespace casbook::replicate
