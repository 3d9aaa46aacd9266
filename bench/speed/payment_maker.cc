#include "speed/payment_maker.h"

#include <array>
#include <chrono>
#include <cstring>
#include <memory>
#include <string_view>

#include "base/assert.h"
#include "served/served_book.h"

namespace casbook::bench {
namespace {

using IdText = std::array<char, 48>;

constexpr uint64_t kCachedAccountsMax = 10'000;
constexpr std::string_view kHex = "0123456789abcdef";
constexpr std::string_view kCrockford = "0123456789ABCDEFGHJKMNPQRSTVWXYZ";
// Two letters appear twice, so that six bits choose a character.
constexpr std::string_view kAlphanumeric =
    "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZaZ";

char* write_text(char* out, std::string_view text) { return out + text.copy(out, text.size()); }

// Writes the lowest digits of `value`, in an alphabet whose size is a power of two.
template <int kDigits>
char* write_digits(char* out, uint64_t value, std::string_view alphabet) {
#pragma GCC unroll 12
  for (int i = kDigits - 1; i >= 0; --i) {
    out[i] = alphabet[value % alphabet.size()];
    value /= alphabet.size();
  }
  return out + kDigits;
}

char* write_uuid(char* out, uint64_t high, std::string_view version, uint64_t low) {
  out = write_digits<8>(out, high >> 32, kHex);
  out = write_digits<4>(write_text(out, "-"), high >> 16, kHex);
  out = write_digits<3>(write_text(out, version), high, kHex);
  out = write_digits<3>(write_text(out, "-8"), low >> 48, kHex);
  return write_digits<12>(write_text(out, "-"), low, kHex);
}

char* write_uuid(char* out, Random& random) {
  const uint64_t high = random.next();
  return write_uuid(out, high, "-4", random.next());
}

char* write_provider_id(char* out, Random& random) {
  out = write_text(out, "pi_");
  for (int word = 0; word < 3; ++word) out = write_digits<8>(out, random.next(), kAlphanumeric);
  return out;
}

char* write_ulid(char* out, Random& random, uint64_t now_ms) {
  out = write_digits<10>(out, now_ms, kCrockford);
  out = write_digits<8>(out, random.next(), kCrockford);
  return write_digits<8>(out, random.next(), kCrockford);
}

// Precondition: the style is one of those that are written as text.
Result<PaymentId> parse_new_id(IdStyle style, Random& random, uint64_t now_ms) {
  IdText text;
  char* end = text.data();
  if (style == IdStyle::uuid_text) end = write_uuid(end, random);
  if (style == IdStyle::uuid7_text) end = write_uuid7(end, random, now_ms);
  if (style == IdStyle::provider_text) end = write_provider_id(end, random);
  if (style == IdStyle::ulid_text) end = write_ulid(end, random, now_ms);
  if (style == IdStyle::order_text) end = write_uuid(write_text(end, "order:"), random);
  CASBOOK_ASSERT(end != text.data());
  return PaymentId::parse(std::string_view(text.data(), end));
}

uint64_t read_wall_clock_ms() {
  const auto since_1970 = std::chrono::system_clock::now().time_since_epoch();
  return static_cast<uint64_t>(since_1970 / std::chrono::milliseconds(1));
}

}  // namespace

bool is_accepted(IdStyle style) {
  if (style <= IdStyle::uuid7) return true;
  Random random(1);
  return static_cast<bool>(parse_new_id(style, random, read_wall_clock_ms()));
}

char* write_uuid7(char* out, Random& random, uint64_t now_ms) {
  const uint64_t high = now_ms << 16 | random.next() >> 48;
  return write_uuid(out, high, "-7", random.next());
}

uint64_t take_series() {
  static uint64_t series = 100;  // the payments that fund the accounts have a lower one
  return ++series;
}

PaymentMaker::PaymentMaker(const std::vector<Account>& accounts, PaymentShape shape,
                           uint64_t series)
    : accounts_(accounts),
      account_count_(accounts.size()),
      shape_(shape),
      series_(series),
      random_(series) {
  CASBOOK_ASSERT(accounts.size() >= 3);
  first_account_ = accounts.front();
  for (uint64_t i = 0; i < account_count_; ++i) {
    CASBOOK_ASSERT(accounts[i].index == make_account(i).index);
    CASBOOK_ASSERT(accounts[i].ledger == first_account_.ledger);
  }
}

Account PaymentMaker::make_account(uint64_t offset) const {
  if (account_count_ <= kCachedAccountsMax) return accounts_[offset];
  return {first_account_.index + static_cast<uint32_t>(offset), first_account_.ledger};
}

PaymentId PaymentMaker::make_id(uint64_t now_ms) {
  ++made_;
  if (shape_.id == IdStyle::uuid) return make_series_id(series_, made_);
  if (shape_.id == IdStyle::uuid7)
    return {
        ExternalId::of_uuid(now_ms << 16 | 0x7000 | (series_ & 0xfff), uint64_t{2} << 62 | made_)};
  return must(parse_new_id(shape_.id, random_, now_ms));
}

void PaymentMaker::fill(std::span<Payment> payments) {
  const uint64_t now_ms = read_wall_clock_ms();
  for (Payment& payment : payments) {
    // The last account only takes fees.
    const auto [from, to] = random_.two_below(account_count_ - 1);
    std::construct_at(&payment, make_id(now_ms));
    payment.debit(make_account(from), shape_.has_fee ? 2 : 1).credit(make_account(to), 1);
    if (shape_.has_fee) payment.credit(make_account(account_count_ - 1), 1);
    if (!shape_.has_reference) continue;
    std::array<char, 30> reference;
    write_digits<10>(write_text(reference.data(), "Invoice for booking "), random_.next(), kHex);
    payment.reference({reference.data(), reference.size()});
  }
}

}  // namespace casbook::bench
