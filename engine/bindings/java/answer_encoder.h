// Writes the outcomes that Decoder.java reads. Encoder.java describes the format.
#pragma once

#include <bit>

#include <casbook/client.h>

namespace casbook::java {

class AnswerEncoder {
 public:
  // Replaces the content of `bytes`.
  explicit AnswerEncoder(std::string& bytes) : bytes_(bytes) { bytes_.clear(); }

  template <class... Fields>
  void write(const Fields&... fields) {
    (put(fields), ...);
  }

 private:
  template <class Number>
  void put(const Number& number) {
    static_assert(std::is_integral_v<Number> || std::is_enum_v<Number>);
    auto rest = static_cast<uint64_t>(number);
    for (; rest >= 0x80; rest >>= 7) bytes_.push_back(static_cast<char>(rest | 0x80));
    bytes_.push_back(static_cast<char>(rest));
  }

  template <class T>
  void put(const std::optional<T>& value) {
    put(value.has_value());
    if (value) put(*value);
  }

  template <class T>
  void put(const std::vector<T>& list) {
    put(list.size());
    for (const T& item : list) put(item);
  }

  void put(const std::string& text) {
    put(text.size());
    bytes_.append(text);
  }

  void put(std::chrono::milliseconds time) { put(time.count()); }
  void put(client::Done) {}
  void put(const client::Fence& of) { write(of.lease, of.token.value, of.epoch); }
  void put(const client::PaymentPage& of) { write(of.payments, of.next); }
  void put(const client::HoldList& of) { write(of.holds, of.next); }
  void put(const client::Completed& of) { write(of.tag, of.outcome); }

  void put(const Error& of, bool must_retry = false) {
    write(of.code, of.message(), of.recorded, of.replayed, of.position, of.posting, of.payment,
          must_retry);
  }

  void put(const client::SettingsView& of) {
    put(of.values.size());
    for (const auto& [key, value] : of.values) write(key, value);
  }

  void put(const client::Paid& of) {
    write(of.position.value, of.time_ms, of.replayed, of.moved, of.scale);
  }

  void put(const client::AccountView& of) {
    write(of.id, of.ledger, of.scale, of.available, of.held, of.limits.min_available);
    write(of.limits.max_available, of.code, of.frozen, of.closed, of.opened_ms);
  }

  void put(const client::HoldView& of) {
    write(of.id, of.account, of.ledger, of.scale, of.state, of.amount, of.captured, of.code);
    write(of.placed_ms, of.ended_ms, of.remaining);
  }

  void put(const client::PostingView& of) {
    write(of.side, of.account, of.ledger, of.scale, of.amount, of.refunded);
  }

  void put(const client::Effect& of) {
    write(of.account, of.scale, of.change, of.held_change, of.available, of.held);
  }

  void put(const client::PaymentView& of) {
    write(of.id, of.refusal, of.position.value, of.item, of.time_ms, of.postings, of.kind);
    write(of.related, of.reference, of.code, of.user_data[0], of.user_data[1], of.user);
    write(of.counterparty, of.effects);
  }

  // Lease.java owns the copy. An empty name announces a list of fences.
  void put(const client::HeldLease& of) {
    put(std::bit_cast<uint64_t>(std::make_unique<client::HeldLease>(of).release()));
    const std::vector<client::Fence> fences = of.fences();
    fences.size() == 1 ? put(fences[0]) : write(std::string(), fences);
  }

  void put(const client::Resolved<client::AnyAnswer>& of) {
    put(of.resolution);
    if (!of) return put(of.error(), of.must_retry());
    put(of->index());
    std::visit([this](const auto& answer) { this->put(answer); }, *of);
  }

  std::string& bytes_;
};

}  // namespace casbook::java
