// Payment IDs from before their book joined a sharded deployment. Their entries have a hash of this
// book's handles, and no slot. A move finds both in the payments' records.
#pragma once

#include <functional>

#include "book/ids/payment_ids.h"
#include "crossing/past_payment.h"
#include "log/record.h"

namespace casbook::sharding {

// Returns the past_missing of a book that cannot tell the slots of all its IDs.
Error refuse_unplaced_ids();

struct UnplacedIds {
  uint64_t count = 0;
  Position oldest{UINT64_MAX};

  void add(uint64_t position) {
    ++count;
    oldest = std::min(oldest, Position{position});
  }
};

struct RecordRange {
  Position first, last;
};
using RecordSink = std::function<bool(const log::Record&)>;
// Passes on the records until the sink returns false. Errors: past_missing if any of them is
// lacking, also behind the one at which the sink would stop.
using RecordSource = std::function<Result<void>(RecordRange range, const RecordSink& sink)>;
// Returns a source that has only the record ring. `store` must outlive it.
RecordSource records_in_ring(const commit::Store& store);

// Calls `take` for each ID that one of the records has answered and that the book still has, with
// the content that a sharded book would have stored. An ID that was paid twice before the book's
// conversion is passed twice, in order. Precondition: the accounts are named.
using TakeId = std::function<void(const book::IdForm&, const book::IdAnswer&)>;
Result<void> place_ids(const commit::Store& store, const book::Tables& tables,
                       const RecordSource& records, RecordRange range, const TakeId& take);

// Returns the content that the payment's entry most probably had. The record does not tell in which
// form a capture or a refund was sent, so the retry of one may then get payment_conflict.
uint64_t guess_placed_content(const PastPayment& payment);

}  // namespace casbook::sharding
