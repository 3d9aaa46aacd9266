#include "lookup/payment_finder.h"

#include "api/book_impl.h"
#include "api/payment_uses.h"
#include "base/error.h"
#include "base/quote.h"
#include "lookup/gap_text.h"

namespace casbook::lookup {

std::span<const PaymentInfo> payments_of(const LogRecord& record) {
  if (!record.linked.empty() || !record.payment.record_held) return record.linked;
  return {&record.payment, 1};
}

Result<void> PaymentFinder::open_past() {
  if (past_) return {};
  auto opened = past::Past::open(name_, directory_);
  if (!opened) return opened.error();
  past_.emplace(std::move(*opened));
  return {};
}

Result<LogRecord> PaymentFinder::fetch(Position position) {
  if (auto reader = book_.read_log(position, Level::memory))
    if (const auto record = reader->next(); record && *record && (*record)->position == position)
      return **record;
  if (auto opened = open_past(); !opened) return opened.error();
  auto record = past_->fetch(position);
  if (!record) return explain_past(*past_, record.error());
  return record;
}

Result<FoundPayment> PaymentFinder::find_in_window(const PaymentId& id) {
  const auto known = book_.lookup(id);
  if (!known) return known.error();
  const auto record = fetch(known->position);
  if (!record) return FoundPayment{.payment = *known, .why_no_record = record.error().message()};
  const auto use = api::find_use(*record, id);
  return FoundPayment{use && !known->record_held ? *use : *known, record->guards};
}

Result<FoundPayment> PaymentFinder::find_last_use(const PaymentId& id) {
  auto known = find_in_window(id);
  if (known || known.error().code != Code::payment_missing) return known;
  Error missing = known.error();
  missing.detail = "payment " + base::quoted(id.value.text());
  if (auto opened = open_past(); !opened) return opened.error();
  const auto found = past_->find_last(
      id, [&](const LogRecord& record) { return api::find_use(record, id).has_value(); });
  if (found && *found) return FoundPayment{*api::find_use(**found, id), (*found)->guards};
  if (found) return missing;
  Error unknown = found.error();
  if (unknown.code == Code::past_missing)
    unknown.detail = missing.detail + " may be in a gap of the history: " + describe_gaps(*past_);
  return unknown;
}

Result<FoundPayment> PaymentFinder::find(const PaymentId& id) {
  auto last = find_last_use(id);
  if (!last || !api::may_be_late_duplicate(last->payment)) return last;
  if (auto opened = open_past(); !opened) {
    const bool has_forgotten = BookAccess::core_of(book_)->ids.age().peek_forgotten_horizon() != 0;
    return has_forgotten ? opened.error() : last;
  }
  const auto paid =
      past_->find_last(id, [&](const LogRecord& record) { return api::has_paid(record, id); });
  if (!paid && paid.error().code != Code::past_missing) return paid.error();
  if (!paid || !*paid) return last;
  return FoundPayment{.payment = *api::find_use(**paid, id),
                      .guards = (*paid)->guards,
                      .refused_later = last->payment};
}

Result<FoundPayment> PaymentFinder::find_at(const PaymentId& id, Position position) {
  if (position == Position{}) return find(id);
  const auto record = fetch(position);
  const auto use = api::expect_use(record, id, position);
  if (!use) return use.error();
  return FoundPayment{*use, record->guards};
}

Result<PaymentReport> PaymentFinder::report(const PaymentId& id, Position position,
                                            bool is_recent) {
  auto found = is_recent ? find_in_window(id) : find_at(id, position);
  if (!found) return found.error();
  PaymentReport report{std::move(*found)};
  for (const Lease& guard : report.found.guards)
    report.lease_names.push_back(find_lease_name(guard));
  const PaymentInfo& payment = report.found.payment;
  if (!payment.record_held || !payment.executed || payment.kind > PaymentKind::capture)
    return report;
  const auto refunded = book_.refunded(payment);
  if (!refunded && refunded.error().code != Code::payment_too_old) return refunded.error();
  report.refunded = refunded ? std::optional(*refunded) : std::nullopt;
  return report;
}

std::optional<std::string> PaymentFinder::find_lease_name(const Lease& guard) {
  const auto grant = fetch(guard.token);
  if (!grant || grant->name.empty()) return {};
  for (const auto& [cell, name] : grant->granted)
    if (cell == guard.place) return name;
  // Of several leases `name` is only the first.
  for (const WordChange& change : grant->changes)
    if (grant->kind != RecordKind::lease_acquire && change.cell != grant->changes[0].cell)
      return {};
  return grant->name;
}

}  // namespace casbook::lookup
