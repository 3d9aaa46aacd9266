// Sends the repairs of reconciliation.h in an order in which each finds what it depends on.
//
// The crossings that were open end first. Debits follow in the order of their attempts, which is
// that of the captures of each hold, and so do the credits from each peer. A refund waits until its
// lost original is booked again, because the refunded sums belong to that record's new position.
#include <deque>

#include "base/error.h"
#include "protocol/reconciliation.h"

namespace casbook::sharding {

namespace {

class RepairSender {
 public:
  RepairSender(Link& link, uint64_t cluster, const DeploymentAudit& audit, uint32_t group,
               std::chrono::milliseconds timeout)
      : link_(link),
        cluster_(cluster),
        audit_(audit),
        group_(group),
        timeout_(timeout),
        shared_position_(audit.transits.at(group).shared_position),
        unread_lsn_(Position{shared_position_}.lsn() + 1) {}

  Result<void> run(std::span<const Repair> repairs) {
    std::map<uint32_t, Queue> queues;  // the debits under 0, and the credits by peer
    for (const Repair& repair : repairs) {
      if (repair.group != group_) continue;
      if (repair.kind == Repair::Kind::debit || repair.kind == Repair::Kind::credit)
        queues[repair.kind == Repair::Kind::debit ? 0 : repair.peer].push_back(&repair);
      else if (auto ended = end_crossing(repair); !ended)
        return ended;
    }
    for (auto& [peer, queue] : queues) {
      std::ranges::stable_sort(queue, {},
                               [](const Repair* one) { return one->booking.credit.attempt; });
      for (const Repair* repair : queue) unsent_.insert(name_of(repair->booking.credit));
    }
    while (!unsent_.empty()) {
      const size_t before = unsent_.size();
      for (auto& [peer, queue] : queues)
        if (auto sent = send_batch(queue); !sent) return sent;
      if (unsent_.size() == before)
        return base::error_of(Code::damaged, "a lost refund precedes the payment that it refunds");
    }
    return {};
  }

 private:
  using Queue = std::deque<const Repair*>;
  using Name = std::pair<std::string, uint64_t>;  // the ID and the attempt of a payment

  static Name name_of(const Credit& credit) {
    return {credit.id.canonical().text(), credit.attempt};
  }

  Result<void> end_crossing(const Repair& repair) {
    const auto decision = repair.kind == Repair::Kind::capture
                              ? Decision{{}, repair.peer, repair.booking.credit.attempt}
                              : Decision{Code::payee_missing};
    const auto ended = link_.ask(cluster_, group_, EndAttempt{repair.open, decision}, timeout_);
    return ended ? Result<void>() : ended.error();
  }

  // Decisions below the result can be forgotten, because the peer will not ask for them again.
  uint64_t find_settled(const Repair& next) const {
    if (next.kind != Repair::Kind::credit) return 0;
    uint64_t settled = next.booking.credit.attempt;
    for (const CrossingLine& open : audit_.transits.at(next.peer).open)
      if (open.peer == group_) settled = std::min(settled, open.attempt);
    return settled;
  }

  Result<void> send_batch(Queue& queue) {
    constexpr size_t kBookingsMax = 64;  // Each credit takes a cell until the next batch.
    if (queue.empty()) return {};
    RepairBookings mend{queue.front()->peer, find_settled(*queue.front()), {}};
    size_t bytes = 0;
    for (const Repair* repair : queue) {
      Booking booking = repair->booking;
      bytes += booking.credit.bound_size();
      if (repair->peer != mend.peer || bytes > kCreditBytesPerMessage ||
          mend.bookings.size() == kBookingsMax)
        break;
      const Result<bool> is_ready = move_shares(booking);
      if (!is_ready) return is_ready.error();
      if (!*is_ready) break;
      mend.bookings.push_back(std::move(booking));
    }
    if (mend.bookings.empty()) return {};
    if (auto mended = link_.ask(cluster_, group_, mend, timeout_); !mended) return mended.error();
    for (const Booking& booking : mend.bookings) {
      unsent_.erase(unsent_.find(name_of(booking.credit)));
      queue.pop_front();
    }
    return {};
  }

  // Points the shares of a refund at the new record of its original. Returns false if that has yet
  // to be booked. If it is lost for good, nothing can refund it, and the shares stay as they are.
  Result<bool> move_shares(Booking& booking) {
    CreditDetails details = booking.credit.unpack_details();
    for (RefundShare& share : details.shares) {
      if (share.is_of_target == booking.is_credit || share.position() <= shared_position_) continue;
      const Name original{booking.credit.refunded->canonical().text(), details.original_attempt};
      if (unsent_.contains(original)) return false;
      if (!positions_.contains(original))
        if (auto read = read_positions(); !read) return read.error();
      if (positions_.contains(original)) share.key.words[0] = positions_.at(original);
      booking.credit.details = details.pack(PaymentKind::refund, booking.is_credit);
    }
    return true;
  }

  Result<void> read_positions() {
    const auto booked = ask_for_bookings(
        link_, cluster_, group_, {.first_lsn = unread_lsn_, .is_of_any_peer = true}, timeout_);
    if (!booked) return booked.error();
    for (const Booking& booking : booked->bookings) {
      positions_[name_of(booking.credit)] = booking.position;
      unread_lsn_ = Position{booking.position}.lsn() + 1;
    }
    return {};
  }

  Link& link_;
  const uint64_t cluster_;
  const DeploymentAudit& audit_;
  const uint32_t group_;
  const std::chrono::milliseconds timeout_;
  const uint64_t shared_position_;
  uint64_t unread_lsn_;
  std::multiset<Name> unsent_;
  std::map<Name, uint64_t> positions_;  // of the payments that have been booked since the restore
};

}  // namespace

Result<void> make_repairs(Link& link, uint64_t cluster, const DeploymentAudit& audit,
                          std::span<const Repair> repairs, std::chrono::milliseconds timeout) {
  for (const auto& [group, report] : audit.transits)
    if (auto sent = RepairSender(link, cluster, audit, group, timeout).run(repairs); !sent)
      return sent;
  return {};
}

}  // namespace casbook::sharding
