#include "protocol/reconciliation.h"

#include "protocol/halves.h"

namespace casbook::sharding {

namespace {

constexpr size_t kHalvesPerMend = 64;

// Plans the repairs of one restored book.
class RepairPlanner {
 public:
  RepairPlanner(const ClusterAudit& audit, uint32_t group, RepairPlan& plan)
      : audit_(audit), group_(group), own_(audit.transits.at(group)), plan_(plan) {}

  Result<void> run(Link& link, uint64_t cluster, std::chrono::milliseconds timeout) {
    int64_t since_ms = own_.shared_ms;
    for (const CrossingLine& open : own_.open) since_ms = std::min(since_ms, open.since_ms);
    bool is_complete = true;
    for (const auto& [peer, report] : audit_.transits) {
      if (peer == group_) continue;
      auto theirs =
          ask_for_halves(link, cluster, peer, {group_, since_ms - kClockMarginMs}, timeout);
      if (!theirs) return theirs.error();
      const auto repaired = ask_for_halves(
          link, cluster, group_, {peer, 0, Position{own_.shared_position}.lsn() + 1}, timeout);
      if (!repaired) return repaired.error();
      if (!theirs->is_complete) plan_.incomplete.insert(peer);
      is_complete &= theirs->is_complete;
      std::ranges::sort(theirs->halves, {}, [](const Half& half) { return half.credit.attempt; });
      compare(peer, theirs->halves, repaired->halves);
    }
    for (const CrossingLine& open : own_.open)
      if (is_complete && is_stuck(open) && !captured_.contains(open.attempt))
        plan_.repairs.push_back({Repair::Kind::release, group_, open.peer, {}, open});
    return {};
  }

 private:
  bool is_stuck(const CrossingLine& open) const {
    return is_stranded(audit_, group_, open) || is_redirected(audit_, group_, open);
  }

  void compare(uint32_t peer, std::span<const Half> theirs, std::span<const Half> repaired) {
    std::set<uint64_t> debited, credited;
    for (const Half& half : repaired)
      (half.is_credit ? credited : debited).insert(half.credit.attempt);
    for (const CrossingLine& line : own_.credited)
      if (line.peer == peer) credited.insert(line.attempt);
    const auto settled = own_.settled.find(peer);
    for (const Half& half : theirs) {
      const uint64_t attempt = half.credit.attempt;
      if (half.is_credit) {
        if (!debited.contains(attempt)) find_debit(peer, half);
      } else if (!credited.contains(attempt) &&
                 (settled == own_.settled.end() || attempt >= settled->second)) {
        plan_.repairs.push_back({Repair::Kind::credit, group_, peer, half});
      }
    }
  }

  // An open crossing that is not stuck gets its decision again by itself.
  void find_debit(uint32_t peer, const Half& credit) {
    const auto open = std::ranges::find_if(own_.open, [&](const CrossingLine& line) {
      return line.payment == credit.credit.id && line.attempt <= credit.credit.attempt;
    });
    if (open != own_.open.end() && !captured_.contains(open->attempt)) {
      if (is_stuck(*open))
        plan_.repairs.push_back({Repair::Kind::capture, group_, peer, credit, *open});
      captured_.insert(open->attempt);
    } else if (credit.credit.attempt > own_.shared_position) {
      auto& list = determines_other_half(credit) ? plan_.repairs : plan_.unbooked;
      list.push_back({Repair::Kind::debit, group_, peer, credit});
    }
  }

  const ClusterAudit& audit_;
  const uint32_t group_;
  const TransitReport& own_;
  RepairPlan& plan_;
  std::set<uint64_t> captured_;  // the attempts of open crossings that have been credited
};

// Decisions below the result can be forgotten, because the peer will not ask for them again.
uint64_t find_settled(const ClusterAudit& audit, const Repair& next) {
  if (next.kind != Repair::Kind::credit) return 0;
  uint64_t settled = next.half.credit.attempt;
  for (const CrossingLine& open : audit.transits.at(next.peer).open)
    if (open.peer == next.group) settled = std::min(settled, open.attempt);
  return settled;
}

}  // namespace

Result<RepairPlan> plan_repairs(Link& link, uint64_t cluster, const ClusterAudit& audit,
                                const std::set<uint32_t>& restored,
                                std::chrono::milliseconds timeout) {
  RepairPlan plan;
  for (const uint32_t group : restored)
    if (auto planned = RepairPlanner(audit, group, plan).run(link, cluster, timeout); !planned)
      return planned.error();
  std::ranges::stable_sort(plan.repairs, {}, [](const Repair& repair) {
    return std::tuple(repair.group, repair.peer, repair.kind);
  });
  return plan;
}

Result<void> make_repairs(Link& link, uint64_t cluster, const ClusterAudit& audit,
                          std::span<const Repair> repairs, std::chrono::milliseconds timeout) {
  while (!repairs.empty()) {
    const Repair& first = repairs.front();
    if (first.kind == Repair::Kind::capture || first.kind == Repair::Kind::release) {
      const book::Decision decision{first.kind == Repair::Kind::capture ? Code{}
                                                                        : Code::payee_missing};
      if (auto ended = link.ask(cluster, first.group, EndAttempt{first.open, decision}, timeout);
          !ended)
        return ended.error();
      repairs = repairs.subspan(1);
      continue;
    }
    Mend mend{first.peer, find_settled(audit, first), {}};
    for (const Repair& repair : repairs.first(std::min(repairs.size(), kHalvesPerMend))) {
      if (repair.group != first.group || repair.peer != first.peer || repair.kind != first.kind)
        break;
      mend.halves.push_back(repair.half);
    }
    if (auto mended = link.ask(cluster, first.group, mend, timeout); !mended) return mended.error();
    repairs = repairs.subspan(mend.halves.size());
  }
  return {};
}

}  // namespace casbook::sharding
