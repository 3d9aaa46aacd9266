// The committed transfers of one session that wait for their level, in the order of their
// positions. Each has a flat copy, from which a request is made only if something fails. Not
// thread-safe.
#pragma once

#include <deque>

#include "client/local/attached_book.h"

namespace casbook::client {

// A transfer or a list that has been paid in memory.
struct PendingReceipt {
  Position awaited;
  int64_t began_ns = 0;
  std::chrono::milliseconds timeout{};

  // Returns a request that goes on waiting on the slow path.
  RequestPtr make_request(AnyRequest asked, AnyAnswer answer, FilePtr file) const;
};

class ReceiptRing {
 public:
  // Returns null while the ring is empty.
  const FilePtr& file() const { return file_; }
  // Precondition of these two: the ring is not empty.
  const PendingReceipt& oldest() const { return entries_.front().commitment; }
  int64_t earliest_deadline_ns() const { return oldest().began_ns + bounded_ns(timeout_min_); }

  // Precondition: the ring is empty or has the same file.
  void push(const FilePtr& file, const PendingReceipt& commitment, const TaggedReceipt& receipt,
            const Transfer& transfer);
  // Removes the receipts up to that LSN.
  void take_reached(uint64_t lsn, std::vector<TaggedReceipt>& into);
  RequestPtr take_oldest();

 private:
  struct Entry {
    PendingReceipt commitment;
    TaggedReceipt receipt;
    size_t bytes;
  };

  void pop();

  FilePtr file_;
  std::chrono::milliseconds timeout_min_{};
  std::deque<Entry> entries_;
  std::vector<char> copies_;  // Those of the entries lie between begin_ and end_.
  size_t begin_ = 0;
  size_t end_ = 0;
};

}  // namespace casbook::client
