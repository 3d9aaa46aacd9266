#include "node/preferred_leader.h"

namespace casbook::replicate {

namespace {

constexpr int64_t kSettlingNsMin = 5000 * base::kNsPerMs;
constexpr int64_t kSettlingElectionTimeouts = 10;
constexpr int64_t kTransferPauseNsMax = 600'000 * base::kNsPerMs;

}  // namespace

int64_t PreferredLeader::settling_ns() const {
  return std::max(kSettlingNsMin, kSettlingElectionTimeouts * node_.election_timeout_ns());
}

void PreferredLeader::tick_as_follower(uint64_t leader, bool is_fit) {
  if (node_.options.preferred_leader != node_.options.self.id) return;
  const std::pair followed(leader, node_.rules().term());
  if (std::exchange(followed_, followed) != followed || leader == 0 || !is_fit)
    fit_since_ns_ = node_.now_ns;
  if (node_.now_ns < std::max(fit_since_ns_ + settling_ns(), next_request_ns_)) return;
  next_request_ns_ = node_.now_ns + node_.heartbeat_ns();
  node_.send({leader, LeadWanted{followed.second}});
}

std::optional<MemberRequest> PreferredLeader::judge_request(uint64_t from) {
  const raft::Rules& rules = node_.rules();
  if (std::exchange(transfer_term_, rules.term()) != rules.term()) {
    transfer_pause_ns_ = settling_ns();
    next_transfer_ns_ = 0;
  }
  if (from != node_.options.preferred_leader || node_.now_ns < next_transfer_ns_ ||
      !node_.membership.is_idle() || !rules.configuration().has_voter(from) ||
      rules.match_index(from) + Membership::kLagMax < node_.log.last_index())
    return std::nullopt;
  next_transfer_ns_ = node_.now_ns + transfer_pause_ns_;
  transfer_pause_ns_ = std::min(2 * transfer_pause_ns_, kTransferPauseNsMax);
  return MemberRequest{.kind = MemberRequest::Kind::transfer,
                       .id = from,
                       .until_ns = node_.now_ns + 4 * node_.election_timeout_ns()};
}

}  // namespace casbook::replicate
