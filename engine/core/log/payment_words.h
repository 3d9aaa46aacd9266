// A payment of the short path has two forms: the words of its payment record, and the record of the
// log that they stand for. This converts between them. The words here carry no checksum.
#pragma once

#include "commit/payment_entries.h"
#include "log/record.h"

namespace casbook::log {

// Copies and checks the words of the payment at `lsn`. Returns false for any other kind of record,
// and if there is none or it cannot be read; fetch_encoded() then tells which. Lock-free.
bool fetch_payment_words(const commit::Store& store, uint64_t lsn, commit::PaymentImage& payment);

// Returns false if the words name a cell that `paid` does not have.
bool expand_payment(const commit::PaidCells& paid, const commit::PaymentImage& payment,
                    uint64_t lsn, EncodedRecord& record);

// Finds words that expand to exactly this record. Returns false if there are none.
// Precondition: is_record(record).
bool find_payment_words(const commit::PaidCells& paid, std::span<const uint64_t> record,
                        commit::PaymentImage& payment);

}  // namespace casbook::log
