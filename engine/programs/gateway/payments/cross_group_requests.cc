#include "gateway/payments/cross_group_requests.h"

#include "book/accounts/reading.h"
#include "book/pay/attempt_floors.h"
#include "gateway/payments/group_search.h"
#include "gateway/payments/lookups.h"
#include "protocol/id_search.h"

namespace casbook::gateway {

struct OriginalLookup {
  Result<std::optional<sharding::Original>> found;
  uint64_t file_number = 0;
};

namespace {

// A table of holds that crossings have filled has room again when they end.
constexpr uint64_t kRoomTimeoutMs = 5000;

bool is_crossing(const Result<Receipt>& answer) {
  return !answer && answer.error().code == Code::outcome_unknown;
}

book::HoldCell find_crossing(const api::Core& core, const PaymentId& id) {
  return book::HoldTable(core.store, core.tables).find_crossing(id);
}

bool is_elsewhere(const api::Core& core, const AccountId& account) {
  return !book::SlotTable(core.store).is_own(slot_of(account));
}

std::string describe_payee(const api::Core& core, const sharding::Order& order) {
  std::string text;
  for (uint32_t i = 0; i < order.payment.posting_count(); ++i) {
    if (!is_elsewhere(core, order.accounts[i])) continue;
    text.append(text.empty() ? "" : " or ").append(side_name(order.payment.postings()[i].side));
    text += " account " + base::quoted(order.accounts[i].value.text());
  }
  return text.empty() ? "an account in the other group" : text;
}

struct AwaitedCrossing {
  const api::Core& core;  // A3 of answer_queue.h
  const SharedPeerState& peer_state;
  sharding::Order order;  // Its `original` is not read.
  PaymentId hold;
  Protocol protocol;
  Level level;
  bool is_replay;
  WantedDetails details;

  std::optional<DeferredAnswer> operator()() const {
    auto answer = sharding::find_answer(core, order);
    if (!answer || is_crossing(*answer)) return give_up_if_down();
    Reply reply(protocol);
    if (!*answer) {
      Error refusal = answer->error();
      refusal.replayed &= is_replay;
      // Once the money is held, only the payee's group can refuse the payment.
      if (refusal.recorded) refusal.detail = describe_payee(core, order);
      return DeferredAnswer{std::string(reply.refuse(refusal).bytes()), lsn_of({refusal.position})};
    }
    Receipt& receipt = **answer;
    receipt.replayed = is_replay;
    write_receipt(reply, receipt, level, book::SlotTable(core.store).own_group(), details);
    return DeferredAnswer{std::string(reply.bytes()), lsn_of(receipt.position)};
  }

  // The hold and the payee's decision are durable, so a crash can only delay the last commit. A
  // retry waits for that commit, because it may be an operator's, which rests on no such decision.
  uint64_t lsn_of(Position finished) const { return is_replay ? finished.lsn() : 0; }

