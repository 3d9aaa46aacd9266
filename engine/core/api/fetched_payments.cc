#include "api/fetched_payments.h"

#include <algorithm>
#include <vector>

#include "api/history_client.h"
#include "api/log_impl.h"
#include "api/payment_uses.h"
#include "base/clock.h"
#include "book/accounts/reading.h"

namespace casbook::api {

FetchedPayments::FetchedPayments(const Core& core, std::span<const PaymentId> ids,
                                 std::chrono::milliseconds timeout) {
  const int64_t until_ns = base::monotonic_ns() + timeout.count() * base::kNsPerMs;
  // A record that is in the ring now is kept too, because it may have left by its request's turn.
  for (const PaymentId& id : ids) {
    if (base::monotonic_ns() > until_ns) return;
    if (const auto known = book::look_up(core.store, core.tables, core.ids, id))
      by_lsn_.emplace(known->position.lsn(), *known);
  }
  fetch_records(core, until_ns);
  const auto has_record = [](const auto& entry) { return entry.second.record_held; };
  is_complete_ = by_lsn_.size() == ids.size() && std::ranges::all_of(by_lsn_, has_record);
}

void FetchedPayments::fetch_records(const Core& core, int64_t until_ns) {
  std::vector<uint64_t> lsns;
  for (const auto& [lsn, payment] : by_lsn_)
    if (!payment.record_held && lsn > (lsns.empty() ? 0 : lsns.back())) lsns.push_back(lsn);
  if (lsns.empty()) return;
  const std::chrono::milliseconds left((until_ns - base::monotonic_ns()) / base::kNsPerMs);
  const auto reply =
      ask_history(core, {.kind = HistoryKind::listed, .count_max = lsns.size()}, left, lsns);
  if (reply) (void)!read_reply(*reply, [&](const log::Record& one) { complete_from(core, one); });
}

void FetchedPayments::complete_from(const Core& core, const log::Record& record) {
  const LogRecord translated = translate(core, record);
  for (auto [at, end] = by_lsn_.equal_range(record.position.lsn()); at != end; ++at) {
    PaymentInfo& known = at->second;
    const auto use = find_use(translated, known.id);
    // The record of a payment that is still crossing is that of its hold.
    if (!use || use->position != known.position || use->executed != known.executed) continue;
    known = *use;
    book::add_ledgers(core.store, core.tables, known);
  }
}

const PaymentInfo* FetchedPayments::find(const PaymentInfo& known) const {
  for (auto [at, end] = by_lsn_.equal_range(known.position.lsn()); at != end; ++at) {
    const PaymentInfo& use = at->second;
    if (use.position == known.position && use.id == known.id && use.executed == known.executed)
      return &use;
  }
  return nullptr;
}

}  // namespace casbook::api
