#include "client/local/flat_transfer.h"

#include <algorithm>
#include <cstring>
#include <utility>

namespace casbook::client {

namespace {

// Calls copy(address, bytes) for each flat part of the value. A value that is not const is read
// from those bytes, so its lengths are applied before its contents.
template <class T>
void visit_flat(T& value, const auto& copy) {
  using Plain = std::remove_const_t<T>;
  constexpr bool kReads = !std::is_const_v<T>;
  const auto each = [&](auto&... parts) { (visit_flat(parts, copy), ...); };
  if constexpr (std::is_trivially_copyable_v<Plain>) {
    copy(&value, sizeof value);
  } else if constexpr (std::is_same_v<Plain, Transfer>) {
    // A new member of Transfer fails to compile here.
    auto& [kind, id, ledger, related, ttl, amount, postings, guards, reference, code, user_data,
           keeps_hold, balanced, closes_account, original, payer] = value;
    each(kind, id, ledger, related, ttl, amount, postings, guards, reference, code, user_data,
         keeps_hold, balanced, closes_account, original, payer);
  } else if constexpr (std::is_same_v<Plain, Transfer::Leg>) {
    each(value.side, value.account, value.amount, value.ledger);
  } else if constexpr (std::is_same_v<Plain, Fence>) {
    each(value.lease, value.token, value.epoch);
  } else if constexpr (std::is_same_v<Plain, Money>) {
    bool is_text = value.index() == 1;
    each(is_text);
    if constexpr (kReads) value = is_text ? Money("") : Money();
    std::visit(each, value);
  } else if constexpr (std::is_same_v<Plain, std::optional<Money>>) {
    bool is_set = value.has_value();
    each(is_set);
    if constexpr (kReads) value = is_set ? Plain(Money()) : Plain();
    if (is_set) each(*value);
  } else {
    auto size = static_cast<uint32_t>(value.size());
    each(size);
    if constexpr (kReads) value.resize(size);
    if constexpr (!std::is_same_v<Plain, std::string>)
      std::ranges::for_each(value, each);
    else if (size != 0)
      copy(value.data(), size);
  }
}

}  // namespace

[[gnu::flatten]] size_t flat_size(const Transfer& transfer) {
  size_t bytes = 0;
  visit_flat(transfer, [&](const void*, size_t size) { bytes += size; });
  return bytes;
}

[[gnu::flatten]] void write_flat(const Transfer& transfer, char* into) {
  visit_flat(transfer, [&](const void* part, size_t size) {
    std::memcpy(std::exchange(into, into + size), part, size);
  });
}

Transfer read_flat(const char* from) {
  Transfer transfer;
  visit_flat(transfer, [&](void* part, size_t size) {
    std::memcpy(part, std::exchange(from, from + size), size);
  });
  return transfer;
}

}  // namespace casbook::client
