#include "gateway/commands/lookups.h"

#include "base/clock.h"
#include "book/accounts/reading.h"
#include "history/past.h"
#include "history/payment_uses.h"

namespace casbook::gateway {

namespace {

struct JournalSearch {
  std::string book, directory;
  PaymentId id;
  Result<PaymentInfo> in_window;
  int64_t until_ns;
  bool prefers_paid;

  Result<PaymentInfo> operator()() const {
    auto past = past::Past::open(book, directory);
    if (!past) return in_window;
    auto last = find_last_use(*past);
    if (!last || !prefers_paid || !past::may_be_late_duplicate(*last)) return last;
    return search(*past, last, [&](const LogRecord& one) { return past::has_paid(one, id); });
  }

  Result<PaymentInfo> find_last_use(past::Past& past) const {
    if (!in_window)
      return search(past, in_window,
                    [&](const LogRecord& one) { return past::find_use(one, id).has_value(); });
    const auto record = past.fetch(in_window->position);
    const auto use = record ? past::find_use(*record, id) : std::nullopt;
    // The record of a payment that is still crossing is that of its hold.
    return use && use->executed == in_window->executed ? *use : in_window;
  }

  template <class IsWanted>
  Result<PaymentInfo> search(past::Past& past, const Result<PaymentInfo>& otherwise,
                             IsWanted is_wanted) const {
    const auto record = past.find_last(
        [&](const LogRecord& one) { return is_wanted(one) || base::monotonic_ns() > until_ns; });
    if (!record && record.error().code != Code::past_missing) return record.error();
    if (!record || !*record) return otherwise;
    if (is_wanted(**record)) return *past::find_use(**record, id);
    return base::error_of(Code::wait_timeout, "the search of the journal for payment " +
                                                  base::quoted(id.value.text()) +
                                                  " did not finish. Retry with a longer TIMEOUT");
  }
};

Result<PaymentInfo> name_if_missing(Result<PaymentInfo> found, const PaymentId& id) {
  if (found || found.error().code != Code::payment_missing) return found;
  Error missing = found.error();
  if (missing.detail.empty()) missing.detail = "payment " + base::quoted(id.value.text());
  return missing;
}

}  // namespace

Result<AccountInfo> check_account(const Call& call, Account account, Right right) {
  auto info = call.file->core().accounts.info(account);
  if (info && !call.user().has_over_account(right, info->ledger, info->id))
    return call.user().lacks(right);
  return info;
}

bool is_of_slot(const Call& call, Account account) {
  return !call.slot ||
         slot_of(AccountId{call.file->core().accounts.id_at(account.index)}) == *call.slot;
}

Error postpone_for_opening(Call& call, std::string_view account) {
  return call.postpone(base::error_of(
      Code::wait_timeout, "account " + base::quoted(account) +
                              " has been opened, but is not durable on a majority of hosts yet"));
}

Result<PaymentInfo> find_payment(Call& call, const PaymentId& id, Reach reach) {
  const api::Core& core = call.file->core();
  // The payer of what is refunded may be of any slot.
  auto known = call.slot && reach == Reach::window
                   ? book::look_up(core.store, core.tables, core.ids, id, call.slot)
                   : call.file->book().lookup(id);
  const bool is_older =
      known ? (!known->record_held && known->position.value != 0) ||
                  (reach == Reach::journal && past::may_be_late_duplicate(*known))
            : reach == Reach::journal && known.error().code == Code::payment_missing;
  if (!is_older || call.file->best_level() == Level::memory) return name_if_missing(known, id);
  Service& service = call.service;
  const int64_t until_ns = base::monotonic_ns() + call.wait_policy.timeout.count() * base::kNsPerMs;
  const std::string key =
      std::to_string(service.file_number) + " " + std::to_string(known ? known->position.value : 0);
  auto found = call.offload(service.journal_jobs, key,
                            JournalSearch{service.config.book, service.config.directory, id, known,
                                          until_ns, reach == Reach::journal});
  if (found) book::add_ledgers(call.file->core().store, call.file->core().tables, *found);
  return name_if_missing(std::move(found), id);
}

}  // namespace casbook::gateway
