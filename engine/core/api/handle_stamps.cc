#include "api/handle_stamps.h"

#include "base/error.h"
#include "base/probe.h"

namespace casbook::api {

// With calloc(), a large table takes memory only for the accounts that the process uses.
HandleStamps::HandleStamps(const book::Accounts& accounts, uint64_t capacity)
    : accounts_(accounts),
      known_(static_cast<Slot*>(std::calloc(capacity, sizeof(Slot))), std::free),
      known_count_(known_ ? capacity : 0) {}

Error stale_handle_error() {
  return base::error_of(Code::account_missing,
                        "the handle is from another book, or a failover, recovery or restore has "
                        "dropped its account. Find the account again by its ID");
}

Result<void> HandleStamps::check(const Payment& payment) const {
  const auto postings = book::postings_of(payment);
  for (uint32_t i = 0; i < postings.size(); ++i)
    if (is_stale(postings[i].account)) return book::at_posting(stale_handle_error(), payment, i);
  return {};
}

void HandleStamps::stamp(PaymentInfo& payment) const {
  for (Posting& posting : std::span(payment.postings).first(payment.posting_count))
    stamp(posting.account);
  stamp(payment.hold.account);
}

void HandleStamps::stamp(LogRecord& record) const {
  stamp(record.account);
  stamp(record.payment);
  stamp(record.linked);
}

uint32_t HandleStamps::compute_stamp(uint32_t index) const {
  if (base::mutated(base::Mutant::handle_unchecked)) return 0;
  const auto stamp = accounts_.hash_identity(index);
  if (index < known_count_ && stamp != 0) known_[index].store_relaxed(stamp);
  return stamp;
}

}  // namespace casbook::api
