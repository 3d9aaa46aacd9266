// CASBOOK.PAY, .HOLD, .CAPTURE, .CHANGEHOLD, .REFUND, .VOID and .PAYLINKED, and their routing.
#include "gateway/cluster/routing.h"
#include "gateway/commands/commands.h"
#include "gateway/commands/handlers.h"
#include "gateway/payments/cross_group_requests.h"
#include "gateway/payments/final_attempts.h"
#include "gateway/payments/lookups.h"
#include "gateway/payments/visibility.h"
#include "service/requests/request_fields.h"
#include "service/requests/validation.h"

namespace casbook::gateway {

namespace {

// Returns whether the request's id got its answer before this book joined a sharded deployment.
Result<bool> was_answered_before_joining(const Call& call, const NamedRequest& request) {
  const Book& book = call.file->book();
  const uint64_t joined = book::SlotTable(call.file->core().store).head().placed;
  if (!request.has_own_id()) {
    const api::Lookup hold(api::read_hold(book, request.id(), call.slot));
    if (hold.is_unknown() && hold.error().code != Code::slot_moved) return hold.error();
    return hold.is_found() && hold->state != HoldState::open && hold->ended.value <= joined;
  }
  const auto first = call.file->core().ids.find(request.id(), {0, joined, book::IdScope::kOlder});
  if (book::is_unreadable(first)) return book::spill_unreadable();
  return first && first->position != 0 && first->position <= joined;
}

Result<void> route_by_payer(Call& call, const AccountId* payer) {
  if (!slots_of(call.service)) return {};
  return route_by(call, payer ? std::optional(*payer) : std::nullopt);
}

Result<void> send_single(Submission& sent) {
  if (sent.members[0].has_own_id())
    if (auto resolved = sent.view.resolve_terms(sent.members[0]); !resolved) return resolved;
  return sent.send();
}

// The slot map may change between the check and the commit, which then has no effect.
Result<void> send_in_slot(Submission& sent) {
  Call& call = sent.call;
  CASBOOK_ASSERT(!call.worker);
  NamedRequest& request = sent.members[0];
  const bool is_refund = request.terms.kind == PaymentKind::refund;
  const bool is_refund_across = is_refund && !is_refund_within_group(call, request);
  const bool is_across = has_posting_elsewhere(call, request);
  // An order for another group has no room for the terms that a book would refuse.
  if (is_refund_across || is_across)
    if (auto sound = book::check_compound(book::Compound::of_one(request.payment, request.terms));
        !sound)
      return sound;
  const Result<bool> is_older =
      is_refund_across || is_across ? was_answered_before_joining(call, request) : Result(false);
  if (!is_older) return is_older.error();
  if (is_refund_across && !*is_older)
    if (auto answered = try_refund_across(sent)) return *answered;
  // An ID from before the book joined is known by this book's handles, also of moved accounts.
  if (!is_across || *is_older) {
    auto done = send_single(sent);
    if (done) return done;
    const Code code = done.error().code;
    // Only the account's id can tell whether this is the retry of a payment to a missing account.
    if (code == Code::account_missing)
      if (const auto first = sharding::find_answer(call.file->core(), order_of(call, request)))
        return answer_payment(call, *first, sent.make_details(request));
    // The slots have changed since the refund was found to stay within the group.
    if (code == Code::slot_moved && is_refund && check_route(call)) return Code::slot_moving;
    if (request.postings.empty() || (code != Code::slot_moved && code != Code::outcome_unknown))
      return done;
  }
  if (auto own = check_route(call); !own) return own;
  if (!is_refund)
    if (auto resolved = sent.view.resolve_terms(request); !resolved) return resolved;
  return answer_across(call, order_of(call, request), sent.make_details(request));
}

// `routed` is the outcome of finding the request's slot.
Result<void> attempt_request(Submission& sent, const Result<void>& routed) {
  Call& call = sent.call;
  NamedRequest& request = sent.members[0];
  if (auto resolved = sent.view.resolve_names(request); !resolved) return resolved;
  if (!routed) object_to(request, routed.error());
  if (auto allowed = check_hold_quota(call, sent.requests()); !allowed) return allowed;
  const auto done = call.slot ? send_in_slot(sent) : send_single(sent);
  if (done) return {};
  return sent.reword(call.slot ? explain_crossing_capture(call, request, done.error())
                               : done.error());
}

Result<void> run_single(Submission& sent) {
  Call& call = sent.call;
  if (!call.user().has(Right::pay)) return call.user().lacks(Right::pay);
  NamedRequest& request = sent.members[0];
  auto routed = route_by_payer(call, request.find_payer());
  if (auto entered = call.enter_to_change(Effect::pays); !entered) return entered;
  if (!routed) {
    const Result<bool> is_older = was_answered_before_joining(call, request);
    if (!is_older || !*is_older) return is_older ? routed : is_older.error();
  }
  return run_finally(sent, [&] { return attempt_request(sent, routed); });
}

// Runs "COMMAND id [ledger] options".
template <PaymentKind kKind>
Result<void> run_kind(Call& call) {
  constexpr bool kHasLedger = kKind != PaymentKind::hold_void;
  Submission sent(call, false);
  auto parsed = sent.add_member(kKind, call.words[1], std::string(kHasLedger ? call.words[2] : ""));
  if (parsed) parsed = sent.parse(call.words.subspan(2 + kHasLedger));
  return parsed ? run_single(sent) : parsed;
}

Error cross_slot_refusal() {
  return redis_error(
      "CROSSSLOT CASBOOK.PAYLINKED needs all its accounts in one slot. Give them the same {tag}");
}

// Accounts of one slot move together, so a retry always finds the group that has the first answer.
bool is_across_slots(const Submission& list) {
  for (const NamedRequest& member : list.members)
    for (const NamedPosting& posting : member.postings)
      if (list.call.slot && slot_of(posting.account) != list.call.slot) return true;
  return false;
}

const AccountId* find_routing_account(const Submission& list) {
  for (const NamedRequest& member : list.members) {
    if (!member.postings.empty()) return &member.postings[0].account;
    if (member.account) return &*member.account;
  }
  return nullptr;
}

// A list across slots may have been executed before its book joined a sharded deployment.
Result<void> resolve_list(Submission& list, bool is_across) {
  Call& call = list.call;
  if (is_across) {
    const api::Lookup earlier(
        api::look_up(call.file->book(), list.members[0].id(), list.members[0].find_slot()));
    if (!earlier.is_found()) return earlier.is_absent() ? cross_slot_refusal() : earlier.error();
  }
  for (NamedRequest& member : list.members) {
    if (auto resolved = list.view.resolve_names(member); !resolved) return resolved;
    if (is_across) name_remote_accounts(member, call.file->book());
  }
  if (is_across) object_to(list.members[0], cross_slot_refusal());
  const auto is_here = [&](const Posting& posting) { return is_of_slot(call, posting.account); };
  for (NamedRequest& member : list.members) {
    if (auto resolved = list.view.resolve_terms(member); !resolved)
      return service::at_member(resolved.error(), &member - list.members.data());
    const auto& original = member.terms.original;
    if (original && member.postings.empty() &&
        !std::ranges::all_of(book::postings_of(*original), is_here))
      object_to(member, cross_slot_refusal());
  }
  return check_hold_quota(call, list.requests());
}

Result<void> attempt_list(Submission& list) {
  Call& call = list.call;
  const bool is_across = is_across_slots(list);
  if (auto resolved = resolve_list(list, is_across); !resolved)
    return redact(resolved.error(), call.user());
  const auto done = list.send();
  if (done) return {};
  // The payer's slot is served here, so a redirect would only lead back.
  if (is_across && done.error().code == Code::slot_moved && check_route(call))
    return cross_slot_refusal();
  return list.reword(done.error());
}

Result<void> run_list(Submission& list) {
  Call& call = list.call;
  if (!call.user().has(Right::pay)) return call.user().lacks(Right::pay);
  if (list.members[0].terms.kind == PaymentKind::payment && list.members[0].postings.empty())
    return base::bad_argument("PAYMENT: expected postings after the ID");
  if (auto routed = route_by_payer(call, find_routing_account(list)); !routed) return routed;
  if (auto entered = call.enter_to_change(Effect::pays); !entered) return entered;
  return run_finally(list, [&] { return attempt_list(list); });
}

// Runs "CASBOOK.PAYLINKED ledger {KIND id option...}... option...".
Result<void> run_pay_linked(Call& call) {
  const auto kind = service::find_member_kind(call.words[2]);
  if (!kind)
    return bad_word("after the ledger", "PAYMENT, HOLD, CAPTURE, CHANGEHOLD, VOID or REFUND",
                    call.words[2]);
  Submission list(call, true);
  if (auto added = list.add_member(*kind, call.words[3], std::string(call.words[1])); !added)
    return added;
  if (auto parsed = list.parse(call.words.subspan(4)); !parsed) return parsed;
  return run_list(list);
}

// The routing key is the payer, if the postings begin with its debit.
constexpr Command kPaymentCommands[] = {
    {"casbook.pay", -3, run_kind<PaymentKind::payment>, kWrites | kParallel, {4, 4, 1}},
    {"casbook.hold", -3, run_kind<PaymentKind::hold>, kWrites | kParallel, {4, 4, 1}},
    {"casbook.capture", -3, run_kind<PaymentKind::capture>, kWrites | kParallel, {6, 6, 1}},
    {"casbook.changehold", -3, run_kind<PaymentKind::hold_change>, kWrites | kParallel, kOneKey},
    {"casbook.refund", -3, run_kind<PaymentKind::refund>, kWrites | kParallel, kOneKey},
    {"casbook.void", -2, run_kind<PaymentKind::hold_void>, kWrites | kParallel, kOneKey},
    {"casbook.paylinked", -4, run_pay_linked, kWrites | kParallel, {5, 5, 1}},
};

}  // namespace

Result<void> run_transfers(Call& call, std::span<const client::Transfer> transfers, bool is_list) {
  Submission sent(call, is_list);
  if (auto named = client::name_transfers(transfers, is_list, client::Texts::bytes, sent.members);
      !named)
    return named;
  for (NamedRequest& member : sent.members)
    if (auto allowed = sent.claim_for_user(member); !allowed) return allowed;
  return is_list ? run_list(sent) : run_single(sent);
}

Commands payment_commands() { return kPaymentCommands; }

}  // namespace casbook::gateway
