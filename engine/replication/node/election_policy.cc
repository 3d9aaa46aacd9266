#include "node/election_policy.h"

namespace casbook::replicate {
namespace {

constexpr int64_t kSettlingNsMin = 5000 * base::kNsPerMs;
constexpr int64_t kSettlingElectionTimeouts = 10;
constexpr int64_t kUnreachedNs = 500 * base::kNsPerMs;
constexpr int64_t kTransferPauseNsMax = 600'000 * base::kNsPerMs;

}  // namespace

int64_t PreferredLeader::settling_ns() const {
  return std::max(kSettlingNsMin, kSettlingElectionTimeouts * node_.election_timeout_ns());
}

uint64_t PreferredLeader::find_unreached() const {
  static_assert(raft::kServersMax <= 64);
  const std::vector<Server>& members = node_.rules().committed_configuration().servers;
  const int64_t since_ns = node_.now_ns - std::max(kUnreachedNs, node_.election_timeout_ns());
  uint64_t unreached = 0;
  for (size_t i = 0; i < members.size(); ++i)
    if (members[i].id != node_.options.self.id &&
        node_.transport->reached_ns(members[i].id) < since_ns)
      unreached |= uint64_t{1} << i;
  return unreached;
}

void PreferredLeader::tick_as_follower(uint64_t leader, bool is_fit) {
  if (leader != 0) transfer_pause_ns_ = next_transfer_ns_ = 0;
  if (node_.options.preferred_leader != node_.options.self.id) return;
  const std::pair followed(leader, node_.rules().term());
  if (std::exchange(followed_, followed) != followed || leader == 0 || !is_fit)
    fit_since_ns_ = node_.now_ns;
  if (node_.now_ns < std::max(fit_since_ns_ + settling_ns(), next_request_ns_)) return;
  next_request_ns_ = node_.now_ns + node_.heartbeat_ns();
  if (const uint64_t unreached = find_unreached(); unreached != 0)
    return node_.send({leader, LeadWantedWithout{followed.second, unreached}});
  node_.send({leader, LeadWanted{followed.second}});
}

std::optional<MemberRequest> PreferredLeader::judge_request(uint64_t from, const Message& message) {
  const auto* const partial = std::get_if<LeadWantedWithout>(&message);
  if (!partial && !std::holds_alternative<LeadWanted>(message)) return std::nullopt;
  if (partial && (partial->unreached & ~find_unreached()) != 0) return std::nullopt;
  const raft::Rules& rules = node_.rules();
  if (from != node_.options.preferred_leader || node_.now_ns < next_transfer_ns_ ||
      !node_.membership.is_idle() || !rules.configuration().has_voter(from) ||
      rules.match_index(from) + Membership::kLagMax < node_.log.last_index())
    return std::nullopt;
  transfer_pause_ns_ =
      std::max(settling_ns(), std::min(2 * transfer_pause_ns_, kTransferPauseNsMax));
  next_transfer_ns_ = node_.now_ns + transfer_pause_ns_;
  return MemberRequest{
      .kind = MemberRequest::Kind::transfer, .id = from, .until_ns = node_.now_ns + settling_ns()};
}

}  // namespace casbook::replicate
