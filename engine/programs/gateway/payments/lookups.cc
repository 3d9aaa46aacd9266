#include "gateway/payments/lookups.h"

#include "api/fetched_payments.h"
#include "base/clock.h"
#include "book/accounts/reading.h"
#include "gateway/cluster/forwarding.h"
#include "gateway/commands/handlers.h"
#include "gateway/payments/prefetch.h"
#include "service/history/payment_finder.h"

namespace casbook::gateway {

namespace {

// Notes that the ring does not suffice.
class NoHistory final : public api::HistorySource {
 public:
  Result<LogRecord> fetch(const PaymentId& id, Position) override { return search(id).error(); }
  Result<api::FoundPayment> search(const PaymentId&) override {
    is_needed = true;
    return Code::past_missing;
  }
  bool is_needed = false;
};

// Returns null if the request has to search by itself. An error means that it is postponed.
Result<const PaymentInfo*> fetch_with_pipeline(Call& call, const PaymentInfo& known) {
  Client& client = call.client;
  const uint64_t number = call.service.file_number;
  const bool is_of_file = client.fetched && client.fetched_file_number == number;
  const PaymentInfo* const found = is_of_file ? client.fetched->find(known) : nullptr;
  if (found || client.has_fetched || guess_sought_id(call.words, call.flat).empty()) return found;
  if (call.worker) return call.leave_to_loop();
  const std::string key = "pipeline " + std::to_string(number);
  std::vector<PaymentId> ids;
  if (!client.job || client.job->key != key) {
    ids = client.list_sought_ids();
    client.has_fetched = ids.size() < 2;
    if (client.has_fetched) return found;
  }
  // That leaves the request enough time for a search of its own.
  const int64_t until_ns =
      base::monotonic_ns() + call.wait_policy.timeout.count() * base::kNsPerMs / 4;
  const auto fetch = [core = call.file->share_core(), ids = std::move(ids), until_ns] {
    const std::chrono::milliseconds left((until_ns - base::monotonic_ns()) / base::kNsPerMs);
    return Result(std::make_shared<const api::FetchedPayments>(*core, ids, left));
  };
  const auto fetched = call.offload(call.service.journal_jobs, key, fetch);
  if (!fetched) return fetched.error();
  client.fetched = *fetched;
  client.fetched_file_number = number;
  client.has_fetched = true;
  return client.fetched->find(known);
}

}  // namespace

Result<AccountInfo> check_account(const Call& call, Account account, Right right) {
  return service::check_account(reading_of(call), account, right);
}

Result<AccountInfo> find_account(const Call& call, const AccountId& id, Right right) {
  return service::find_account(reading_of(call), id, right);
}

Result<const LedgerInfo*> find_ledger(Call& call, std::string_view name, Right right) {
  if (!call.user().has_within_ledger(right, name)) return call.user().lacks(right, name);
  auto ledger = call.file->find_ledger(name);
  if (ledger) return ledger;
  if (auto current = catch_up(call); !current) return current.error();
  if (call.user().has_within_ledger(right, {})) return ledger;
  // The book's message may suggest the name of another ledger.
  return base::error_of(Code::ledger_missing, "ledger " + base::quoted(name));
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

Result<api::FoundPayment> find_payment(Call& call, const api::PaymentSelector& selector) {
  const api::Core& core = call.file->core();
  // The payer of the refunded payment may be in any slot.
  auto known = call.slot && selector.is_recent
                   ? book::look_up(core.store, core.tables, core.ids, selector.id, call.slot)
                   : call.file->book().lookup(selector.id);
  if (known && !known->record_held && known->executed && !selector.position) {
    const auto fetched = fetch_with_pipeline(call, *known);
    if (!fetched) return fetched.error();
    if (*fetched) known = **fetched;
  }
  NoHistory none;
  auto found = api::find_payment(core, none, selector, known);
  if (!none.is_needed) return found;

  const Position at = selector.position.value_or(known ? known->position : Position{});
  const std::string key = std::to_string(call.service.file_number) +
                          (selector.position || selector.is_recent ? " at " : " before ") +
                          std::to_string(at.value) + " " + selector.id.value.text();
  auto& searched = call.client.found_payments;
  if (const auto before = searched.find(key); before != searched.end()) return before->second;
  const auto search = [book = call.file->share_book(), timeout = call.wait_policy.timeout, selector,
                       known]() -> Result<api::FoundPayment> {
    auto result = service::PaymentFinder(*book, timeout).find(selector, known);
    // A request that waits for the daemon repeats only the searches that have failed.
    if (result && result->record_error && code_is_transient(result->record_error->code))
      return *result->record_error;
    return result;
  };
  // The lookup of a reader may search the whole history, which must not delay those of refunds.
  const bool may_be_long =
      call.condition.effect == Effect::reads && !selector.is_recent && !selector.position;
  found =
      call.offload(may_be_long ? call.service.search_jobs : call.service.journal_jobs, key, search);
  if (!call.worker && call.client.job->is_done) searched.emplace(key, found);
  return found;
}

}  // namespace casbook::gateway