  // The later replies of the connection would otherwise wait for this one's timeout.
  std::optional<DeferredAnswer> give_up_if_down() const {
    if (!peer_state.is_any_down()) return std::nullopt;
    const book::HoldCell cell = find_crossing(core, hold);
    if (!cell.is_crossing() || !peer_state.is_down(cell.payee_group())) return std::nullopt;
    const Error unknown = base::error_of(
        Code::outcome_unknown, "the money is held until the payee's group " +
                                   std::to_string(cell.payee_group()) + " is available again");
    return DeferredAnswer{std::string(Reply(protocol).refuse(unknown).bytes()), 0};
  }
};

// The payment may have been sent before with another of its debits first.
Result<void> check_other_debits(Call& call, const sharding::Order& order) {
  auto slots = sharding::list_remote_debit_slots(call.file->core(), order);
  if (slots.empty()) return {};
  const auto search = [groups = GroupSearch(call), id = order.payment.id(),
                       slots = std::move(slots)] {
    return groups.run(
        [&](const auto& reader) { return sharding::check_unused_in_slots(reader, id, slots); });
  };
  auto unused = call.offload(call.service.peer_jobs, "debits", search);
  if (!unused && unused.error().code == Code::slot_moving) call.client.job.reset();
  return unused;
}

Result<sharding::OrderOutcome> pay_order(Call& call, const sharding::Order& order) {
  if (auto unused = check_other_debits(call, order); !unused) return unused.error();
  Service& service = call.service;
  const api::Core& core = call.file->core();
  const auto session = call.file->pinned_session();
  if (!session) return session.error();
  const book::StampScope stamp((*session)->writer(), {call.stamp, call.slot});
  auto outcome = (*session)->pay(order, [&](uint32_t group) {
    return service.peer_state.admit_crossing(group,
                                             core.mapping->capacity(arena::GrowingTable::holds));
  });
  if (outcome && outcome->group != 0) {
    service.peer_state.note_crossing(outcome->group, outcome->cells);
    service.crossing_begun_ms = service.loop.now_ms();
  }
  if (outcome) return outcome;
  const Error& error = outcome.error();
  if (api::is_shut(error)) return api::why_shut(core, error);
  const bool may_get_room = error.code == Code::book_full &&
                            service.loop.now_ms() < service.crossing_begun_ms + kRoomTimeoutMs;
  return may_get_room ? call.postpone(error) : error;
}

// Searches once for each request, unless the book changes its file or the account its group.
Result<const OriginalLookup*> seek_original(Call& call, const NamedRequest& request) {
  Service& service = call.service;
  auto& sought = call.client.original_lookup;
  if (sought && sought->file_number == service.file_number) return sought.get();
  const sharding::FindPayment wanted{request.terms.related.value, request.find_payer()->value,
                                     request.original_at.value_or(Position{}).value};
  const uint64_t number = service.file_number;
  const auto search = [groups = GroupSearch(call), wanted, order = order_of(call, request),
                       number] {
    const auto find = [&](const auto& reader) {
      return sharding::find_original(reader, wanted, order);
    };
    return Result(OriginalLookup{groups.run(find), number});
  };
  const auto done = call.offload(service.peer_jobs, "original " + std::to_string(number), search);
  if (!done) return done.error();
  call.client.job.reset();
  if (!done->found && done->found.error().code == Code::slot_moving) return done->found.error();
  sought = std::make_shared<const OriginalLookup>(*done);
  return sought.get();
}

// A refund without postings takes money from the accounts that the payment has credited.
Result<void> check_returning_accounts(Call& call, const NamedRequest& request,
                                      const sharding::Original& original) {
  const User& user = call.user();
  for (const auto& line : (request.amount ? original.records.front() : original.whole()).lines) {
    if (line.side != Side::credit || line.amount == 0 || (request.amount && line.is_remote))
      continue;
    if (!user.has_over_account(Right::pay, line.ledger, {line.account}))
      return user.lacks(Right::pay);
    if (request.amount && line.ledger != request.ledger)
      return refuse_ledger_of_amount(request, line.ledger);
  }
  return {};
}

// Local processes store the ID of a whole refund with its first debit, whichever payee the request
// names.
std::optional<Receipt> find_refund_of_other_payee(const api::Core& core, sharding::Order order) {
  if (order.payment.posting_count() != 0 || order.relation.term != 0) return std::nullopt;
  for (const auto& line : order.original->whole().lines) {
    order.slot = slot_of(AccountId{line.account});
    const auto first =
        line.side == Side::credit ? sharding::find_answer(core, order) : std::nullopt;
    if (first && *first) return **first;
  }
  return std::nullopt;
}

// Without a record of the refund, the request's account nearly always confirms the ledger. But it
// may be any account of the slot, so only the original can refute that.
Result<void> check_ledger_by_original(Call& call, const NamedRequest& request,
                                      const Receipt& first) {
  const auto account = find_account(call, *request.find_payer(), Right::pay);
  if (account && account->ledger == request.ledger) return {};
  const auto sought = seek_original(call, request);
  if (!sought) return sought.error();
  const auto& search = (*sought)->found;
  if (!search)
    return base::error_of(Code::outcome_unknown,
                          "a refund with this ID was paid, but its ledger cannot be read. Retry "
                          "with an ACCOUNT in the ledger of the amount");
  // A later payment may have reused the original's ID.
  if (!*search || (*search)->records.front().time_ms > first.time_ms) return {};
  return check_returning_accounts(call, request, **search);
}

// The content under the ID of a refund has its amount, but neither a ledger nor an account.
Result<void> check_retried_amount(Call& call, const NamedRequest& request, const Receipt& first) {
  CASBOOK_ASSERT(request.amount && request.postings.empty());
  const auto own = find_payment(call, {.id = request.id(), .is_recent = true});
  if (!call.file) return own.error();  // The call is postponed.
  if (!own || !own->payment.record_held || own->payment.position != first.position)
    return check_ledger_by_original(call, request, first);
  const auto account = call.file->book().account_info(own->payment.postings[0].account);
  if (!account) return account.error();
  if (account->ledger == request.ledger) return {};
  return refuse_ledger_of_amount(request, account->ledger);
}

}  // namespace

bool has_posting_elsewhere(Call& call, const NamedRequest& request) {
  return std::ranges::any_of(request.postings, [&](const NamedPosting& posting) {
    return is_elsewhere(call.file->core(), posting.account);
  });
}

sharding::Order order_of(Call& call, const NamedRequest& request) {
  CASBOOK_ASSERT(call.slot);
  sharding::Order order{
      request.payment, {}, book::relation_of(request.terms), request.terms.keeps_hold, *call.slot};
  std::ranges::transform(request.postings, order.accounts.begin(), &NamedPosting::account);
  return order;
}

Result<void> answer_across(Call& call, const sharding::Order& order, const WantedDetails& details) {
  const api::Core& core = call.file->core();
  const PaymentId& id = order.payment.id();
  const auto first = sharding::find_answer(core, order);
  if (first && !is_crossing(*first)) return answer_payment(call, *first, details);
  const auto outcome = first ? sharding::OrderOutcome{} : pay_order(call, order);
  if (!outcome) return call.file ? answer_payment(call, outcome.error(), details) : outcome.error();
  if (outcome->receipt) return answer_payment(call, *outcome->receipt, details);
  const bool is_capture = order.relation.kind == PaymentKind::capture;
  call.condition.promise = std::make_shared<Promise>(AwaitedCrossing{
      core, call.service.peer_state, order, is_capture ? order.relation.related : id,
      call.reply.protocol(), call.condition.level, outcome->group == 0, details});
  return {};
}

bool is_refund_within_group(Call& call, const NamedRequest& request) {
  const api::Core& core = call.file->core();
  const auto original = book::look_up(core.store, core.tables, core.ids, request.terms.related);

  if (has_posting_elsewhere(call, request) || !original || !original->record_held ||
      request.original_at.value_or(original->position) != original->position)
    return false;
  // Otherwise it could mean a payment from another group, which only the history shows.
  const AccountId payer{
      core.accounts.id_at(original->postings[book::find_first_debit(*original)].account.index)};
  const auto credit = std::ranges::find(request.postings, Side::credit, &NamedPosting::side);
  if (!request.original_at && (credit == request.postings.end() || credit->account != payer))
    return false;
  const auto returning = core.accounts.find(*request.find_payer());
  const auto is_served = [&](const Posting& posting) {
    const AccountId id{core.accounts.id_at(posting.account.index)};
    return !is_elsewhere(core, id) && !id.value.text().starts_with(book::kTransitPrefix);
  };
  return returning && sharding::is_refundable_by(*original, *returning) &&
         std::ranges::all_of(book::postings_of(*original), is_served);
}

std::optional<Result<void>> try_refund_across(Submission& sent) {
  Call& call = sent.call;
  NamedRequest& request = sent.members[0];
  if (!book::is_given(request.terms.related)) return std::nullopt;
  if (auto parsed = resolve_amount(request, sent.view); !parsed) return parsed;
  if (request.postings.empty() && !find_account(call, *request.find_payer(), Right::pay))
    return std::nullopt;
  sharding::Order order = order_of(call, request);
  const api::Core& core = call.file->core();
  const auto first = sharding::find_answer(core, order);
  const bool is_by_amount = request.amount && request.postings.empty();
  // Only the record of a finished refund tells which original and which ledger it had.
  if (first && is_crossing(*first) && (request.original_at || is_by_amount))
    return call.service.peer_state.is_any_down() ? first->error() : call.postpone(first->error());
  if (first && request.original_at)
    if (auto same = service::check_first_refund(request, sent.view); !same) return same.error();
  if (first && *first && is_by_amount)
    if (auto same = check_retried_amount(call, request, **first); !same) return same;
  if (first || book::HoldTable(core.store, core.tables).has_crossing(order.payment.id(), call.slot))
    return answer_across(call, order, sent.make_details(request));
  const auto sought = seek_original(call, request);
  if (!sought) return sought.error();
  const auto& found = (*sought)->found;
  if (!found) return found.error();
  if (!*found && !has_posting_elsewhere(call, request)) return std::nullopt;
  if (!*found)
    return base::error_of(Code::payment_missing,
                          "no group has a payment " +
                              base::quoted(request.terms.related.value.text()) + " that credited " +
                              base::quoted(request.find_payer()->value.text()));
  order.original = &**found;
  if (request.postings.empty())
    if (auto allowed = check_returning_accounts(call, request, *order.original); !allowed)
      return allowed;
  auto answered = answer_across(call, order, sent.make_details(request));
  const Code code = answered ? Code{} : answered.error().code;
  if (code == Code::refund_exceeded || code == Code::payment_conflict)
    if (const auto earlier = find_refund_of_other_payee(core, order))
      return answer_payment(call, *earlier, sent.make_details(request));
  if (!answered && book::is_slot_refusal(answered.error())) call.client.original_lookup.reset();
  return answered;
}

Error explain_crossing_capture(Call& call, const NamedRequest& request, const Error& refusal) {
  if (refusal.code != Code::backpressure || !call.file ||
      !book::is_step_of_hold(request.terms.kind))
    return refusal;
  const book::HoldCell hold = find_crossing(call.file->core(), book::is_given(request.terms.related)
                                                                   ? request.terms.related
                                                                   : request.payment.id());
  const bool is_hopeless =
      hold.is_being_captured() && call.service.peer_state.is_down(hold.payee_group());
  return is_hopeless ? group_unavailable(hold.payee_group()) : refusal;
}

}  // namespace casbook::gateway
