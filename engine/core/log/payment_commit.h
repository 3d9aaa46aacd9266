// The LogWriter functions for a PaymentRecord. They are inline because they are on the hot path.
#pragma once

#include "base/trace.h"
#include "commit/payment_run.h"
#include "log/log_writer.h"

namespace casbook::log {

[[gnu::always_inline]] inline commit::PaymentRecord* LogWriter::begin_payment(
    uint64_t& reference, uint32_t extension_slots) {
  const uint32_t bytes = (1 + extension_slots) * uint32_t{sizeof(commit::PaymentRecord)};
  commit::PaymentRecord* record = nullptr;
  if (!is_payment_open_ && committer_.admits()) [[likely]]
    record = reinterpret_cast<commit::PaymentRecord*>(payments_.try_reserve(bytes));
  if (!record) [[unlikely]]
    record = next_payment_slow(bytes);
  if (!record) [[unlikely]]
    return nullptr;
  record += extension_slots;
  is_payment_open_ = true;
  reference = store_.next_reference(*record);
  // [recycle] Release and fence: as in Committer::publish().
  record->status.lo.store_release(commit::make_payment_status(reference, commit::State::initial));
  base::release_fence();  // [recycle]
  base::fault_point(base::FaultPoint::commit_after_init);
  record->status.hi.store_relaxed(0);
  return record;
}

[[gnu::always_inline]] inline uint64_t LogWriter::commit_payment(
    const commit::PaymentRun& payment, commit::PaymentRecord& record, uint64_t reference,
    const commit::PaymentExtension* extension, bool is_pair) {
  if (extension) commit::store_extension(store_, *extension, record, reference);
  commit::store_words(record, payment.words);
  // [publish] Release: from here on helpers may run it.
  record.status.lo.store_release(commit::make_payment_status(reference, commit::State::undecided));
  base::fault_point(base::FaultPoint::commit_after_publish);
  uint64_t position = executor().run_payment(payment, is_pair ? nullptr : extension, record,
                                             reference, committer_.next_lsn());
  if (position == 0) [[unlikely]] {
    position = finish_payment(reference);
    if (position == 0) return 0;
  }
  is_payment_open_ = false;
  base::fault_point(base::FaultPoint::commit_after_release);
  // Prefetch the cache lines of the next record.
  const auto* const next = reinterpret_cast<const std::byte*>(&record + 1);
  const uint64_t lines = (extension ? 2 : 1) * commit::kPaymentLines;
#pragma GCC unroll 6
  for (uint64_t line = 0; line < lines; ++line)
    base::prefetch_for_write(next + line * commit::kUnitBytes);
  committer_.note_payment(position);
  CASBOOK_TRACE(commit, session(), position, 7u);
  return position;
}

}  // namespace casbook::log
