#include "protocol/group_server.h"

#include "base/assert.h"
#include "base/error.h"
#include "log/incarnations.h"
#include "protocol/admission.h"
#include "protocol/audit.h"
#include "protocol/id_search.h"
#include "protocol/inheritance.h"
#include "protocol/left_ids.h"
#include "protocol/mover.h"
#include "protocol/original_search.h"
#include "protocol/reconciliation.h"

namespace casbook::sharding {

namespace {

constexpr uint32_t kOwnersPerCommit = 400;

bool is_cluster(uint32_t group) { return group != 0 && group <= kGroupsMax; }

Description describe(const api::Core& core, const Describe& request) {
  const book::SlotTable table(core.store);
  // Progress: another round means a commit on the table.
  for (;;) {
    const book::SlotHead head = table.head();
    Description own{head.cluster, head.changes,    core.accounts.accounts_opened(),
                    head.group,   head.membership, head.move};
    if (head.is_member() && head.changes != request.known_changes) {
      own.runs = runs_of(table.states());
      for (uint32_t group = 1; group <= kGroupsMax; ++group)
        if (auto hosts = table.hosts(group); hosts.revision != 0) own.groups[group] = hosts;
    }
    own.admission = read_admission(core);
    own.terms = read_group_settings(core);
    if (core.accounts.ledgers_opened() != request.known_ledgers)
      own.terms.scales = read_scales(core);
    if (table.version() == head.version) return own;
  }
}

// Group 1 initially owns all slots, so it is the only group that may join with accounts.
Result<void> join(PinnedSession& session, const Envelope& envelope, const Join& request) {
  if (envelope.cluster == 0 || !is_cluster(envelope.to))
    return base::bad_argument("group: expected 1 to 32");
  auto joined = session.edit([&](book::SlotEdit& edit) -> Result<bool> {
    book::SlotHead& head = edit.head();
    if (head.is_member()) return false;
    if (envelope.to != 1 && session.core().accounts.accounts_opened() != 0)
      return base::bad_argument(
          "the book has accounts. Only group 1 may have accounts when it joins");
    head.cluster = envelope.cluster, head.group = envelope.to;
    head.membership = book::Membership::joining;
    edit.put_admitted_incarnation(log::current_incarnation(session.core().store));
    return true;
  });
  if (!joined) return joined;
  if (auto own = check_addressee(session.core(), envelope); !own) return own;
  return learn_hosts(session, request.groups);
}

Result<void> admit(PinnedSession& session, const Admit& request) {
  if (auto learnt = learn_hosts(session, request.groups); !learnt) return learnt;
  if (request.incarnation != 0) return admit_self(session, request);
  return learn_admissions(session, request.admissions);
}

// A book that is not admitted still answers the requests needed to audit and admit it.
Result<void> check_may_act(const api::Core& core, const Envelope& envelope) {
  const Request& request = envelope.request;
  if (!is_one_of<Join, Credits, MoveStep, CancelAttempt, ReadMovedSums, ReadIdUse, Inherit>(
          request) &&
      !is_history_request(request))
    return {};
  if (envelope.to_admission > book::SlotTable(core.store).head().admission &&
      book::check_admitted(core.store))
    return book::replaced_refusal();
  return book::check_admitted(core.store);
}

Result<Decisions> decide(PinnedSession& session, const Credits& request, uint32_t admission) {
  const book::PeerIdentity source{request.source, admission};
  const auto credits = unpack_credits(request.credits);
  if (!is_cluster(request.source) || !credits || !std::ranges::all_of(*credits, &Credit::is_sound))
    return base::bad_argument("malformed list of credits from another group");
  if (auto done = session.crossings().settle(source, request.settled); !done) return done.error();
  if (!credits->empty() && read_group_settings(session.core()).best_level < request.level)
    return base::error_of(Code::level_unavailable,
                          "the payee's group has no journal, but the payer's group promises the "
                          "level durable. Run casbook serve for the payee's book");
  if (request.after != 0 && !session.crossings().has_decided(request.source, request.after))
    return Decisions{{}, Code::backpressure};
  Decisions answer;
  for (const Credit& credit : *credits) {
    const auto decision = session.crossings().decide(source, credit);
    if (!decision) return answer.stop_reason = decision.error().code, answer;
    answer.decided.push_back(*decision);
  }
  return answer;
}

// The command acts for whichever book of that group is admitted.
book::PeerIdentity identify(const PinnedSession& session, uint32_t group) {
  return {group, session.slots().admission_of(group)};
}

Result<Decisions> cancel(PinnedSession& session, const CancelAttempt& request) {
  if (!is_cluster(request.source)) return base::bad_argument("group: expected 1 to 32");
  const auto decision = session.crossings().decide(
      identify(session, request.source), {.attempt = request.attempt}, DecisionPolicy::refuse);
  if (!decision) return Decisions{{}, decision.error().code};
  return Decisions{{*decision}};
}

Result<void> end_attempt(PinnedSession& session, const EndAttempt& request) {
  const CrossingLine& open = request.open;
  const Code code = request.decision.code;
  const bool is_decision = code == Code{} || code == Code::slot_moved ||
                           code == Code::payee_missing || code == Code::refund_exceeded ||
                           code == Code::payment_conflict || book::is_recorded(code);
  if (!is_cluster(open.peer) || !open.hold || !is_decision ||
      (request.decision.later_attempt != 0 && !is_cluster(request.decision.group)))
    return base::bad_argument("malformed end of a payment across groups");
  return session.crossings().finish(identify(session, open.peer),
                                    {.attempt = open.attempt, .hold = open.hold}, request.decision);
}

Bookings read_open_credit(PinnedSession& session, const CrossingLine& open) {
  const book::HoldTable table(session.core().store, session.core().tables);
  const book::HoldCell hold = table.find_crossing({open.hold.value_or(ExternalId{})});
  const auto found = session.crossings().read_credit(hold.index, open.peer);
  if (!found || found->credit.attempt != open.attempt) return {};
  return {{Booking{false, open.peer, found->credit}}};
}

Result<void> mend(PinnedSession& session, const RepairBookings& request) {
  if (!is_cluster(request.peer) ||
      !std::ranges::all_of(request.bookings, &Credit::is_sound, &Booking::credit))
    return base::bad_argument("malformed list of payments to reconcile");
  if (!std::ranges::all_of(request.bookings, determines_other_booking))
    return base::bad_argument("a payment to reconcile is known only in part");
  if (book::check_admitted(session.core().store))
    return base::bad_argument("only a book that has not been admitted can be reconciled");
  const book::PeerIdentity peer = identify(session, request.peer);
  Crossings& crossings = session.crossings();
  if (auto settled = crossings.settle(peer, request.settled); !settled) return settled;
  for (const Booking& booking : request.bookings) {
    if (booking.is_credit) {
      if (auto booked = crossings.restore_debit(peer, booking.credit); !booked) return booked;
    } else if (auto booked = crossings.decide(peer, booking.credit, DecisionPolicy::credit);
               !booked) {
      return booked.error();
    }
  }
  return {};
}

// Another group's report never changes which slots this book owns. Only a move does that.
bool plan_owner(const book::SlotTable& table, book::SlotEdit& edit, const SlotRun& run) {
  const uint32_t own = edit.head().group;
  bool has_news = false;
  for (uint32_t slot = run.first; slot <= run.last; ++slot) {
    const book::SlotState state = table.state(slot);
    if (state.epoch >= run.epoch || state.group == own || run.group == own) continue;
    edit.put(slot, {run.group, run.epoch, state.is_moving});
    has_news = true;
  }
  return has_news;
}

}  // namespace

Result<void> check_addressee(const api::Core& core, const Envelope& envelope) {
  const book::SlotHead head = book::SlotTable(core.store).head();
  const bool is_join = std::holds_alternative<Join>(envelope.request);
  if (std::holds_alternative<Describe>(envelope.request) || (is_join && !head.is_member()))
    return {};
  if (head.cluster != envelope.cluster || !head.is_member())
    return base::bad_argument(
        head.is_member() ? "the book belongs to another sharded deployment"
                         : "the book has not joined a sharded deployment. Run casbook groups add");
  if (head.group != envelope.to)
    return base::bad_argument("the book at its gateways has joined as group " +
                              std::to_string(head.group));
  if (auto allowed = check_may_act(core, envelope); !allowed) return allowed;
  if (head.is_placed() || is_join) return {};
  return base::error_of(Code::book_closed, "the book is still joining the sharded deployment");
}

bool is_slow(const Request& request) {
  const auto* const transit = std::get_if<ReadTransit>(&request);
  return is_one_of<MeasureSlots, AuditBook, ListBookings, TakeCheckpoint, CopyBackup>(request) ||
         (transit && transit->lists_crossings) || is_history_request(request);
}

Result<Answer> answer_slow(const api::Core& core, const Request& request,
                           const RecordSource& records) {
  CASBOOK_ASSERT(is_slow(request));
  if (std::holds_alternative<MeasureSlots>(request)) return Answer(weigh_slots(core, records));
  if (std::holds_alternative<AuditBook>(request)) return as_answer(audit_book(core));
  if (std::holds_alternative<ReadTransit>(request)) return Answer(read_transit(core, true));
  return base::bad_argument("only a gateway can answer this request");
}

Result<Answer> answer_quick(PinnedSession& session, const Envelope& envelope) {
  CASBOOK_ASSERT(!is_slow(envelope.request));
  const Request& request = envelope.request;
  if (const auto* asked = std::get_if<Credits>(&request))
    return as_answer(decide(session, *asked, envelope.admission));
  if (const auto* asked = std::get_if<Describe>(&request))
    return Answer(describe(session.core(), *asked));
  if (const auto* asked = std::get_if<MoveStep>(&request))
    return as_answer(take_move_step(session, *asked, envelope.admission));
  if (const auto* asked = std::get_if<Admit>(&request)) return as_answer(admit(session, *asked));
  if (const auto* asked = std::get_if<CancelAttempt>(&request))
    return as_answer(cancel(session, *asked));
  if (const auto* asked = std::get_if<EndAttempt>(&request))
    return as_answer(end_attempt(session, *asked));
  if (const auto* asked = std::get_if<RepairBookings>(&request))
    return as_answer(mend(session, *asked));
  if (const auto* asked = std::get_if<ReadMovedSums>(&request))
    return as_answer(read_moved_sums(session.core(), *asked));
  if (const auto* asked = std::get_if<ReadIdUse>(&request))
    return as_answer(read_id_use(session.core(), *asked));
  if (const auto* asked = std::get_if<ReadOpenCredit>(&request))
    return Answer(read_open_credit(session, asked->open));
  if (const auto* asked = std::get_if<Inherit>(&request))
    return as_answer(inherit(session, *asked));
  if (const auto* asked = std::get_if<SkipLeftIds>(&request))
    return as_answer(skip_left_ids(session, *asked));
  if (const auto* asked = std::get_if<Join>(&request))
    return as_answer(join(session, envelope, *asked));
  if (std::holds_alternative<ReadTransit>(request))
    return Answer(read_transit(session.core(), false));
  return Answer(Done{});
}

Result<void> learn_hosts(PinnedSession& session, const Directory& groups) {
  for (const auto& entry : groups) {
    const auto is_news = [&] {
      // A book may have stored a removal without its heir.
      const book::GroupHosts known = session.slots().hosts(entry.first);
      return std::pair(entry.second.revision, entry.second.heir) >
             std::pair(known.revision, known.heir);
    };
    if (!is_cluster(entry.first) || !is_news()) continue;
    auto learnt = session.edit([&](book::SlotEdit& edit) {
      edit.put_hosts(entry.first, entry.second);
      return is_news();
    });
    if (!learnt) return learnt;
  }
  return {};
}

Result<void> learn_owners(PinnedSession& session, const std::vector<SlotRun>& runs) {
  for (const SlotRun& run : runs) {
    if (!is_cluster(run.group) || run.last >= kSlotCount || run.epoch > book::kEpochMax)
      return base::bad_argument("malformed slot map from another group");
    for (SlotRun part = run; part.first <= run.last && run.epoch != 0; part.first = part.last + 1) {
      part.last = std::min(run.last, part.first + kOwnersPerCommit - 1);
      auto learnt = session.edit(
          [&](book::SlotEdit& edit) { return plan_owner(session.slots(), edit, part); });
      if (!learnt) return learnt;
    }
  }
  return {};
}

}  // namespace casbook::sharding
