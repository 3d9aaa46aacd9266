// The bytes of forwarded calls and their answers. They are part of the wire between hosts, so a
// change needs a new wire version.
//
// Integers are varints, signed ones in zigzag form. A list or text is its length and its items. An
// optional value is a flag and the value. A reader takes any bytes and reads nothing outside them.
#pragma once

#include <concepts>
#include <cstring>

#include <casbook/book.h>
#include <casbook/session.h>

#include "arena/host_holders.h"
#include "base/call_frame.h"
#include "base/error.h"

namespace casbook::api {

using base::Bytes;

// A caller only refers to its payments, while the leader owns those that it has read.
struct PaymentList {
  std::span<const Payment> items;
  std::vector<Payment> owned{};
};

template <class T, class Plain>
concept MaybeConst = std::same_as<std::remove_const_t<T>, Plain>;

// The fields of each type, in the order of the wire, for the writer and the reader alike. The types
// of calls.h have a member function of this name instead.
void fields(auto& io, MaybeConst<Position> auto& of) { io(of.value); }
void fields(auto& io, MaybeConst<AccountId> auto& of) { io(of.value); }
void fields(auto& io, MaybeConst<PaymentId> auto& of) { io(of.value); }
void fields(auto& io, MaybeConst<Account> auto& of) { io(of.index, of.ledger); }
void fields(auto& io, MaybeConst<Posting> auto& of) { io(of.account, of.side, of.amount); }
void fields(auto& io, MaybeConst<Lease> auto& of) { io(of.place, of.token); }
void fields(auto& io, MaybeConst<arena::HolderName> auto& of) { io(of.word, of.incarnation); }
void fields(auto& io, MaybeConst<SettingChange> auto& of) { io(of.key, of.value); }
void fields(auto& io, MaybeConst<PaymentTerms> auto& of) {
  io(of.kind, of.related, of.ttl, of.amount, of.original);
  io(of.keeps_hold, of.balanced, of.closes_account);
}
void fields(auto& io, MaybeConst<RevokeOptions> auto& of) { io(of.grace, of.token); }
void fields(auto& io, MaybeConst<Revoked> auto& of) { io(of.asked, of.taken, of.position); }
void fields(auto& io, MaybeConst<LeaseStatus> auto& of) { io(of.state, of.lease, of.remaining); }
void fields(auto& io, MaybeConst<Error> auto& of) {
  io(of.code, of.replayed, of.position, of.time_ms, of.detail, of.recorded);
  io(of.posting, of.account, of.payment, of.reason, of.amount);
}
void fields(auto& io, MaybeConst<Receipt> auto& of) {
  io(of.position, of.time_ms, of.replayed, of.balances_known);
  io.first_of(of.available, of.balance_count);
  io(of.moved);
}
void fields(auto& io, MaybeConst<PaymentInfo> auto& of) {
  io(of.id, of.executed, of.refusal, of.position, of.time_ms, of.record_held);
  io.first_of(of.postings, of.posting_count);
  io(of.available, of.code, of.user_data, of.kind, of.related, of.ttl, of.linked, of.incarnation);
  io(of.reference_bytes, of.keeps_hold, of.balanced, of.closes_account, of.asked);
}
void fields(auto& io, MaybeConst<HoldInfo> auto& of) {
  io(of.id, of.account, of.state, of.amount, of.captured, of.code, of.placed_ms, of.ended_ms);
  io(of.placed, of.ended, of.remaining);
}
void fields(auto& io, MaybeConst<LedgerInfo> auto& of) {
  io(of.index, of.name, of.scale, of.position);
}
void fields(auto& io, MaybeConst<AccountLimits> auto& of) {
  io(of.min_available, of.max_available);
}
void fields(auto& io, MaybeConst<AccountChange> auto& of) { io(of.limits, of.code, of.frozen); }
void fields(auto& io, MaybeConst<AccountOptions> auto& of) {
  io(of.ledger, of.limits, of.code, of.user_data);
}
void fields(auto& io, MaybeConst<AcquireOptions> auto& of) {
  io(of.ttl, of.owner_id, of.detached, of.operation_id, of.wait, of.permits, of.value);
  io(of.user_tag);
}
void fields(auto& io, MaybeConst<Grant> auto& of) {
  io(of.lease, of.remaining, of.count, of.replayed, of.position);
}
void fields(auto& io, MaybeConst<Released> auto& of) {
  io(of.count, of.was_expired, of.replayed, of.position);
}
void fields(auto& io, MaybeConst<LeaseView> auto& of) {
  io(of.held, of.native, of.awaited, of.shares, of.value, of.remaining, of.lease, of.version);
  io(of.user_tag);
}

class CallWriter {
 public:
  explicit CallWriter(Bytes& into) : into_(into) {}

  void operator()(const auto&... values) { (put(values), ...); }
  template <class T, size_t kSize>
  void first_of(const std::array<T, kSize>& items, uint32_t count) {
    put_all(std::span<const T>(items).first(std::min<size_t>(count, kSize)));
  }

