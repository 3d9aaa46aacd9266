#include "protocol/reconciliation.h"

#include "base/error.h"

namespace casbook::sharding {

namespace {

// Plans the repairs of one restored book.
class RepairPlanner {
 public:
  RepairPlanner(const DeploymentAudit& audit, uint32_t group, RepairPlan& plan)
      : audit_(audit), group_(group), own_(audit.transits.at(group)), plan_(plan) {}

  Result<void> run(Link& link, uint64_t cluster, std::chrono::milliseconds timeout) {
    int64_t since_ms = own_.shared_ms;
    for (const CrossingLine& open : own_.open) since_ms = std::min(since_ms, open.since_ms);
    bool is_complete = true;
    for (const auto& [peer, report] : audit_.transits) {
      if (peer == group_) continue;
      auto theirs =
          ask_for_bookings(link, cluster, peer, {group_, since_ms - kClockMarginMs}, timeout);
      if (!theirs) return theirs.error();
      const auto repaired = ask_for_bookings(
          link, cluster, group_, {peer, 0, Position{own_.shared_position}.lsn() + 1}, timeout);
      if (!repaired) return repaired.error();
      if (!theirs->is_complete) plan_.incomplete.insert(peer);
      is_complete &= theirs->is_complete;
      std::ranges::sort(theirs->bookings, {},
                        [](const Booking& booking) { return booking.credit.attempt; });
      compare(peer, theirs->bookings, repaired->bookings);
    }
    for (const CrossingLine& open : own_.open)
      if (!captured_.contains(open.attempt)) plan_uncredited(open, is_complete);
    for (const auto& [peer, report] : audit_.transits)
      for (const CrossingLine& open : report.open) {
        if (!is_refunded_and_lost(peer, open)) continue;
        const auto found = link.ask(cluster, peer, ReadOpenCredit{open}, timeout);
        if (!found) return found.error();
        if (found->bookings.empty() || !found->bookings[0].credit.is_sound())
          return base::error_of(Code::backpressure, "payment " + open.id + " has just ended");
        plan_.repairs.push_back({Repair::Kind::credit, group_, peer, found->bookings[0]});
      }
    return {};
  }

 private:
  bool is_stuck(const CrossingLine& open) const {
    return is_stranded(audit_, group_, open) || is_redirected(audit_, group_, open);
  }

  // A lost capture of the same hold proves that the crossing had ended, and has to wait for its
  // end.
  void plan_uncredited(const CrossingLine& open, bool is_complete) {
    const auto is_later_capture = [&](const Repair& repair) {
      return repair.group == group_ && repair.kind == Repair::Kind::debit && open.hold &&
             repair.booking.credit.hold == open.hold &&
             open.hold_content == repair.booking.credit.unpack_details().hold.content;
    };
    if (!is_complete) {
      std::ranges::copy_if(plan_.repairs, std::back_inserter(plan_.unbooked), is_later_capture);
      std::erase_if(plan_.repairs, is_later_capture);
    } else if (is_stuck(open) || std::ranges::any_of(plan_.repairs, is_later_capture)) {
      plan_.repairs.push_back({Repair::Kind::release, group_, open.peer, {}, open});
    }
  }

  // A payee can refund a payment before its source has heard of the credit. If that credit were
  // left to the source's next request, it would lack the refunded sum.
  bool is_refunded_and_lost(uint32_t source, const CrossingLine& open) const {
    const auto is_its_credit = [&](const CrossingLine& line) {
      return line.peer == source && line.attempt == open.attempt;
    };
    const auto is_its_refund = [&](const Repair& repair) {
      const Credit& credit = repair.booking.credit;
      return repair.group == group_ && credit.refunded && credit.refunded == open.payment &&
             credit.unpack_details().original_attempt == open.attempt;
    };
    return open.peer == group_ && !is_stranded(audit_, source, open) &&
           std::ranges::none_of(own_.credited, is_its_credit) &&
           std::ranges::any_of(plan_.repairs, is_its_refund);
  }

  void compare(uint32_t peer, std::span<const Booking> theirs, std::span<const Booking> repaired) {
    std::set<uint64_t> debited, credited;
    for (const Booking& booking : repaired)
      (booking.is_credit ? credited : debited).insert(booking.credit.attempt);
    for (const CrossingLine& line : own_.credited)
      if (line.peer == peer) credited.insert(line.attempt);
    const auto settled = own_.settled.find(peer);
    for (const Booking& booking : theirs) {
      const uint64_t attempt = booking.credit.attempt;
      if (booking.is_credit) {
        if (!debited.contains(attempt)) find_debit(peer, booking);
      } else if (!credited.contains(attempt) &&
                 (settled == own_.settled.end() || attempt >= settled->second)) {
        plan_.repairs.push_back({Repair::Kind::credit, group_, peer, booking});
      }
    }
  }

  // A crossing that would end by itself is ended too, because later repairs may depend on it.
  void find_debit(uint32_t peer, const Booking& credit) {
    const auto open = std::ranges::find_if(
        own_.open, [&](const CrossingLine& line) { return line.may_have_led_to(credit.credit); });
    if (open != own_.open.end() && !captured_.contains(open->attempt)) {
      plan_.repairs.push_back({Repair::Kind::capture, group_, peer, credit, *open});
      captured_.insert(open->attempt);
    } else if (credit.credit.attempt > own_.shared_position) {
      auto& list = determines_other_booking(credit) ? plan_.repairs : plan_.unbooked;
      list.push_back({Repair::Kind::debit, group_, peer, credit});
    }
  }

  const DeploymentAudit& audit_;
  const uint32_t group_;
  const TransitReport& own_;
  RepairPlan& plan_;
  std::set<uint64_t> captured_;  // the attempts of open crossings that have been credited
};

}  // namespace

Result<RepairPlan> plan_repairs(Link& link, uint64_t cluster, const DeploymentAudit& audit,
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

}  // namespace casbook::sharding
