#include "gateway/lookups.h"

#include "base/clock.h"
#include "book/reading.h"
#include "past/past.h"

namespace casbook::gateway {

namespace {

// The end of a hold has the hold's id, and is no use of it.
std::optional<PaymentInfo> use_in(const LogRecord& record, const PaymentId& id) {
  const auto payments =
      record.linked.empty() ? std::span(&record.payment, 1) : std::span(record.linked);
  for (const PaymentInfo& payment : payments)
    if (payment.record_held && payment.id == id && payment.kind <= PaymentKind::hold)
      return payment;
  return std::nullopt;
}

struct JournalSearch {
  std::string book, directory;
  PaymentId id;
  Result<PaymentInfo> in_window;
  int64_t until_ns;

  Result<PaymentInfo> operator()() const {
    auto past = past::Past::open(book, directory);
    if (!past) return in_window;
    if (in_window) {
      const auto record = past->fetch(in_window->position);
      const auto use = record ? use_in(*record, id) : std::nullopt;
      // The record of a payment that is still crossing is that of its hold.
      return use && use->executed == in_window->executed ? *use : in_window;
    }
    const auto record = past->find_last(
        [&](const LogRecord& one) { return use_in(one, id) || base::monotonic_ns() > until_ns; });
    if (!record && record.error().code != Code::past_missing) return record.error();
    if (!record || !*record) return in_window;
    if (const auto use = use_in(**record, id)) return *use;
    return base::error_of(Code::wait_timeout, "searching the journal: give it a longer TIMEOUT");
  }
};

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

Result<PaymentInfo> find_payment(Call& call, const PaymentId& id, Reach reach) {
  const api::Core& core = call.file->core();
  // The payer of what is refunded may be of any slot.
  auto known = call.slot && reach == Reach::window
                   ? book::look_up(core.store, core.tables, core.ids, id, call.slot)
                   : call.file->book().lookup(id);
  const bool is_older =
      known ? !known->record_held && known->position.value != 0
            : reach == Reach::journal && known.error().code == Code::payment_missing;
  if (!is_older || call.file->best_level() == Level::memory) return known;
  Service& service = call.service;
  const int64_t until_ns = base::monotonic_ns() + call.patience.timeout.count() * base::kNsPerMs;
  const std::string key =
      std::to_string(service.file_number) + " " + std::to_string(known ? known->position.value : 0);
  auto found = call.offload(
      service.journal_lane, key,
      JournalSearch{service.config.book, service.config.directory, id, known, until_ns});
  if (found) book::add_ledgers(call.file->core().store, call.file->core().tables, *found);
  return found;
}

}  // namespace casbook::gateway
