// The book's payment ids, in its table and on disk, read as a whole. Each has its answer and a hash
// of the payment's content. Unlike the record of a payment, those outlast a reboot and a resize.
#pragma once

#include <functional>
#include <memory>

#include <casbook/book.h>

namespace casbook::api {
struct Core;
}

namespace casbook::lookup {

struct KnownId {
  PaymentId id;
  uint64_t content = 0;
  Position position;
  int64_t time_ms = 0;
  bool is_executed = false;  // or on its way to another group; otherwise it is a recorded refusal
  bool is_in_window = false;
};

// The last records that a reading of payments needed, and that this host lacks.
struct SkippedGap {
  uint64_t last_lsn = 0;       // 0 if nothing was skipped
  bool is_in_archive = false;  // otherwise the book is not configured to keep its records
};

class KnownIds {
 public:
  explicit KnownIds(std::shared_ptr<api::Core> core) : core_(std::move(core)) {}

  // Returns the hashes that the table may hold for this payment: one, or two if the book has joined
  // a sharded deployment.
  std::vector<uint64_t> hash_contents(const Payment& payment) const;
  // Visits once every id that had a result before the call and does not expire during it. The time
  // that this takes grows with the size of the table and of the runs on disk.
  // Errors: backpressure if a run cannot be read.
  Result<void> scan(const std::function<void(const KnownId&)>& visit) const;
  // Visits the executed payments from `from` on whose records this host has, or only those in the
  // ring if `from` is {}. It ends after the record in which `visit` returns false.
  // It fails if the history cannot be opened or read.
  Result<SkippedGap> read_payments(Position from,
                                   const std::function<bool(const PaymentInfo&)>& visit) const;

 private:
  std::shared_ptr<api::Core> core_;
};

}  // namespace casbook::lookup
