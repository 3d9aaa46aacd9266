#include "gateway/payments/lookups.h"

#include "api/book_impl.h"
#include "api/payment_uses.h"
#include "base/clock.h"
#include "book/accounts/reading.h"
#include "gateway/cluster/forwarding.h"
#include "gateway/payments/fetched_payments.h"
#include "history/past.h"
#include "history/timeline.h"

namespace casbook::gateway {

namespace {

// Reads the history. It runs as a job.
class JournalSearch {
 public:
  JournalSearch(const Call& call, const PaymentId& id)
      : core_(call.file->share_core()),
        id_(id),
        until_ns_(base::monotonic_ns() + call.wait_policy.timeout.count() * base::kNsPerMs) {}

  // Without a position, it returns what Past::find_payment() does.
  Result<PaymentInfo> find(std::optional<Position> position) const {
    using Tail = past::Timeline::Tail;
    auto timeline = std::make_unique<past::Timeline>(core_);
    if (auto opened = timeline->open(position ? Tail::omitted : Tail::awaited); !opened)
      return opened.error();
    past::Past past(BookAccess::wrap(core_), std::move(timeline));
    if (position) return api::expect_use(past.fetch(*position), id_, *position);
    return past.find_payment(id_, [this] { return base::monotonic_ns() > until_ns_; });
  }

  Result<PaymentInfo> complete(const PaymentInfo& known, Reach reach) const {
    if (reach == Reach::journal && api::may_be_late_duplicate(known)) {
      const api::Lookup earlier(find(std::nullopt));
      if (earlier.has_failed()) return earlier.error();
      if (earlier.is_found() && earlier->executed) return *earlier;
    }
    const api::Lookup use(find(known.position));
    if (use.has_failed() && reach == Reach::amount && known.executed)
      return api::amount_unknown(use.error());
    // The record of a payment that is still crossing is that of its hold.
    return use.is_found() && use->executed == known.executed ? *use : known;
  }

 private:
  std::shared_ptr<api::Core> core_;
  PaymentId id_;
  int64_t until_ns_;
};

Result<PaymentInfo> name_if_missing(Result<PaymentInfo> found, const PaymentId& id) {
  if (found || found.error().code != Code::payment_missing) return found;
  Error missing = found.error();
  if (missing.detail.empty()) missing.detail = "payment " + base::quoted(id.value.text());
  return missing;
}

// Runs `search` while the request is postponed, and once for each ID and position.
template <class Search>
Result<PaymentInfo> search_journal(Call& call, const PaymentId& id, Position position,
                                   Search search) {
  const std::string key = std::to_string(call.service.file_number) + " " +
                          std::to_string(position.value) + " " + id.value.text();
  auto& searched = call.client.found_payments;
  if (const auto known = searched.find(key); known != searched.end()) return known->second;
  auto found = call.offload(call.service.journal_jobs, key, std::move(search));
  if (found) book::add_ledgers(call.file->core().store, call.file->core().tables, *found);
  if (call.client.job->is_done) searched.emplace(key, found);
  return found;
}

// Returns null if the request has to search by itself. An error means that it is postponed.
Result<const PaymentInfo*> fetch_with_pipeline(Call& call, const PaymentInfo& known) {
  Client& client = call.client;
  const uint64_t number = call.service.file_number;
  const PaymentInfo* const found = client.fetched ? client.fetched->find(number, known) : nullptr;
  if (found || client.has_fetched || guess_sought_id(call.words).empty()) return found;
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
  const auto fetch = [core = call.file->share_core(), number, ids = std::move(ids), until_ns] {
    return Result(std::make_shared<const FetchedPayments>(core, number, ids, until_ns));
  };
  const auto fetched = call.offload(call.service.journal_jobs, key, fetch);
  if (!fetched) return fetched.error();
  client.fetched = *fetched;
  client.has_fetched = true;
  return client.fetched->find(number, known);
}

}  // namespace

Result<AccountInfo> check_account(const Call& call, Account account, Right right) {
  auto info = call.file->core().accounts.info(account);
  if (info && !call.user().has_over_account(right, info->ledger, info->id))
    return call.user().lacks(right);
  return info;
}

Result<AccountInfo> find_account(const Call& call, const AccountId& id, Right right) {
  const User& user = call.user();
  if (!user.has_over_id(right, id)) return user.lacks(right, id.value.text());
  if (const auto account = call.file->core().accounts.find(id)) {
    auto info = check_account(call, *account, right);
    if (info || info.error().code != Code::no_permission) return info;
  }
  const std::string name = "account " + base::quoted(id.value.text());
  if (user.has_over_account(right, {}, id)) return base::error_of(Code::account_missing, name);
  return base::error_for(base::Reason::hidden_account, name, user.name);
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

Result<PaymentInfo> find_payment(Call& call, const PaymentId& id, Reach reach) {
  const api::Core& core = call.file->core();
  // The payer of what is refunded may be of any slot.
  auto known = call.slot && reach != Reach::journal
                   ? book::look_up(core.store, core.tables, core.ids, id, call.slot)
                   : call.file->book().lookup(id);
  const bool is_older =
      known ? (!known->record_held && known->position.value != 0) ||
                  (reach == Reach::journal && api::may_be_late_duplicate(*known))
            : reach == Reach::journal && known.error().code == Code::payment_missing;
  if (!is_older || (known && call.file->best_level() == Level::memory))
    return name_if_missing(known, id);
  if (known && !api::may_be_late_duplicate(*known)) {
    const auto fetched = fetch_with_pipeline(call, *known);
    if (!fetched) return fetched.error();
    if (*fetched && (*fetched)->record_held) return **fetched;
  }
  const auto search = [journal = JournalSearch(call, id), known, reach] {
    return known ? journal.complete(*known, reach) : journal.find(std::nullopt);
  };
  return name_if_missing(search_journal(call, id, known ? known->position : Position{}, search),
                         id);
}

Result<PaymentInfo> find_payment_at(Call& call, const PaymentId& id, Position position) {
  return search_journal(call, id, position, [journal = JournalSearch(call, id), position] {
    return journal.find(position);
  });
}

}  // namespace casbook::gateway
