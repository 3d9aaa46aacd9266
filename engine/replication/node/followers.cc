#include "node/followers.h"

#include "base/probe.h"

namespace casbook::replicate {

using base::Mutant;
using base::mutated;

namespace {
constexpr int64_t kRemovalNotices = 10;  // election timeouts
}  // namespace

void Followers::refresh() {
  const Configuration& members = node_.rules().configuration();
  std::erase_if(followers_, [&](const auto& follower) {
    if (members.find(follower.first)) return false;
    leaving_[follower.first] = {
        .match = follower.second.result.last_index,
        .index = node_.log.last_index(),
        .until_ns = node_.now_ns + kRemovalNotices * node_.election_timeout_ns()};
    return true;
  });
  bool has_stale_match = false;
  for (const Server& server : members.servers) {
    if (server.id == node_.options.self.id) continue;
    Follower& follower = followers_[server.id];
    if (const uint64_t boot = node_.transport->boot_of(server.id); boot != follower.boot) {
      follower = {.boot = boot};
      laggards_.began_anew(server.id, node_.now_ns);
      has_stale_match |= node_.rules().match_index(server.id) != 0;
    }
    follower.is_voter = server.is_voter();
  }
  if (has_stale_match) (void)node_.consensus.forget_matches(node_.now_ns);
}

void Followers::note_received(uint64_t from, const Received& received) {
  const auto found = followers_.find(from);
  if (found == followers_.end()) return;
  Follower& follower = found->second;
  follower.received = std::max(follower.received, received.index);
  follower.round = std::max(follower.round, received.round);
  note_lag(from, follower);
  prove_contact(from, follower);
}

void Followers::note_applied(uint64_t from, uint64_t index) {
  const auto found = followers_.find(from);
  if (found == followers_.end()) return;
  found->second.applied = index;
  note_lag(from, found->second);
}

void Followers::note_lag(uint64_t from, const Follower& follower) {
  const uint64_t received = received_index(from);
  if (received == 0) return;
  laggards_.note_unreceived(from, node_.log.bytes_behind(received), node_.now_ns);
  const uint64_t applied = std::min(received, follower.applied);
  laggards_.note_unapplied(from, node_.log.bytes_behind(applied), node_.now_ns);
}

// Repeats the follower's last result to the Rules. A follower with a stalled disk sends no new
// results, and the Rules would otherwise consider it unreachable.
void Followers::prove_contact(uint64_t from, Follower& follower) {
  if (follower.result.term == 0 || node_.now_ns - follower.heard_ns < node_.heartbeat_ns()) return;
  follower.heard_ns = node_.now_ns;
  (void)node_.consensus.receive(from, follower.result, node_.now_ns);
}

void Followers::note_result(uint64_t from, const AppendResult& result) {
  if (result.rejected != 0) return;
  if (const auto found = followers_.find(from); found != followers_.end())
    found->second.result = result, found->second.heard_ns = node_.now_ns;
  if (const auto found = leaving_.find(from);
      found != leaving_.end() && result.last_index >= found->second.index)
    leaving_.erase(found);
  node_.runs.note_synced(from, std::min(result.last_index, node_.rules().commit_index()));
}

uint64_t Followers::received_index(uint64_t node) const {
  const auto found = followers_.find(node);
  if (found == followers_.end()) return 0;
  return std::max(found->second.received, node_.rules().match_index(node));
}

template <class Value>
uint64_t Followers::majority_of(uint64_t own, bool do_all_count, Value value_of) const {
  std::array<uint64_t, raft::kServersMax> values{};
  size_t count = 0;
  if (node_.rules().configuration().has_voter(node_.options.self.id)) values[count++] = own;
  for (const auto& [id, follower] : followers_)
    if (follower.is_voter || do_all_count) values[count++] = value_of(id);
  std::ranges::sort(values, std::greater<>());
  return values[count / 2];
}

uint64_t Followers::majority_in_memory() const {
  return majority_of(node_.log.last_index(), mutated(Mutant::quorum_counts_standby),
                     [this](uint64_t id) { return received_index(id); });
}

uint64_t Followers::majority_round(uint64_t own) const {
  if (mutated(Mutant::round_unproven)) return own;
  return majority_of(own, false, [this](uint64_t id) { return followers_.at(id).round; });
}

std::vector<uint64_t> Followers::voters() const {
  std::vector<uint64_t> ids;
  for (const auto& [id, follower] : followers_)
    if (follower.is_voter) ids.push_back(id);
  return ids;
}

void Followers::spare_laggards(std::vector<Outgoing>& messages) const {
  const uint64_t commit = node_.rules().commit_index();
  for (size_t i = 0, count = messages.size(); i < count; ++i) {
    auto* const append = std::get_if<AppendEntries>(&messages[i].message);
    if (!append || append->count == 0 || !laggards_.is_out(messages[i].to)) continue;
    append->count = 0;
    messages.push_back({messages[i].to, Offer{append->term, commit, node_.log.term_at(commit)}});
  }
}

void Followers::offer_copies(std::vector<Outgoing>& messages) const {
  const uint64_t base = node_.log.base_index();
  for (const auto& [id, follower] : followers_) {
    const uint64_t index = received_index(id);
    if (index != 0 && index < base && !mutated(Mutant::offer_dropped))
      messages.push_back({id, Offer{node_.rules().term(), base, node_.log.term_at(base)}});
  }
}

void Followers::notify_removed(uint64_t round) {
  std::erase_if(leaving_, [this](const auto& one) {
    return one.second.until_ns <= node_.now_ns || followers_.contains(one.first);
  });
  const uint64_t commit = node_.rules().commit_index();
  for (auto& [id, one] : leaving_) {
    const uint64_t prev = one.match && one.match < one.index ? one.match : one.index - 1;
    if (commit < one.index || node_.now_ns < one.next_ns || node_.log.term_at(prev) == 0) continue;
    one.next_ns = node_.now_ns + node_.heartbeat_ns();
    node_.send({id, AppendEntries{.term = node_.rules().term(),
                                  .prev_index = prev,
                                  .prev_term = node_.log.term_at(prev),
                                  .commit = commit,
                                  .count = static_cast<uint32_t>(one.index - prev),
                                  .entries = {},
                                  .round = round}});
  }
}

std::vector<uint64_t> Followers::leaving() const {
  std::vector<uint64_t> ids;
  ids.reserve(leaving_.size());
  for (const auto& [id, one] : leaving_) ids.push_back(id);
  return ids;
}

}  // namespace casbook::replicate
