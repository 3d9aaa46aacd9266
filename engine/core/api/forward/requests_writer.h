// Encodes a RequestsCall one request at a time, so that a caller need not keep the requests.
#pragma once

#include "api/forward/calls.h"

namespace casbook::api {

class RequestsWriter {
 public:
  // The limit on bytes keeps the call far below the size of a frame.
  bool is_full() const {
    constexpr size_t kBytesMax = base::kCallBodyBytesMax / 8;
    return payments_.count == kPayCallPaymentsMax || payments_.size + terms_.size >= kBytesMax;
  }
  // If this throws, the call is unchanged. Preconditions: it is not full, and each posting has a
  // side. The leader refuses any other defect for its request alone.
  void add(const Payment& payment, const PaymentTerms& terms);
  // Returns what encode_call() returns for these requests.
  Bytes encode() const;

 private:
  struct List {
    Bytes bytes;  // Only the first `size` belong to the items.
    size_t size = 0;
    size_t count = 0;
  };

  List payments_;
  List terms_;
};

}  // namespace casbook::api
