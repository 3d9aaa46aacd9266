#include "service/requests/resolver.h"

#include <casbook/remote_account.h>

#include "api/payment_search.h"
#include "api/retry_search.h"
#include "book/pay/compound.h"
#include "book/pay/money_rules.h"
#include "book/pay/refunds.h"
#include "support/stored_key.h"

namespace casbook::service {

namespace {

std::string name_related(const NamedRequest& request) {
  const PaymentId& id = request.has_own_id() ? request.terms.related : request.id();
  return (request.terms.kind == PaymentKind::refund ? "payment " : "hold ") +
         base::quoted(id.value.text());
}

// Returns the ledger of the request if one of the postings is in it, and otherwise another of
// theirs.
Result<std::string> find_ledger_among(std::span<const Posting> postings,
                                      const NamedRequest& request, const Book& book) {
  std::string ledger;
  for (const Posting& posting : postings) {
    const bool has_no_effect =
        postings.size() > 1 && book::net_of(postings, posting.account.index) == 0;
    if (ledger == request.ledger || has_no_effect) continue;
    const auto account = book.account_info(posting.account);
    if (!account) return account.error();
    ledger = account->ledger;
  }
  return ledger;
}

// The amount has been read with the decimals of the ledger that the request names.
Result<void> check_ledger(std::span<const Posting> related, NamedRequest& request, BookView& view) {
  if (!request.amount || !request.postings.empty()) return {};
  const auto ledger = find_ledger_among(related, request, view.book());
  if (!ledger) return ledger.error();
  if (ledger->empty() || *ledger == request.ledger) return {};
  // Since the first attempt of a retry, the related ID may have been used in another ledger.
  const api::Lookup first(view.find_first_attempt(request));
  if (first.is_unknown()) return first.error();
  Error mismatch = refuse_ledger_of_amount(request, *ledger);
  if (first.is_absent()) return mismatch;
  const auto own = find_ledger_among(book::postings_of(first->payment), request, view.book());
  if (!own || *own != request.ledger) return mismatch;
  object_to(request, mismatch);
  return {};
}

// A stale guard comes first in the book's order of precedence.
void refuse_unless_retry(NamedRequest& request, const Error& refusal) {
  const std::optional<Code> stale = request.findings.stale_guard;
  object_to(request, stale ? explain_refusal(request, {.code = *stale}) : refusal);
}

// Returns whether the first attempt of a refund may have followed its related ID to a retry.
bool may_have_refunded_retry(const PaymentInfo& first, const NamedRequest& request,
                             const Book& book) {
  const PaymentId retry = book::make_retry_id(request.terms.related);
  return first.record_held ? first.related == retry : !api::Lookup(book.lookup(retry)).is_absent();
}

Result<void> resolve_refund(NamedRequest& request, BookView& view) {
  const api::Lookup own(api::look_up(view.book(), request.id(), view.find_slot(request)));
  // If several payers have used the ID, the book finds out whether this is one of them.
  const bool is_shared =
      own.is_unknown() && own.error().code == Code::bad_argument && request.postings.empty();
  if (own.is_unknown() && !is_shared) return own.error();
  const bool is_retry = !own.is_absent();
  const auto is_sure_retry =
      is_retry && request.original_at ? check_first_refund(request, view) : Result(is_retry);
  if (!is_sure_retry) return is_sure_retry.error();
  // The permissions for its postings are checked, so such a retry needs no search.
  if (is_retry && !request.original_at && !request.postings.empty() && !view.routed_slot() &&
      !may_have_refunded_retry(*own, request, view.book()))
    return {};

  // A sharded gateway has already looked for a first attempt with the related ID as it was sent.
  const api::PaymentSelector related{request.terms.related, request.original_at};
  const api::Lookup found(view.routed_slot() ? view.find_payment(related)
                                             : api::find_order(view, related));
  if (found.has_failed() && (view.is_postponed() || !*is_sure_retry)) return found.error();
  const bool is_record_delayed =
      found.is_found() && found->payment.executed && api::is_record_delayed(*found);
  if (is_record_delayed && !is_retry) return *found->record_error;
  if (found.is_found()) {
    const PaymentInfo& original = found->payment;
    const auto is_meant = view.check_original(request, original, is_retry);
    if (!is_meant) return is_meant.error();
    if (!*is_meant) return {};
    if (original.id != request.terms.related) request.terms.related = original.id;
    if (original.record_held) {
      request.terms.original = original;
      return check_ledger(book::postings_of(original), request, view);
    }
  }
  Error missing = found.is_found() ? book::check_refundable(found->payment).error() : found.error();
  if (is_record_delayed) missing = *found->record_error;
  if (found.is_found() && found->record_error && missing.code == Code::overrun)
    missing.detail += ": " + base::cause_of(*found->record_error);
  request.findings.missing_original = missing;
  if (!request.original_at && !view.must_see_related(request)) return {};
  if (!is_retry && !request.findings.stale_guard) return missing;
  refuse_unless_retry(request, missing);
  return {};
}

Result<void> resolve_hold_step(NamedRequest& request, BookView& view) {
  const api::Lookup hold(
      api::read_hold(view.book(), request.terms.related, view.find_slot(request)));
  if (hold.is_unknown() && hold.error().code != Code::slot_moved) return hold.error();
  const Result<bool> is_meant = hold.is_found() ? view.check_hold(*hold) : Result(false);
  if (!is_meant) return is_meant.error();
  if (*is_meant) return check_ledger(std::array{Posting{hold->account}}, request, view);
  if (view.must_see_related(request) ||
      !expect_no_other_holder(view.book(), request.terms.related, request.find_slot()))
    refuse_unless_retry(request, book::hold_missing(request.terms.related));
  return {};
}

Result<void> resolve_balancing(NamedRequest& request, BookView& view) {
  if (auto allowed = view.check_balancing(request); !allowed) return allowed;
  const api::Lookup first(view.find_first_attempt(request));
  if (!first.is_found()) return first.is_absent() ? Result<void>() : first.error();
  if (first->has_failed_read() && first->payment.executed)
    return api::amount_unknown(*first->record_error);
  request.findings.first_position = first->payment.position;
  request.findings.first_moved = book::moved_by(first->payment);
  return {};
}

// An integer is printed only so that its refusal has the same words as from a gateway.
Result<Amount> read_positive_amount(const WrittenAmount& amount, uint32_t scale) {
  const auto* const units = std::get_if<Amount>(&amount);
  if (units && *units > 0) return *units;
  return parse_amount(units ? format_amount(*units, scale) : decimal_of(amount), scale);
}

// Returns the detail of refund_exceeded, hold_exceeded or hold_ended.
std::string describe_rest(const NamedRequest& request, const Error& refusal) {
  const bool is_refund = refusal.reason == base::Reason::rest_of_payment;
  if (is_refund && refusal.amount == 0) return "nothing is left";
  const auto& postings = request.postings;
  const std::string& ledger = postings.empty() ? request.ledger : postings[0].ledger;
  const bool has_one_scale =
      postings.empty()
          ? request.amount.has_value()
          : std::ranges::count(postings, ledger, &NamedPosting::ledger) == std::ssize(postings);
  if (!refusal.amount || !has_one_scale) return refusal.detail;
  const std::string amount = format_amount(*refusal.amount, request.findings.scale) + " " + ledger;
  if (refusal.reason != base::Reason::captured_of_hold)
    return amount + (is_refund ? " is left" : " is held");
  return amount +
         " is captured already, and the amount must be greater. To release the rest, void the hold";
}

}  // namespace

Result<void> expect_no_other_holder(const Book& book, const PaymentId& hold, book::PayerSlot slot) {
  if (!slot || !book.hold(hold)) return {};
  const auto own = api::read_hold(book, hold, slot);
  return own ? Result<void>() : own.error();
}

FoundGuard lease_by_name(const Book& book, std::string_view name, Position token) {
  Lease stale{.token = token};
  for (const LeaseInfo& holder : book.lease_holders(lease_name_of_lock(name))) {
    if (holder.lease.token == token) return {holder.lease, true};
    stale.place = holder.lease.place;
  }
  return {stale};
}

Result<FoundGuard> BookView::find_guard(const NamedGuard& guard) {
  return lease_by_name(book(), guard.lease, guard.token.value_or(kTokenOfNoLease));
}

Result<void> resolve_postings(NamedRequest& request, NameView& view) {
  Payment& payment = request.payment;
  if (payment.posting_count() != 0 || payment.guard_count() != 0) {
    payment = book::head_of(payment, request.id());
    request.findings = {};
  }
  request.terms.original.reset();
  for (const NamedPosting& posting : request.postings) {
    if (auto allowed = view.check_posting(posting); !allowed) return allowed;
    const auto scale =
        resolve_posting(posting, posting.ledger, request.is_balancing(), view, payment);
    if (!scale) return scale.error();
    request.findings.scale = *scale;
  }
  return {};
}

Result<void> resolve_guards(NamedRequest& request, BookView& view) {
  for (const NamedGuard& guard : request.guards) {
    const auto found = view.find_guard(guard);
    if (!found) return found.error();
    request.payment.guard(found->lease);
    const bool is_held = found->lease.place != Lease{}.place && found->lease.token != Position{};
    if (!found->is_current && !request.findings.stale_guard)
      request.findings.stale_guard = is_held ? Code::lease_superseded : Code::lease_missing;
  }
  return {};
}

bool needs_lookup(const NamedRequest& request) {
  const PaymentKind kind = request.terms.kind;
  return kind == PaymentKind::refund || kind > PaymentKind::hold || request.is_balancing() ||
         request.amount || request.original_at;
}

Result<void> resolve_amount(NamedRequest& request, NameView& view) {
  if (!request.amount && (request.terms.kind != PaymentKind::refund || request.ledger.empty()))
    return {};
  const auto ledger = view.find_ledger(request.ledger);
  if (!ledger) return ledger.error();
  if (!request.amount) return {};
  const auto units = read_positive_amount(*request.amount, (*ledger)->scale);
  if (!units) return units.error();
  request.terms.amount = *units;
  request.findings.scale = (*ledger)->scale;
  return {};
}

Result<void> resolve_terms(NamedRequest& request, BookView& view) {
  if (!needs_lookup(request)) return {};
  const bool is_refund = request.terms.kind == PaymentKind::refund;
  if (request.original_at && !is_refund)
    return base::bad_argument("POSITION: expected only in a refund");
  if (auto read = resolve_amount(request, view); !read) return read;
  if (auto sound = book::check_compound(book::Compound::of_one(request.payment, request.terms));
      !sound)
    return sound;
  if (is_refund) return resolve_refund(request, view);
  return request.is_balancing() ? resolve_balancing(request, view)
                                : resolve_hold_step(request, view);
}

Result<bool> check_first_refund(const NamedRequest& request, BookView& view) {
  CASBOOK_ASSERT(request.original_at);
  const api::Lookup first(view.find_first_attempt(request));
  if (first.is_unknown()) return first.error();
  if (first.is_found() && first->has_failed_read() && first->payment.executed)
    return api::amount_unknown(*first->record_error);
  if (first.is_absent() || first->payment.original_lsn == 0) return false;
  if (first->payment.original_lsn == request.original_at->lsn()) return true;
  return api::refund_of_another(*request.original_at);
}

Error refuse_ledger_of_amount(const NamedRequest& request, const std::string& right_ledger) {
  return base::error_of(Code::ledger_mismatch, "the amount is in " + request.ledger + ", but " +
                                                   name_related(request) + " is in " +
                                                   right_ledger);
}

void name_remote_accounts(NamedRequest& request, const Book& book) {
  for (size_t i = 0; i < request.postings.size(); ++i) {
    if (request.payment.postings()[i].account.index != Account{}.index) continue;
    const AccountId& id = request.postings[i].account;
    if (const auto route = book.route(id); !route || route->group == 0) return;
    auto postings = request.payment.postings();
    postings[i].account = remote_account(id);
    request.payment =
        book::with_postings(request.payment, std::span(postings).first(request.postings.size()));
  }
}

void object_to(NamedRequest& request, const Error& objection) {
  if (request.findings.objection) return;
  request.findings.objection = objection;
  Payment guarded = book::head_of(request.payment, request.id());
  for (const Posting& posting : book::postings_of(request.payment)) guarded.add(posting);
  request.payment = guarded.guard({.token = kTokenOfNoLease});
}

Result<void> complete_receipt(const Book& book, const NamedRequest& request, Receipt& receipt) {
  if (!receipt.replayed) return {};
  if (!receipt.moved && receipt.position == request.findings.first_position)
    receipt.moved = request.findings.first_moved;
  if (!request.original_at || !request.terms.original) return {};
  const api::Lookup refund(api::look_up(book, request.id(), request.find_slot()));
  if (refund.is_unknown()) return api::amount_unknown(refund.error());
  return api::expect_refund_of(
      book, *request.terms.original,
      refund.is_found() ? *refund : PaymentInfo{.position = receipt.position});
}

Error explain_refusal(const NamedRequest& request, Error refusal) {
  const Findings& findings = request.findings;
  const Code code = refusal.code;
  if (code == Code::lease_missing || code == Code::lease_superseded) {
    if (findings.objection)
      return refusal.payment ? at_member(*findings.objection, *refusal.payment)
                             : *findings.objection;
    std::string names;
    for (const NamedGuard& guard : request.guards)
      names += (names.empty() ? "lease " : " or lease ") + base::quoted(guard.lease) + ", token " +
               (guard.token ? std::to_string(guard.token->value) : guard.counter);
    refusal.detail = names;
  }
  if (findings.missing_original &&
      (code == Code::payment_missing || code == Code::overrun || code == Code::past_missing)) {
    refusal.code = findings.missing_original->code;
    refusal.detail = findings.missing_original->detail;
    refusal.reason = findings.missing_original->reason;
  }
  if (code == Code::refund_exceeded || code == Code::hold_exceeded || code == Code::hold_ended) {
    const std::string rest = describe_rest(request, refusal);
    refusal.detail = name_related(request) + (rest.empty() ? "" : ": " + rest);
  }
  return refusal;
}

Error name_refused_account(const NamedRequest& request, Error refusal) {
  if (!is_about_account(refusal) || *refusal.posting >= request.postings.size()) return refusal;
  const NamedPosting& posting = request.postings[*refusal.posting];
  refusal.detail = posting.describe();
  if (refusal.code == Code::ledger_mismatch)
    refusal.detail += " is not in ledger " + base::quoted(posting.ledger);
  return refusal;
}

}  // namespace casbook::service
