#include "service/execute/file_view.h"

#include "api/refusal.h"
#include "log/log_reader.h"
#include "service/requests/refusal_codes.h"

namespace casbook::service {

// A deposed leader may have openings that the cluster has dropped. Their indexes mean something
// else to the new leader.
template <class T>
Result<T> FileView::if_settled(Result<T> found) const {
  const api::Core& core = core_;
  if (found && is_forwarded_ && !api::is_opening_settled(core, api::opening_of(core, *found)))
    return api::not_leader(core);
  return found;
}

Result<uint32_t> FileView::find_scale(const std::string& ledger) {
  const auto found = find_ledger(ledger);
  return found ? Result((*found)->scale) : found.error();
}

Result<const LedgerInfo*> FileView::find_ledger(std::string_view name) {
  if (first_ledger_ && first_ledger_->name == name) return &*first_ledger_;
  auto found = if_settled(core_.accounts.find_ledger(name));
  if (!found) return found.error();
  return first_ledger_ ? &other_ledgers_.emplace_front(std::move(*found))
                       : &first_ledger_.emplace(std::move(*found));
}

Result<Account> FileView::find_account(const NamedPosting& posting) {
  const auto found = core_.accounts.find(posting.account);
  if (!found) return Account{};
  return is_forwarded_ ? if_settled(found) : *found;
}

Result<AccountInfo> FileView::describe_account(const std::string& id) {
  const auto found = if_settled(core_.accounts.find(client::checked_account(id)));
  if (found) return core_.accounts.info(*found);
  const auto route = book().route(client::checked_account(id));
  return route && !route->is_here ? Error{Code::slot_moved} : found.error();
}

Result<api::FoundPayment> FileView::find_payment(const api::PaymentSelector& selector) {
  auto known = api::look_up(book(), selector.id, selector.slot);
  if (known && !known->record_held && fetched_)
    if (const PaymentInfo* const fetched = fetched_->find(*known)) known = *fetched;
  auto found = api::find_payment(core_, *this, selector, known);
  if (is_postponed_) return Code::backpressure;
  // The client waits for a restart or a fetch, and does not answer without the record.
  if (found && found->record_error && is_temporary(*found->record_error))
    return *found->record_error;
  return found;
}

Result<void> FileView::expect_history() {
  if (!log::is_journaled(core_.store))
    return base::error_of(Code::past_missing, "a book without a daemon has only its record ring");
  is_postponed_ = search_time_.count() == 0;
  return is_postponed_ ? Code::backpressure : Result<void>();
}

Result<LogRecord> FileView::fetch(const PaymentId& id, Position position) {
  if (auto there = expect_history(); !there) return there.error();
  return api::DaemonHistory(core_, search_time_).fetch(id, position);
}

Result<api::FoundPayment> FileView::search(const PaymentId& id) {
  const api::Core& core = core_;
  if (!log::is_journaled(core.store) && !core.ids.may_lack_ids()) return Code::payment_missing;
  if (auto there = expect_history(); !there) return there.error();
  return api::DaemonHistory(core, search_time_).search(id);
}

}  // namespace casbook::service
