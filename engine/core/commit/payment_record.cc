#include "commit/payment_record.h"

namespace casbook::commit {

PaymentWords load_words(const PaymentRecord& record) {
  PaymentWords words;
  const base::AtomicU64* const from = &record.body.head;
  uint64_t* const to = &words.head;
#pragma GCC unroll 22
  for (uint32_t i = 0; i < kPaymentWords; ++i) to[i] = from[i].load_relaxed();
  return words;
}

}  // namespace casbook::commit
