#include "gateway/payments/call_view.h"

#include "crossing/order.h"
#include "gateway/cluster/forwarding.h"
#include "gateway/cluster/routing.h"
#include "gateway/keys/counters.h"
#include "gateway/keys/key_access.h"
#include "gateway/limits/usage_quotas.h"
#include "gateway/payments/lookups.h"
#include "gateway/payments/visibility.h"
#include "log/durable.h"

namespace casbook::gateway {

namespace {

// Returns whether this host has a payment for which the ID will stand for ever. A follower then
// need not catch up to refund it, because the leader checks everything else.
bool has_final_payment(const BookFile& file, const PaymentId& id) {
  const commit::Store& store = file.core().store;
  const Position durable = log::durable_position(store);
  const auto found = file.book().lookup(id);
  return found && found->executed && found->position <= durable;
}

}  // namespace

Result<void> CallView::resolve_names(NamedRequest& request) {
  CASBOOK_ASSERT(call_.file);
  if (auto resolved = resolve_postings(request, *this); !resolved) return resolved;
  counters_of_locks_.clear();
  if (auto resolved = resolve_guards(request, *this); !resolved) return resolved;
  // The lock is the fence. Its counter adds only the case of a new number for another lock.
  for (const Lease& counter : counters_of_locks_)
    if (request.payment.guard_count() < kPaymentGuardsMax) request.payment.guard(counter);
  for (const service::NamedGuard& guard : request.guards)
    if (auto unique =
            guard.token ? Result<void>() : check_counter_number(guard.lease, guard.counter);
        !unique)
      object_to(request, unique.error());
  // Such a lock might move to another group, and have another holder there, before the commit.
  for (const service::NamedGuard& guard : request.guards)
    if (call_.slot && slot_of(guard.lease) != *call_.slot)
      object_to(
          request,
          bad_word("GUARD",
                   "a key in the slot of the first debited account (give both the same {tag})",
                   guard.lease));
  return {};
}

Result<void> CallView::resolve_terms(NamedRequest& request) {
  if (!needs_lookup(request)) return {};
  if (call_.is_forwarded && request.terms.kind == PaymentKind::refund && !request.original_at &&
      has_final_payment(*call_.file, request.terms.related)) {
    const NamedRequest before = request;
    auto resolved = service::resolve_terms(request, *this);
    if (is_postponed() || (resolved && request.terms.original)) return resolved;
    request = before;
  }
  if (auto current = catch_up(call_); !current) return current;
  return service::resolve_terms(request, *this);
}

bool CallView::must_see_related(const NamedRequest& request) const {
  return request.amount || call_.slot || !call_.user().has_everywhere(Right::pay);
}

Result<void> CallView::check_posting(const NamedPosting& posting) {
  const User& user = call_.user();
  if (posting.side == Side::credit ||
      user.has_over_account(Right::pay, posting.ledger, posting.account))
    return {};
  return user.lacks(Right::pay, posting.account.value.text());
}

Result<const LedgerInfo*> CallView::find_ledger(std::string_view name) {
  return gateway::find_ledger(call_, name);
}

Result<api::FoundPayment> CallView::find_payment(const api::PaymentSelector& selector) {
  return gateway::find_payment(call_, selector);
}

Result<Account> CallView::find_account(const NamedPosting& posting) {
  const auto found = call_.file->accounts().find(posting.spelling);
  if (found && call_.file->is_handle_stable(*found)) return *found;
  if (found) return postpone_for_opening(call_, posting.account.value.text());
  if (auto current = catch_up(call_); !current) return current.error();
  return Account{};
}

Result<service::FoundGuard> CallView::find_guard(const service::NamedGuard& guard) {
  if (!has_right_over_key(call_.user(), Right::read, guard.lease))
    return call_.user().lacks(Right::lease, guard.lease);
  if (!guard.token) return find_counter_guard(guard);
  // A position of another group is no token here, though it may be the same number.
  const bool is_of_this_group = guard.epoch == epoch_of_key(call_.service, guard.lease);
  Lease stale{.token = is_of_this_group ? *guard.token : service::kTokenOfNoLease};
  for (const LeaseInfo& holder : book().lease_holders(call_.client.lease_of(guard.lease))) {
    if (holder.lease.token == guard.token && is_of_this_group)
      return service::FoundGuard{holder.lease, true};
    stale.place = holder.lease.place;
  }
  if (auto current = catch_up(call_); !current) return current.error();
  return service::FoundGuard{stale};
}

Result<service::FoundGuard> CallView::find_counter_guard(const service::NamedGuard& guard) {
  const CounterFence fence = find_counter_fence(call_, guard.lease, guard.counter);
  if (fence.is_current) {
    counters_of_locks_.push_back(fence.counter);
    return service::FoundGuard{fence.lock, true};
  }
  if (auto current = catch_up(call_); !current) return current.error();
  return service::FoundGuard{{.place = fence.lock.place, .token = service::kTokenOfNoLease}};
}

Result<bool> CallView::check_hold(const HoldInfo& hold) {
  if (!is_of_slot(call_, hold.account)) return false;
  const auto account = check_account(call_, hold.account, Right::pay);
  return account ? Result(true) : account.error();
}

// A retry gets its first answer, even if another payer's payment has the original's ID by now.
Result<bool> CallView::check_original(const NamedRequest& request, const PaymentInfo& original,
                                      bool is_retry) {
  const bool is_foreign = !may_ask_for_refund(call_, original);
  if (is_foreign && !is_retry)
    return original.record_held
               ? call_.user().lacks(Right::pay)
               : base::error_of(Code::overrun, "the record of the payment to refund");
  if (!request.postings.empty() || !original.record_held) return true;
  // A refund without postings takes money from the accounts that the original credited.
  const auto is_debited = [&](const Posting& posting) {
    return service::is_payee_of(original, posting) && is_of_slot(call_, posting.account);
  };
  if (call_.slot && std::ranges::none_of(book::postings_of(original), is_debited)) {
    const sharding::Order order{.payment = request.payment,
                                .relation = book::relation_of(request.terms),
                                .slot = *call_.slot};
    first_answer_ = sharding::find_answer(call_.file->core(), order);
    if (first_answer_) return false;
    if (is_foreign) return call_.user().lacks(Right::pay);
    return base::bad_argument("ACCOUNT: expected an account that payment " +
                              base::quoted(original.id.value.text()) +
                              " credited in this group, with more than zero");
  }
  for (const Posting& posting : book::postings_of(original))
    if (service::is_payee_of(original, posting))
      if (auto own = check_account(call_, posting.account, Right::pay); !own) return own.error();
  return true;
}

// The amount tells the balance of the account on the balanced side, so that account must be the
// user's.
Result<void> CallView::check_balancing(const NamedRequest& request) {
  const Side side = request.terms.balanced == BalancedSide::debit ? Side::debit : Side::credit;
  const auto posting = std::ranges::find(request.postings, side, &NamedPosting::side);
  CASBOOK_ASSERT(posting != request.postings.end());
  for (const Right right : {Right::pay, request.terms.closes_account ? Right::manage : Right::pay})
    if (!call_.user().has_over_account(right, posting->ledger, posting->account))
      return call_.user().lacks(right, posting->account.value.text());
  return {};
}

// A retry needs no room, and gets its first answer.
Result<void> check_hold_quota(Call& call, std::span<const NamedRequest> requests) {
  if (call.user().quotas.holds == 0) return {};
  const auto kind_of = [](const NamedRequest& request) { return request.terms.kind; };
  const auto first = std::ranges::find(requests, PaymentKind::hold, kind_of);
  if (first == requests.end()) return {};
  const auto count = std::ranges::count(requests, PaymentKind::hold, kind_of);
  const auto claimed = claim_quota(call, QuotaKind::holds, static_cast<uint32_t>(count));
  const Book& book = call.file->book();
  if (claimed || api::read_hold(book, first->id(), call.slot)) return {};
  const api::Lookup earlier(api::look_up(book, first->id(), call.slot));
  if (earlier.is_unknown()) return earlier.error();
  if (earlier.is_found()) return {};
  return confirm_over_quota(call, QuotaKind::holds, claimed.error());
}

}  // namespace casbook::gateway
