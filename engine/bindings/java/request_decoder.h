// Reads the requests that Encoder.java writes. That file describes the format.
#pragma once

#include <bit>
#include <stdexcept>

#include <casbook/client.h>

namespace casbook::java {

// Throws std::out_of_range if the bytes end early.
class RequestDecoder {
 public:
  explicit RequestDecoder(std::string_view bytes) : rest_(bytes) {}

  template <class... Fields>
  void read(Fields&... fields) {
    (get(fields), ...);
  }

 private:
  uint64_t take_number() {
    uint64_t number = 0;
    for (unsigned shift = 0; shift < 64; shift += 7) {
      const uint64_t byte = static_cast<uint8_t>(rest_.at(0));
      rest_.remove_prefix(1);
      number |= (byte & 0x7f) << shift;
      if (byte < 0x80) break;
    }
    return number;
  }

  // Java leaves out what its caller has not set, so that only the C++ headers have defaults.
  template <class... Fields>
  void read_if_set(Fields&... fields) {
    ((take_number() != 0 ? get(fields) : void()), ...);
  }

  template <class Number>
  void get(Number& number) {
    static_assert(std::is_integral_v<Number> || std::is_enum_v<Number>);
    number = static_cast<Number>(take_number());
  }

  template <class T>
  void get(std::optional<T>& value) {
    value.reset();
    if (take_number() != 0) get(value.emplace(T{}));
  }

  template <class T>
  void get(std::vector<T>& list) {
    list.resize(take_number());
    for (T& item : list) get(item);
  }

  void get(std::string& text) {
    const size_t bytes = take_number();
    text.clear();
    if (bytes == 0) return;
    text.append(rest_.substr(0, bytes));
    rest_ = rest_.substr(bytes);
  }

  void get(std::chrono::milliseconds& time) {
    static_assert(kHoldForever.count() == INT64_MAX, "Java sends this for an endless duration");
    time = std::chrono::milliseconds(static_cast<int64_t>(take_number()));
  }

  void get(client::Money& money) {
    if (take_number() != 0) return get(money.emplace<std::string>());
    get(money.emplace<Amount>());
  }

  void get(client::Bounds& of) { read(of.min, of.max); }
  void get(client::Fence& of) { read(of.lease, of.token.value, of.epoch); }
  void get(client::Transfer::Leg& of) { read(of.side, of.account, of.amount, of.ledger); }
  void get(client::Linked& of) { read(of.transfers); }
  void get(client::OpenLedger& of) { read(of.name, of.scale); }
  void get(client::ChangeAccount& of) { read(of.account, of.bounds, of.code, of.frozen); }
  void get(client::CloseAccount& of) { read(of.account); }
  void get(client::ReopenAccount& of) { read(of.account); }
  void get(client::ReadAccount& of) { read(of.account); }
  void get(client::ReadSettings&) {}
  void get(client::ReadHold& of) { read(of.id, of.payer); }
  void get(client::FindPayment& of) { read(of.id, of.payer); }

  // Overwrites every field, because a Transfer is reused.
  void get(client::Transfer& of) {
    read(of.kind, of.id, of.ledger, of.related, of.ttl, of.amount, of.postings, of.guards);
    read(of.reference, of.code, of.user_data[0], of.user_data[1], of.keeps_hold, of.balanced);
    read(of.closes_account, of.original.value, of.payer);
  }

  void get(client::OpenAccount& of) {
    read(of.account, of.ledger, of.code);
    read_if_set(of.bounds);
  }

  void get(client::ListHolds& of) {
    read(of.account, of.cursor);
    read_if_set(of.count);
  }

  void get(client::ReadStatement& of) {
    read(of.account, of.cursor, of.from_ms, of.to_ms, of.newest_first);
    read_if_set(of.count);
  }

  void get(client::FollowPayments& of) {
    read(of.cursor, of.accounts, of.wait);
    read_if_set(of.count);
  }

  void get(client::AcquireLease& of) {
    read(of.name, of.wait);
    read_if_set(of.ttl, of.permits);
    read(of.owner, of.value);
  }

  void get(client::AcquireLock& of) {
    read(of.names, of.wait, of.value, of.held);
    read_if_set(of.ttl);
  }

  void get(client::ClientOptions& of) {
    read_if_set(of.level, of.timeout, of.queue, of.sessions, of.directory);
  }

  void get(client::AnyRequest& request) { get_alternative<0>(take_number(), request); }

  template <size_t Index>
  void get_alternative(uint64_t index, client::AnyRequest& request) {
    if constexpr (Index == std::variant_size_v<client::AnyRequest>) {
      throw std::out_of_range("unknown type of request");
    } else {
      if (index != Index) return get_alternative<Index + 1>(index, request);
      get_as<std::variant_alternative_t<Index, client::AnyRequest>>(request);
    }
  }

  template <class Request>
  void get_as(client::AnyRequest& request) {
    if constexpr (std::is_same_v<Request, client::ReleaseLease>) {
      request = Request{*std::bit_cast<const client::HeldLease*>(take_number())};
    } else {
      auto* const reused =
          std::is_same_v<Request, client::Transfer> ? std::get_if<Request>(&request) : nullptr;
      get(reused ? *reused : request.emplace<Request>());
    }
  }

  std::string_view rest_;
};

}  // namespace casbook::java
