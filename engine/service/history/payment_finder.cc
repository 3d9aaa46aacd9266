#include "service/history/payment_finder.h"

#include <casbook/session.h>

#include "api/book_impl.h"
#include "book/accounts/reading.h"
#include "book/accounts/slot_table.h"
#include "history/timeline.h"
#include "service/history/history_query.h"

namespace casbook::service {

namespace {

// Without a daemon either, the cause to report is the one that keeps the files from being read.
template <class T>
Result<T> unless_unserved(Result<T> of_daemon, const Error& of_files) {
  if (!of_daemon && of_daemon.error().code == Code::not_served) return of_files;
  return of_daemon;
}

}  // namespace

Result<void> PaymentFinder::open_history(bool awaits_tail) {
  using Tail = history::Timeline::Tail;
  auto timeline = std::make_unique<history::Timeline>(core_);
  auto opened = timeline->open(awaits_tail ? Tail::awaited : Tail::omitted);
  if (opened) history_.emplace(BookAccess::wrap(core_), std::move(timeline));
  return opened;
}

Result<LogRecord> PaymentFinder::fetch(const PaymentId& id, Position position) {
  if (history_)
    if (auto record = history_->fetch(position)) return record;
  if (auto opened = open_history(false); !opened)
    return unless_unserved(
        api::DaemonHistory(*core_, std::min(timeout_, Until{}.timeout)).fetch(id, position),
        opened.error());
  auto record = history_->fetch(position);
  if (!record && record.error().code == Code::past_missing && history_->is_fetching())
    return base::error_for(base::Reason::fetching_history, describe_gaps(*history_) + ". ");
  return record ? record : explain_past(*history_, record.error());
}

Result<api::FoundPayment> PaymentFinder::search(const PaymentId& id) {
  const int64_t until_ns = base::monotonic_ns() + timeout_.count() * base::kNsPerMs;
  if (auto opened = open_history(true); !opened)
    return unless_unserved(
        api::DaemonHistory(*core_, std::min(timeout_, Until{}.timeout)).search(id), opened.error());
  auto found =
      history_->find_payment(id, [until_ns] { return base::monotonic_ns() > until_ns; }, slot_);
  if (found || found.error().code != Code::past_missing) return found;
  return base::error_of(Code::past_missing,
                        "payment " + base::quoted(id.value.text()) +
                            " may be in a gap of the history: " + describe_gaps(*history_));
}

Result<api::FoundPayment> PaymentFinder::find(const api::PaymentSelector& selector,
                                              const Result<PaymentInfo>& known) {
  const auto core = BookAccess::core_of(book_);
  if (std::exchange(core_, core) != core) history_.reset();
  slot_ = selector.slot;
  return api::find_payment(*core_, *this, selector, known);
}

Result<PaymentReport> PaymentFinder::report(api::PaymentSelector selector) {
  selector.wants_guards = true;
  auto found = find(selector);
  if (!found) return found.error();
  // The ID has come with its slot. If that was here before, the record is at an earlier position.
  if (found->record_error && found->record_error->code == Code::payment_missing) {
    const api::Lookup earlier(search(selector.id));
    if (earlier.is_found() && earlier->payment.time_ms == found->payment.time_ms &&
        earlier->payment.executed == found->payment.executed) {
      found = *earlier;
      book::add_ledgers(core_->store, core_->tables, found->payment);
    } else if (book::SlotTable(core_->store).head().is_placed() && found->payment.executed) {
      found->record_error->detail = "another group has the record. Ask a gateway";
      found->record_error->reason = base::Reason::verbatim;
    }
  }
  PaymentReport report{std::move(*found)};
  for (const Lease& guard : report.found.guards)
    report.lease_names.push_back(find_lease_name(guard));
  const PaymentInfo& payment = report.found.payment;
  if (!payment.record_held || !payment.executed || payment.kind > PaymentKind::capture)
    return report;
  const auto refunded = book_.refunded(payment);
  if (!refunded && !api::lacks_sums(refunded.error())) return refunded.error();
  report.refunded = refunded ? std::optional(*refunded) : std::nullopt;
  return report;
}

std::optional<std::string> PaymentFinder::find_lease_name(const Lease& guard) {
  const auto grant = api::fetch_record(*core_, *this, {}, guard.token);
  if (!grant || grant->name.empty()) return {};
  for (const auto& [cell, name] : grant->granted)
    if (cell == guard.place) return name;
  // Of several leases `name` is only the first.
  for (const WordChange& change : grant->changes)
    if (grant->kind != RecordKind::lease_acquire && change.cell != grant->changes[0].cell)
      return {};
  return grant->name;
}

}  // namespace casbook::service
