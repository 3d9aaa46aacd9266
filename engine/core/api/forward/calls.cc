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

}  // namespace casbook::api
