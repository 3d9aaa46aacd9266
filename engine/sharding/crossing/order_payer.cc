#include "crossing/order_payer.h"

#include <boost/container/small_vector.hpp>

#include "base/assert.h"
#include "base/error.h"
#include "book/pay/attempt_floors.h"
#include "book/pay/compound.h"
#include "book/pay/foreign_ids.h"
#include "crossing/crossings.h"

namespace casbook::sharding {

using book::HoldCell;
using book::HoldKey;

struct OrderPayer::Attempt {
  const Order& order;
  std::span<const book::Guard> guards;
  uint64_t content = 0;
  uint32_t slot = book::slot_in_content(content);
  int64_t date_ms = base::wall_clock_ms();

  std::optional<RefundPlan> refund{};
  Payment payment{order.payment.id()};  // with this book's handles
  PaymentTerms terms{.kind = order.relation.kind,
                     .related = order.relation.related,
                     .keeps_hold = order.keeps_hold};
  book::PlannedPayment planned{payment, terms};
  std::optional<uint32_t> remote{};
  Counterparty payee{};
  std::vector<std::pair<uint32_t, ExternalId>> further_remote{};
  HoldCell captured{};
  book::Verdict verdict{};
  book::PaymentIds::Key key{};
};

namespace {

Error cannot_cross(const std::string& what) {
  return base::bad_argument(
      "the accounts are in different groups, and " + what +
      " cannot cross groups. Give accounts that must share a group the same {tag}");
}

Error refund_separately(const std::string& accounts) {
  return base::bad_argument("one refund cannot have accounts " + accounts +
                            ". Refund each part separately, with postings");
}

Result<void> check_order(const Order& order) {
  const Payment& payment = order.payment;
  const book::Relation& relation = order.relation;
  if (!book::is_transfer(relation.kind)) return cannot_cross("a hold");
  if (relation.flags != 0 && !order.keeps_hold) return cannot_cross("a balancing payment");
  PaymentTerms terms{
      .kind = relation.kind, .related = relation.related, .keeps_hold = order.keeps_hold};
  if (relation.term != 0) terms.amount = relation.term;
  return book::check_compound(book::Compound::of_one(payment, terms));
}

}  // namespace

Result<OrderOutcome> OrderPayer::pay(const Order& order, std::span<const book::Guard> guards,
                                     const AdmitCrossing& admit) {
  if (auto sound = check_order(order); !sound) return sound.error();
  balances_.clear();
  held_balances_.clear();
  const uint64_t content = order.content();
  // Progress: each further attempt follows another commit on a cell of this one.
  for (;;) {
    Attempt now{order, guards, content};
    const Tried tried = try_pay(now, admit);
    if (!tried) return tried.error();
    if (*tried) return **tried;
  }
}

// The ID is read last: where the same request commits meanwhile, what it has changed is then no
// reason to refuse this one.
OrderPayer::Tried OrderPayer::try_pay(Attempt& now, const AdmitCrossing& admit) {
  const commit::Store& store = core_.store;
  // [gate] Before everything but bad arguments.
  if (!(store.control().gate.load_acquire() & 1)) return store.closed_code();
  ids_.keep_age(writer_, now.date_ms);
  slots_.begin();
  set_.clear();
  const Result<void> planned = plan(now);
  book::IdPlan id_plan{};
  const Result<bool> is_new = check_id(now, id_plan);
  if (!is_new) return is_new.error();
  if (!*is_new) {
    const auto first = find_answer(core_, now.order);
    const bool is_crossing = first ? !*first && first->error().code == Code::outcome_unknown
                                   : holds_.table().has_crossing(now.payment.id(), now.slot);
    if (is_crossing) return std::optional(OrderOutcome{});
    if (!first) return std::optional<OrderOutcome>();
    return *first ? Tried(OrderOutcome{**first}) : first->error();
  }
  // Such a refusal commits nothing, so no guard shows whether its slots were read at one moment.
  if (!planned && book::SlotTable(store).version() != slots_.head().version)
    return std::optional<OrderOutcome>();
  if (!planned) return planned.error();
  if (id_plan.kind != book::IdPlan::Kind::fresh) return book::window_full(writer_, core_.tables);
  const Result<bool> was_due =
      book::expire_needed_hold({&now.planned, 1}, now.verdict,
                               [&](uint32_t index) { return holds_.expire_first_due(index); });
  if (!was_due) return was_due.error();
  if (*was_due) return std::optional<OrderOutcome>();
  if (book::is_stamp_stale(writer_, core_.tables, now.payment.id()))
    return book::stale_stamp_error(store);
  slots_.add_to(set_);
  book::add_guards(set_, now.guards);
  if (now.verdict.code != Code{} || !now.remote) return commit_here(now);
  return commit_crossing(now, admit);
}

// Returns false if the ID has an answer, or has to be read again.
Result<bool> OrderPayer::check_id(Attempt& now, book::IdPlan& planned) {
  using Kind = book::IdPlan::Kind;
  const PaymentId& id = now.payment.id();
  ids_.make_key(id, now.key);
  planned = ids_.plan(writer_.executor(), now.key, now.date_ms, set_, slots_.scope_of(now.slot));
  // Its content has this book's handles, so the request is another payment than that one.
  if (planned.kind == Kind::found && planned.answer.position != 0 &&
      planned.answer.position <= slots_.head().placed)
    return Code::payment_conflict;
  if (planned.kind == Kind::raced || planned.kind == Kind::found ||
      holds_.table().has_crossing(id, now.slot))
    return false;
  if (auto unused = book::check_foreign_use(ids_, slots_, id, now.slot); !unused)
    return unused.error();
  slots_.judge_date(now.key, planned);
  if (planned.kind == Kind::too_old) return Code::payment_too_old;
  if (planned.kind == Kind::from_future) return Code::payment_from_future;
  return true;
}

Result<void> OrderPayer::plan(Attempt& now) {
  if (auto served = slots_.admit_slot(now.slot); !served) return served;
  if (now.terms.kind == PaymentKind::refund) {
    if (!now.order.original) return Code::payment_missing;
    auto refund = plan_refund(core_, holds_.table(), slots_.head(), now.order);
    if (!refund) return refund.error();
    now.refund.emplace(std::move(*refund));
  }
  if (auto resolved = resolve_accounts(now, now.refund ? now.refund->made : now.order); !resolved)
    return resolved;
  if (const Code code = book::check_guards(writer_, now.guards); code != Code{}) return code;
  if (now.terms.kind == PaymentKind::capture)
    if (auto planned = plan_capture(now); !planned) return planned;
  return judge(now);
}

Result<void> OrderPayer::resolve_accounts(Attempt& now, const Order& made) {
  const book::SlotTable table(core_.store);
  auto postings = made.payment.postings();
  for (uint32_t i = 0; i < made.payment.posting_count(); ++i) {
    Posting& posting = postings[i];
    const uint32_t group = table.state(slot_of(made.accounts[i])).group;
    if (group == slots_.head().group) {
      const auto account = core_.accounts.find(made.accounts[i]);
      posting.account.index = account ? account->index : Account{}.index;
      if (auto admitted = slots_.admit_money(posting.account.index); !admitted) return admitted;
      continue;
    }
    if (!now.refund && posting.side == Side::debit)
      return cannot_cross("a payment that debits both");
    if (!now.refund && now.payee.group != 0)
      return cannot_cross("more than one credit of a payment");
    if (now.payee.group != 0 && now.payee.group != group)
      return refund_separately("in three groups");
    // Now, while the payment can still be refused for want of room.
    const auto transit = transits_.open(posting.account.ledger);
    if (!transit) return transit.error();
    posting.account = *transit;
    now.further_remote.emplace_back(i, made.accounts[i].value);
    now.payee.group = group;
  }
  if (now.payee.group == 0 && !now.refund) return Code::slot_moving;
  now.payment = book::with_postings(made.payment, {postings.data(), made.payment.posting_count()});
  return now.payee.group == 0 ? Result<void>() : choose_payee(now);
}

// Takes the payee out of the remote postings. It is in the ledger in which money crosses, because
// a decision tells the audit of that ledger only.
Result<void> OrderPayer::choose_payee(Attempt& now) {
  CASBOOK_ASSERT(!now.further_remote.empty() && !now.remote);
  const auto postings = book::postings_of(now.payment);
  const auto rank = [&](const auto& remote) {
    const Posting& posting = postings[remote.first];
    return std::pair(book::net_of(postings, posting.account.index) != 0,
                     posting.side == Side::credit);
  };
  const auto payee = std::ranges::max_element(now.further_remote, {}, rank);
  for (const auto& other : now.further_remote)
    if (rank(other).first && postings[other.first].account != postings[payee->first].account)
      return refund_separately("of two ledgers in two groups");
  now.remote = payee->first;
  now.payee.account = {payee->second};
  now.further_remote.erase(payee);
  return {};
}

Result<void> OrderPayer::plan_capture(Attempt& now) {
  const PaymentId& id = now.terms.related;
  // Progress: another round follows a commit on the account's holds, this one's or another's.
  for (bool is_due = true; is_due;) {
    const auto found = holds_.table().recall_captured(id, now.payment);
    if (!found) return found.error();
    now.captured = *found;
    is_due = holds_.is_due(now.captured);
    if (!is_due) break;
    if (auto ended = holds_.try_end(now.captured, HoldState::expired); !ended) return ended.error();
  }
  if (auto open = book::expect_open(now.captured, id); !open) return open;
  const auto effect = book::judge_capture(now.captured, now.payment, now.terms.keeps_hold);
  if (!effect) return effect.error();
  now.planned.hold = *effect;
  return {};
}

Result<void> OrderPayer::judge(Attempt& now) {
  now.verdict = balances_.judge({&now.planned, 1});
  const Code code = now.verdict.code;
  if (code == Code{} || book::is_recorded(code)) return {};
  return book::at_posting({.code = code}, now.payment, now.verdict.posting);
}

Result<void> OrderPayer::add_sums(const Attempt& now) {
  if (!now.refund) return {};
  for (const book::SumsCell& cell : now.refund->cells)
    if (auto written = book::write_sums(holds_, set_, cell); !written) return written;
  if (now.refund->floor_version) set_.guard(core_.tables.hold(0), *now.refund->floor_version);
  return {};
}

// Returns nothing after a conflict.
Result<std::optional<commit::CommitResult>> OrderPayer::commit() {
  using commit::Outcome;
  base::fault_point(base::FaultPoint::payment_planned);
  const commit::CommitResult result = writer_.commit(set_);
  if (result.outcome == Outcome::conflict || result.outcome == Outcome::refused)
    return std::optional<commit::CommitResult>();
  if (result.outcome != Outcome::committed) return book::failure_of(core_.store, result.outcome);
  base::fault_point(base::FaultPoint::payment_committed);
  log::count_payments(set_, core_.store.session(writer_.session()));
  return std::optional(result);
}

// Commits a refusal, or a refund that stays within the group.
OrderPayer::Tried OrderPayer::commit_here(Attempt& now) {
  const Code code = now.verdict.code;
  const bool is_refused = code != Code{};
  CASBOOK_ASSERT(is_refused || (now.refund && !now.remote));
  const auto guard = [this](const HoldCell& cell) {
    set_.guard(core_.tables.hold(cell.index), cell.image.version);
  };
  ids_.insert(set_, static_cast<uint8_t>(code), now.content, now.date_ms);
  set_.describe(is_refused ? commit::Kind::refusal : commit::Kind::payment, now.date_ms);
  book::CrossingNote note{now.payee, 0, now.content};
  if (!now.further_remote.empty()) {
    note.remote_accounts[*now.remote] = &now.payee.account.value;
    for (const auto& [posting, account] : now.further_remote)
      note.remote_accounts[posting] = &account;
  }
  note_plainly(set_, now.payment, code,
               {.terms = now.terms,
                .crossing = now.remote ? &note : nullptr,
                .original_lsn = now.order.original_lsn()});
  if (is_refused) {
    balances_.add_refusal(set_, code);
    if (now.captured.index != 0) guard(now.captured);
    for (const book::SumsCell& sums :
         now.refund ? std::span(now.refund->cells) : std::span<book::SumsCell>())
      guard(sums.cell.index != 0 ? sums.cell : sums.home);
  } else {
    if (auto added = add_sums(now); !added) return added.error();
    balances_.add_changes(set_);
  }
  const auto result = commit();
  if (!result) return result.error();
  if (!*result) return std::optional<OrderOutcome>();
  if (is_refused)
    return book::at_posting(
        {.code = code, .position = (*result)->position, .time_ms = now.date_ms, .recorded = true},
        now.payment, now.verdict.posting);
  Receipt receipt;
  balances_.fill({&now.planned, 1}, set_, **result, {&receipt, 1});
  return std::optional(OrderOutcome{receipt});
}

OrderPayer::Tried OrderPayer::commit_crossing(Attempt& now, const AdmitCrossing& admit) {
  CASBOOK_ASSERT(now.verdict.code == Code{} && now.remote && now.payee.group != 0);
  CrossingOrder order{now.payment,       now.terms.kind,    now.terms.related, now.terms.keeps_hold,
                      *now.remote,       now.payee.account, now.content,       {},
                      now.further_remote};
  if (order.list_debited().empty()) return cannot_cross("a payment that changes no balance");
  if (now.refund)
    order.details = {{},
                     now.order.original_lsn(),
                     now.order.original->records.front().attempt,
                     now.refund->shares};
  if (auto admitted = admit(now.payee.group); !admitted) return admitted.error();
  ids_.insert(set_, book::kCrossing, now.content, now.date_ms);
  const bool is_capture = now.terms.kind == PaymentKind::capture;
  if (is_capture) {
    const uint64_t info = now.captured.image.value[book::kHoldInfo];
    holds_.put(set_, now.captured, book::kHoldInfo, info | now.payee.group << 24);
    holds_.put(set_, now.captured, book::kHoldEndedMs,
               static_cast<uint64_t>(std::max<int64_t>(now.date_ms, 1)));
  }
  if (auto added = add_sums(now); !added) return added.error();
  const auto is_held = add_holds(now, order);
  if (!is_held) return is_held.error();
  if (!*is_held) return std::optional<OrderOutcome>();
  const auto cells =
      add_order(holds_, set_, is_capture ? now.terms.related : now.payment.id(), order);
  if (!cells) return cells.error();
  const auto result = commit();
  if (!result) return result.error();
  if (!*result) return std::optional<OrderOutcome>();
  const auto holds = static_cast<uint32_t>(order.list_debited().size());
  return std::optional(OrderOutcome{.group = now.payee.group, .cells = *cells + holds});
}

// Returns false if an account has changed since it was judged. The hold with the payment's own ID
// is noted last.
Result<bool> OrderPayer::add_holds(const Attempt& now, const CrossingOrder& order) {
  static const PaymentTerms hold_terms{.kind = PaymentKind::hold, .ttl = kHoldForever};
  const bool is_capture = order.kind == PaymentKind::capture;
  const auto debited = order.list_debited();
  boost::container::small_vector<Payment, 1> holds;
  for (auto posting = debited.rbegin(); posting != debited.rend(); ++posting) {
    const Posting debit{now.payment.postings()[*posting].account, Side::debit,
                        order.debit_of(*posting)};
    if (is_capture && debit.account.index == now.captured.account()) continue;
    const bool has_order = !is_capture && *posting == debited.front();
    holds.push_back(has_order ? book::with_postings(now.payment, {&debit, 1})
                              : Payment(order.id_of_leg(*posting)).add(debit));
    if (auto added = add_hold(now, holds.back(), has_order ? now.payee.group : book::kFurtherLeg);
        !added)
      return added.error();
  }
  boost::container::small_vector<book::PlannedPayment, 1> planned;
  for (const Payment& hold : holds) {
    const Posting& debit = hold.postings()[0];
    planned.emplace_back(hold, hold_terms).hold = {debit.account, debit.amount, debit.amount};
  }
  const Code code = held_balances_.judge({planned.data(), planned.size()}).code;
  if (code == Code::amount_overflow) return code;
  if (code != Code{}) return false;
  held_balances_.add_changes(set_);
  const bool is_list = holds.size() > 1;
  set_.describe(is_list         ? commit::Kind::linked_payments
                : holds.empty() ? commit::Kind::place_slots
                                : commit::Kind::hold,
                now.date_ms);
  if (is_list) set_.note(holds.size());
  for (const book::PlannedPayment& hold : planned)
    note_plainly(set_, *hold.sent, {}, {hold_terms, hold.hold, 0, is_list});
  return true;
}

Result<void> OrderPayer::add_hold(const Attempt& now, const Payment& hold, uint32_t payee_group) {
  const HoldKey key = HoldKey::of_hold(hold.id());
  HoldCell home;
  const bool is_scoped = payee_group != book::kFurtherLeg;
  const auto found = holds_.table().recall(
      key, home, holds_.table().in_slot(is_scoped ? book::PayerSlot(now.slot) : std::nullopt));
  if (!found) return found.error();
  // The same request may have begun since its ID was read.
  if (found->payee_group() != 0) return Code::slot_moving;
  if (found->index != 0) return base::error_of(Code::payment_conflict, "a hold has this ID");
  const auto cell = holds_.take_cell(set_, key, home, book::Room::of_crossings);
  if (!cell) return cell.error();
  holds_.add_open(set_, *cell, {hold, kHoldForever, now.content, now.date_ms, payee_group});
  return holds_.add_id_text(set_, hold.id(), book::Room::of_crossings);
}

}  // namespace casbook::sharding