 private:
  template <class T>
  void put(const T& value) {
    if constexpr (std::is_enum_v<T> || std::is_unsigned_v<T>)
      put_number(static_cast<uint64_t>(value));
    else if constexpr (std::is_signed_v<T>)
      put_number(static_cast<uint64_t>(value) << 1 ^ (value < 0 ? UINT64_MAX : 0));
    else if constexpr (requires { T::fields(*this, value); })
      T::fields(*this, value);
    else
      fields(*this, value);
  }
  template <class Count, class Period>
  void put(const std::chrono::duration<Count, Period>& time) {
    put(time.count());
  }
  template <class T>
  void put(const std::optional<T>& value) {
    put(value.has_value());
    if (value) put(*value);
  }
  template <class T>
  void put(const Result<T>& result) {
    put(static_cast<bool>(result));
    if (!result)
      put(result.error());
    else if constexpr (!std::is_void_v<T>)
      put(*result);
  }
  template <class T, size_t kSize>
  void put(const std::array<T, kSize>& items) {
    for (const T& item : items) put(item);
  }
  template <class T>
  void put(const std::vector<T>& items) {
    put_all(std::span<const T>(items));
  }
  template <size_t kSize>
  void put(const std::array<char, kSize>& text) {
    put_text({text.data(), strnlen(text.data(), kSize - 1)});
  }
  void put(const std::string& text) { put_text(text); }
  void put(const PaymentList& payments) { put_all(payments.items); }
  void put(const ExternalId& id);
  void put(const Payment& payment);

  template <class T>
  void put_all(std::span<const T> items) {
    put_number(items.size());
    for (const T& item : items) put(item);
  }
  void put_number(uint64_t number) {
    for (; number >= 0x80; number >>= 7) into_.push_back(static_cast<std::byte>(number | 0x80));
    into_.push_back(static_cast<std::byte>(number));
  }
  void put_text(std::string_view text);

  Bytes& into_;
};

// Once something does not fit, is_complete() stays false and all further values are empty.
class CallReader {
 public:
  explicit CallReader(std::span<const std::byte> bytes) : rest_(bytes) {}

  void operator()(auto&... values) { (get(values), ...); }
  template <class T, size_t kSize>
  void first_of(std::array<T, kSize>& items, uint32_t& count) {
    count = static_cast<uint32_t>(get_number(kSize));
    for (T& item : std::span(items).first(count)) get(item);
  }
  bool is_complete() const { return is_good_ && rest_.empty(); }

 private:
  // Bounds the memory that a short message can ask for.
  static constexpr uint64_t kItemsMax = 4096;

  template <class T>
  void get(T& value) {
    if constexpr (std::is_enum_v<T>) {
      value = static_cast<T>(get_number(std::numeric_limits<std::underlying_type_t<T>>::max()));
    } else if constexpr (std::is_unsigned_v<T>) {
      value = static_cast<T>(get_number(std::numeric_limits<T>::max()));
    } else if constexpr (std::is_signed_v<T>) {
      static_assert(sizeof(T) == sizeof(uint64_t));
      const uint64_t number = get_number();
      value = static_cast<T>(number >> 1 ^ ((number & 1) != 0 ? UINT64_MAX : 0));
    } else if constexpr (requires { T::fields(*this, value); }) {
      T::fields(*this, value);
    } else {
      fields(*this, value);
    }
  }
  template <class Count, class Period>
  void get(std::chrono::duration<Count, Period>& time) {
    Count count = 0;
    get(count);
    time = std::chrono::duration<Count, Period>(count);
  }
  template <class T>
  void get(std::optional<T>& value) {
    value.reset();
    if (get_number(1) != 0) get(value.emplace());
  }
  template <class T>
  void get(Result<T>& result) {
    if (get_number(1) == 0) {
      Error error{};
      get(error);
      result = std::move(error);
    } else if constexpr (std::is_void_v<T>) {
      result = {};
    } else {
      result = T{};
      get(*result);
    }
  }
  template <class T, size_t kSize>
  void get(std::array<T, kSize>& items) {
    for (T& item : items) get(item);
  }
  template <class T>
  void get(std::vector<T>& items) {
    items.resize(get_number(kItemsMax));
    for (T& item : items) get(item);
  }
  template <class T>
  void get(std::vector<Result<T>>& items) {
    items.assign(get_number(kItemsMax), T{});
    for (Result<T>& item : items) get(item);
  }
  template <size_t kSize>
  void get(std::array<char, kSize>& text) {
    text = {};
    get_text().copy(text.data(), kSize - 1);
  }
  void get(std::string& text) { text = get_text(); }
  void get(PaymentList& payments);
  void get(ExternalId& id);

  uint64_t get_number(uint64_t max = UINT64_MAX);
  std::string_view get_text();

  std::span<const std::byte> rest_;
  bool is_good_ = true;
};

}  // namespace casbook::api
