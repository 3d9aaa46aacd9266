#include "api/forward/requests_writer.h"

namespace casbook::api {

void RequestsWriter::add(const Payment& payment, const PaymentTerms& terms) {
  CASBOOK_ASSERT(!is_full());
  payments_.bytes.resize(payments_.size);
  CallWriter{payments_.bytes}(payment);
  if (!book::is_plain(terms)) {
    terms_.bytes.resize(terms_.size);
    CallWriter{terms_.bytes}(payments_.count, terms);
    terms_.size = terms_.bytes.size();
    ++terms_.count;
  }
  payments_.size = payments_.bytes.size();
  ++payments_.count;
}

Bytes RequestsWriter::encode() const {
  constexpr size_t kCountBytesMax = 8;
  Bytes call;
  call.reserve(payments_.size + terms_.size + kCountBytesMax);
  CallWriter write(call);
  write(AnyCall(RequestsCall{}).index());
  for (const List* list : {&payments_, &terms_}) {
    write(list->count);
    call.insert(call.end(), list->bytes.data(), list->bytes.data() + list->size);
  }
  return call;
}

}  // namespace casbook::api
