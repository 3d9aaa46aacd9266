#include "api/payment_search.h"

#include "api/book_impl.h"
#include "api/history_client.h"
#include "api/log_impl.h"
#include "api/retry_search.h"
#include "book/accounts/reading.h"
#include "book/pay/hold_reading.h"
#include "log/log_reader.h"

namespace casbook::api {
namespace {

Result<FoundPayment> find_use_in(const Result<LogRecord>& record, const PaymentId& id,
                                 Position position) {
  const auto use = expect_use(record, id, position);
  if (!use) return use.error();
  return FoundPayment{*use, record->guards};
}

void add_record(const Core& core, HistorySource& source, FoundPayment& found) {
  PaymentInfo& known = found.payment;
  const auto use =
      find_use_in(fetch_record(core, source, known.id, known.position), known.id, known.position);
  if (use) found.guards = use->guards;
  if (known.record_held) return;
  if (!use) found.record_error = use.error();
  // The record of a payment that is still crossing to another group is that of its hold.
  if (use && use->payment.executed == known.executed) known = use->payment;
}

Result<FoundPayment> select_use(const Core& core, HistorySource& source,
                                const PaymentSelector& selector, const Result<PaymentInfo>& known) {
  const auto& [id, position, is_recent, wants_guards, slot] = selector;
  const bool is_told_apart = position && !known && known.error().code == Code::bad_argument;
  if (!known && known.error().code != Code::payment_missing && !is_told_apart) return known.error();
  if (position && (!known || known->position != *position))
    return find_use_in(fetch_record(core, source, id, *position), id, *position);
  if (!known) {
    auto older = is_recent ? Code::payment_missing : source.search(id);
    if (older && slot && book::SlotTable(core.store).head().is_placed() &&
        find_payer_slot(core, older->payment) != slot)
      return base::bad_argument("another payer has used the ID last. Ask a gateway");
    if (older || older.error().code != Code::payment_missing) return older;
    Error missing = known.error();
    missing.detail = "the book has no payment " + base::quoted(id.value.text());
    return missing;
  }
  Result<FoundPayment> last = FoundPayment{*known};
  if ((!known->record_held || wants_guards) && known->position != Position{})
    add_record(core, source, *last);
  if (position && last->record_error) return *last->record_error;
  return last;
}

}  // namespace

Result<PaymentInfo> look_up(const Book& book, const PaymentId& id, book::PayerSlot slot) {
  auto any = book.lookup(id);  // It also waits for this process's own writes.
  if (!slot || (!any && any.error().code != Code::bad_argument)) return any;
  const auto core = BookAccess::core_of(book);
  if (book::SlotTable(core->store).version() == 0) return any;
  return read_in(*core, book::look_up(core->store, core->tables, core->ids, id, slot));
}

Result<HoldInfo> read_hold(const Book& book, const PaymentId& id, book::PayerSlot slot) {
  auto any = book.hold(id);
  if (!slot ||
      (!any && any.error().code != Code::bad_argument && any.error().code != Code::slot_moved))
    return any;
  const auto core = BookAccess::core_of(book);
  return read_in(*core, book::read_hold(core->store, core->tables, id, slot));
}

uint32_t find_payer_slot(const Core& core, const PaymentInfo& payment) {
  CASBOOK_ASSERT(payment.record_held);
  const size_t payer = book::find_first_debit(payment);
  const auto remote = AccountId::parse(payment.remote_accounts[payer].data());
  return slot_of(remote ? *remote
                        : AccountId{core.accounts.id_at(payment.postings[payer].account.index)});
}

Result<LogRecord> DaemonHistory::fetch(const PaymentId& id, Position position) {
  HistoryRequest request{.kind = HistoryKind::payment, .position = position};
  id.value.text().copy(request.id, sizeof request.id - 1);
  const auto reply = ask_history(core_, request, timeout_);
  if (!reply) return reply.error();
  LogRecord found;
  const auto read =
      read_reply(*reply, [&](const log::Record& one) { found = translate(core_, one); });
  if (!read) return read.error();
  return found;
}

Result<FoundPayment> DaemonHistory::search(const PaymentId& id) {
  return find_use_in(fetch(id, {}), id, {});
}

Result<LogRecord> fetch_record(const Core& core, HistorySource& source, const PaymentId& id,
                               Position position) {
  if (position.lsn() == 0 || position.lsn() >= log::log_end(core.store))
    return base::bad_argument("position " + std::to_string(position.value) + " is outside the log");
  const auto record = std::make_unique<log::Record>();
  if (log::fetch(core.store, position.lsn(), *record) != log::Fetch::got)
    return source.fetch(id, position);
  return record->position == position ? Result(translate(core, *record)) : Code::undone;
}

Result<FoundPayment> find_payment(const Core& core, HistorySource& source,
                                  const PaymentSelector& selector,
                                  const Result<PaymentInfo>& known) {
  auto found = select_use(core, source, selector, known);
  if (found) book::add_ledgers(core.store, core.tables, found->payment);
  return found;
}

Result<PaymentInfo> find_payment(const Core& core, const PaymentId& id, Position at,
                                 std::chrono::milliseconds timeout) {
  DaemonHistory daemon(core, timeout);
  const auto find = [&](const PaymentSelector& one) {
    return find_payment(core, daemon, one,
                        book::look_up(core.store, core.tables, core.ids, one.id));
  };
  const auto found = find_order({id, at == Position{} ? std::nullopt : std::optional(at)}, find,
                                &FoundPayment::payment);
  if (!found) return found.error();
  if (found->has_failed_read()) return *found->record_error;
  return found->payment;
}

}  // namespace casbook::api
