#include "api/forward/calls.h"

namespace casbook::api {
namespace {

template <size_t kKind = 0>
Result<AnyCall> decode_call_of_kind(size_t kind, CallReader& read) {
  if constexpr (kKind == std::variant_size_v<AnyCall>) {
    return base::error_of(Code::format_newer, "the leader does not know this call. Upgrade it");
  } else {
    if (kind != kKind) return decode_call_of_kind<kKind + 1>(kind, read);
    AnyCall call(std::in_place_index<kKind>);
    read(std::get<kKind>(call));
    if (!read.is_complete()) return base::error_of(Code::damaged, "a forwarded call is malformed");
    return call;
  }
}

}  // namespace

Bytes encode_call(const AnyCall& call) {
  Bytes bytes;
  bytes.reserve(2 * base::kCallCostUnitBytes);
  CallWriter write(bytes);
  std::visit([&](const auto& one) { write(call.index(), one); }, call);
  return bytes;
}

Result<AnyCall> decode_call(std::span<const std::byte> bytes) {
  CallReader read(bytes);
  size_t kind = 0;
  read(kind);
  return decode_call_of_kind(kind, read);
}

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
