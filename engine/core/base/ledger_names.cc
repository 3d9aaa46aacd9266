// The names of payment kinds and hold states, as the command prints them.
#include <casbook/hold.h>

#include <iterator>

namespace casbook {

const char* payment_kind_name(PaymentKind kind) {
  constexpr const char* kNames[] = {"payment",   "capture",     "refund",      "hold",
                                    "hold_void", "hold_expiry", "hold_change", "hold_move"};
  const auto index = static_cast<size_t>(kind);
  return index < std::size(kNames) ? kNames[index] : "unknown";
}

const char* hold_state_name(HoldState state) {
  constexpr const char* kNames[] = {"unknown", "open", "captured", "voided", "expired", "moved"};
  const auto index = static_cast<size_t>(state);
  return kNames[index < std::size(kNames) ? index : 0];
}

}  // namespace casbook
