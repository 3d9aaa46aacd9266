#include "maintenance/carry/later_work.h"

#include "base/hash.h"
#include "book/accounts/payment_record.h"
#include "book/ids/retry_id.h"

namespace casbook::daemon {

namespace {

// After a collision a retry is listed instead of sent.
uint64_t hash_payment_id(const PaymentId& id) {
  const std::string text = id.value.canonical().text();
  return base::hash_bytes(text.data(), text.size());
}

}  // namespace

Result<LaterWork> LaterWork::read(past::Timeline& timeline, uint64_t fork_lsn) {
  LaterWork work;
  const api::Core& core = timeline.core();
  const past::Range later{fork_lsn + 1, timeline.end().lsn()};
  work.is_complete_ = later.is_empty() || timeline.has(later);
  const auto take = [&](const log::Record& record) {
    work.add(core.tables, record);
    if (const auto change = read_changed_account(record, core.mapping->header()))
      work.changes_.emplace(change->index, change->key());
    return true;
  };
  for (const past::Range& run : std::vector(timeline.runs()))
    if (const past::Range part = past::intersect(run, later); !part.is_empty())
      if (auto done = timeline.read(part, take); !done) return done.error();
  return work;
}

void LaterWork::add(const book::Tables& tables, const log::Record& record) {
  has_recorded_files_ |= record.kind == commit::Kind::file_record;
  for (const PaymentInfo& payment : book::read_payments(tables, record))
    if (payment.executed && payment.kind == PaymentKind::payment)
      retry_hashes_.insert(hash_payment_id(book::make_retry_id(payment.id)));
}

bool LaterWork::has_paid_order_of(const PaymentId& retry_id) const {
  return retry_hashes_.contains(hash_payment_id(retry_id));
}

bool LaterWork::take_change(uint32_t account, const ChangedAccount& change) {
  const auto found = changes_.find({account, change.key()});
  if (found == changes_.end()) return false;
  changes_.erase(found);
  return true;
}

}  // namespace casbook::daemon
