#include "node/digest_judge.h"

#include <algorithm>

#include "base/probe.h"

namespace casbook::replicate {

namespace {

constexpr size_t kSentKept = 32;
constexpr int64_t kSecond = 1'000'000'000;
// So long a difference is looked at without a majority; and after so long without one it is new.
constexpr int64_t kUndecidedMax = 2 * kSecond, kSuspicionKept = kSecond;

bool is_equal_at(const DigestAnswer& answer, uint8_t what) {
  return what == DigestAnswer::kEntries ? answer.are_entries_equal : answer.equal >> what & 1;
}

// Of the leader that made the digest, where the claim is right.
Divergence divergence_of(const Digest& digest, const DigestAnswer& claim) {
  Divergence divergence;
  if (claim.differing < digest.blocks.size())
    divergence = locate_cells(digest.first_unit + uint64_t{claim.differing} * kDigestBlockUnits,
                              claim.sums, digest.blocks[claim.differing].sums);
  else
    divergence = locate_entries(digest.entries_before, digest.index, claim.sums, digest.entries);
  divergence.position = digest.position, divergence.index = digest.index;
  return divergence;
}

}  // namespace

std::optional<DigestPlan> DigestJudge::plan(uint64_t index, Position position, uint32_t blocks_max,
                                            int64_t now_ns) {
  if (!may_plan(now_ns) || position.value == 0) return {};
  const uint32_t blocks = std::min(blocks_max, kDigestBlocksMax);
  const uint64_t bytes = uint64_t{blocks} * kDigestBlockUnits * commit::kUnitBytes;
  next_ns_ = now_ns + static_cast<int64_t>(static_cast<double>(bytes) /
                                           static_cast<double>(bytes_per_second_) * 1e9);
  is_out_of_turn_ = suspect_unit_.has_value();
  return DigestPlan{.term = term_,
                    .number = ++number_,
                    .index = index,
                    .position = position,
                    .first_unit = std::exchange(suspect_unit_, {}).value_or(next_unit_),
                    .blocks = blocks};
}

void DigestJudge::made(const Digest& digest) {
  if (!is_out_of_turn_) next_unit_ = unit_behind(digest);
  sent_.push_back({digest, {}});
  if (sent_.size() > kSentKept) sent_.pop_front();
}

// How many have there what the claim says, or what the leader has.
size_t DigestJudge::count_of(const Sent& sent, const DigestAnswer& claim, bool as_leader,
                             std::span<const uint64_t> voters) {
  return static_cast<size_t>(
      std::count_if(sent.answers.begin(), sent.answers.end(), [&](const auto& given) {
        const DigestAnswer& answer = given.second;
        if (std::ranges::find(voters, given.first) == voters.end()) return false;
        return as_leader ? is_equal_at(answer, claim.differing)
                         : answer.differing == claim.differing && answer.sums == claim.sums;
      }));
}

size_t DigestJudge::overrule(const Digest& digest, const DigestAnswer& claim, uint64_t voter) {
  if (claim.differing >= digest.blocks.size()) return 0;
  auto& voters = overruled_[digest.first_unit + uint64_t{claim.differing} * kDigestBlockUnits];
  voters.insert(voter);
  return voters.size();
}

void DigestJudge::suspect(const Digest& digest, const DigestAnswer& answer, int64_t now_ns) {
  if (suspected_since_ns_ == 0 || now_ns - suspected_last_ns_ > kSuspicionKept) {
    suspected_since_ns_ = now_ns;
    own_check_ = OwnCheck::none;
  }
  suspected_last_ns_ = now_ns;
  if (answer.differing < digest.blocks.size())
    suspect_unit_ = digest.first_unit + uint64_t{answer.differing} * kDigestBlockUnits;
}

DigestJudge::Judgement DigestJudge::answered(uint64_t from, const DigestAnswer& answer,
                                             std::span<const uint64_t> voters, int64_t now_ns) {
  Judgement judgement;
  const size_t majority = (voters.size() + 1) / 2 + 1;
  const auto sent = std::find_if(sent_.begin(), sent_.end(), [&](const Sent& s) {
    return s.digest.number == answer.number && s.digest.term == answer.term;
  });
  if (sent == sent_.end()) return judgement;
  if (answer.differing == DigestAnswer::kUnfit) {
    // The hosts that could confirm it may be down.
    if (std::ranges::find(voters, from) != voters.end() && unfit_.insert(from).second)
      own_check_ = OwnCheck::awaited;
    judgement.is_leader_odd = unfit_.size() >= majority;
    judgement.divergence = {.kind = Divergence::Kind::entry,
                            .position = sent->digest.position,
                            .index = sent->digest.index,
                            .first = answer.sums.plain,
                            .last = answer.sums.plain};
    return judgement;
  }
  unfit_.erase(from);  // it may have rebuilt its book
  sent->answers[from] = answer;
  for (const auto& [node, claim] : sent->answers) {
    if (claim.differing == DigestAnswer::kNothing) continue;
    if (node == from) suspect(sent->digest, claim, now_ns);
    const bool is_leader_right = 1 + count_of(*sent, claim, true, voters) >= majority ||
                                 base::mutated(base::Mutant::digest_judged_alone);
    const bool is_late = now_ns - suspected_since_ns_ >= kUndecidedMax;
    if (!is_leader_right && is_late && own_check_ == OwnCheck::none) own_check_ = OwnCheck::awaited;
    const bool is_overruled = !is_leader_right && is_late && own_check_ == OwnCheck::passed;
    const bool is_voter = std::ranges::find(voters, node) != voters.end();
    const bool is_leader_outvoted =
        (!is_leader_right && count_of(*sent, claim, false, voters) >= majority) ||
        (is_overruled && is_voter && overrule(sent->digest, claim, node) >= majority);
    if (is_leader_outvoted) {
      judgement.is_leader_odd = true;
      judgement.divergence = divergence_of(sent->digest, claim);
      return judgement;
    }
    if (!is_leader_right && !is_overruled) continue;
    judgement.odd.push_back(node);
    judgement.verdict = {.term = term_, .number = answer.number, .is_of_majority = is_leader_right};
  }
  return judgement;
}

}  // namespace casbook::replicate
