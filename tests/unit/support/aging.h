// Time that passes in a book in use: its sessions tick, so that its payment ids grow old.
#pragma once

#include <algorithm>
#include <stdexcept>

#include "support/dated_id.h"
#include "support/small_book.h"

namespace casbook::test_support {

// Long enough for the next payment to tick.
inline int64_t tick_ms(const Book& book) {
  return std::min<int64_t>(60'000, book.status().window.count() / 64) + 1;
}

// Marks the age of all that was paid, by a payment that is refused, and lets `ms` pass.
inline void pass_time(const Book& book, Session& session, int64_t ms) {
  const Account nobody{UINT32_MAX - 1, 0}, no_other{UINT32_MAX - 2, 0};
  step_time(tick_ms(book));
  (void)session.pay(Payment(payment_id(UINT64_MAX)).debit(nobody, 1).credit(no_other, 1));
  step_time(ms);
}

// Until every id that was paid may be evicted: a dated one is kept until its date is past too.
inline void pass_window(const Book& book, Session& session) {
  pass_time(book, session, book.status().window.count() * 21 / 20 + 2 * kFutureToleranceMs);
}

// An id with a date that was paid and evicted. The table has room again.
inline PaymentId evicted_id(SmallBook& small, Account from, Account to) {
  const PaymentId id = uuid_v7(base::wall_clock_ms(), 1);
  must(small.session.pay(Payment(id).debit(from, 1).credit(to, 1)));
  pass_window(small.book, small.session);
  for (int i = 0; i < 5000 && small.book.lookup(id); ++i)
    (void)small.session.pay(Payment(small.fresh_id()).debit(from, 1).credit(to, 1));
  if (small.book.lookup(id)) throw std::runtime_error("the id was not evicted");
  pass_window(small.book, small.session);
  return id;
}

}  // namespace casbook::test_support
