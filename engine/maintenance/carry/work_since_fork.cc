#include "maintenance/carry/work_since_fork.h"

#include "base/hash.h"
#include "book/accounts/payment_record.h"
#include "book/file_block.h"
#include "book/ids/retry_id.h"
#include "book/pay/file_blocks.h"

namespace casbook::carry {

namespace {

// After a collision a retry is listed instead of sent.
uint64_t hash_payment_id(const PaymentId& id) {
  const std::string text = id.value.canonical().text();
  return base::hash_bytes(text.data(), text.size());
}

// A retry ID that is a hash does not show its row.
uint64_t find_row_key(const PaymentId& id) {
  std::string text = id.value.canonical().text();
  if (text.ends_with(book::kRetrySuffix)) text.resize(text.size() - book::kRetrySuffix.size());
  return book::hash_row_id(text);
}

}  // namespace

Result<WorkSinceFork> WorkSinceFork::read(history::Timeline& timeline, uint64_t fork_lsn) {
  WorkSinceFork work;
  const api::Core& core = timeline.core();
  const history::Range later{fork_lsn + 1, timeline.end().lsn()};
  work.is_complete_ = later.is_empty() || timeline.has(later);
  const auto take = [&](const log::Record& record) {
    work.add(core.tables, record);
    if (const auto change = read_changed_account(record, core.mapping->header()))
      work.changes_.emplace(change->index, change->key());
    return true;
  };
  for (const history::Range& run : std::vector(timeline.runs()))
    if (const history::Range part = history::intersect(run, later); !part.is_empty())
      if (auto done = timeline.read(part, take); !done) return done.error();
  return work;
}

void WorkSinceFork::add(const book::Tables& tables, const log::Record& record) {
  for (const PaymentInfo& payment : book::read_payments(tables, record)) {
    if (payment.executed && payment.kind == PaymentKind::refund)
      paid_rows_.erase(find_row_key(payment.related));
    if (!payment.executed || payment.kind != PaymentKind::payment) continue;
    retry_hashes_.insert(hash_payment_id(book::make_retry_id(payment.id)));
    paid_rows_[find_row_key(payment.id)] = payment.position;
  }
  if (record.kind != commit::Kind::file_record) return;
  has_recorded_files_ = true;
  for (const auto& [key, bytes] : book::file_blocks_in(record))
    if (book::is_withdrawal_series(key.series)) add_withdrawals(book::decode_withdrawals(bytes));
}

void WorkSinceFork::add_withdrawals(const book::WithdrawalBlock& block) {
  for (const uint64_t key : block.keys) {
    if (block.by.version != 0)
      withdrawn_keys_.insert(key);
    else
      withdrawn_keys_.erase(key);
  }
}

bool WorkSinceFork::has_withdrawn(const PaymentId& id) const {
  return !withdrawn_keys_.empty() && withdrawn_keys_.contains(find_row_key(id));
}

std::optional<Position> WorkSinceFork::find_paid_row(uint64_t key) const {
  const auto paid = paid_rows_.find(key);
  if (paid == paid_rows_.end() || withdrawn_keys_.contains(key)) return std::nullopt;
  return paid->second;
}

bool WorkSinceFork::has_paid_order_of(const PaymentId& retry_id) const {
  return retry_hashes_.contains(hash_payment_id(retry_id));
}

bool WorkSinceFork::take_change(uint32_t account, const ChangedAccount& change) {
  const auto found = changes_.find({account, change.key()});
  if (found == changes_.end()) return false;
  changes_.erase(found);
  return true;
}

}  // namespace casbook::carry
