// Checks requests, so that a book on this host and a gateway refuse the same ones.
// Errors: bad_argument, which names the field.
#pragma once

#include <casbook/client.h>
#include <cstring>

#include "service/requests/named_request.h"
#include "service/requests/request_kinds.h"

namespace casbook::client {

constexpr size_t kDecimalBytesMax = 80;
constexpr size_t kLeaseOwnerBytesMax = 256;
constexpr size_t kLeaseValueBytesMax = 64;

// Returns whether all bytes are from 1 to 127, as in nearly every text.
inline bool is_ascii_without_nul(std::string_view text) {
  constexpr uint64_t kOnes = 0x0101010101010101;
  uint64_t bits = 0;
  uint64_t word = 0;
  if (text.size() < sizeof word) {
    for (const unsigned char byte : text) bits |= (byte - 1U) | byte;
    return bits < 0x80;
  }
  const auto take = [&](size_t at) {
    std::memcpy(&word, text.data() + at, sizeof word);
    bits |= (word - kOnes) | word;
  };
  for (size_t at = 0; at < text.size() - sizeof word; at += sizeof word) take(at);
  take(text.size() - sizeof word);
  return (bits & 0x80 * kOnes) == 0;
}

// Returns whether it has a field of PaymentTerms other than its kind.
inline bool has_terms(const Transfer& of) {
  return !of.related.empty() || of.amount || of.ttl.count() != 0 || of.keeps_hold ||
         of.closes_account || of.balanced != BalancedSide::none || of.original != Position{};
}

// A Client takes only UTF-8. The command and a gateway take any bytes that the book does.
enum class Texts : uint8_t { utf8, bytes };

using NamedRequests = boost::container::small_vector<service::NamedRequest, 1>;

Result<void> check_options(const ClientOptions& options);
Result<void> check_timeout(std::chrono::milliseconds timeout);
// Makes all checks that need no book.
Result<void> check_request(const AnyRequest& request, Texts texts = Texts::utf8);
// Makes those checks for a Transfer or the members of a Linked, and converts them for the resolver.
Result<void> name_transfers(std::span<const Transfer> transfers, bool is_list, Texts texts,
                            NamedRequests& into);
inline Result<void> name_transfers(const AnyRequest& request, NamedRequests& into) {
  return name_transfers(transfers_of(request), is_one_of<Linked>(request), Texts::utf8, into);
}
// Makes them for a transfer without `amount` and `payer`, except that it parses no ID.
Result<void> check_fields(const Transfer& transfer);
Result<AccountLimits> limits_of(const Bounds& bounds, uint32_t scale);

// Precondition of these three: the text is from a request that has passed its checks.
inline AccountId checked_account(const std::string& text) { return *AccountId::parse(text); }
inline PaymentId checked_payment(const std::string& text) { return *PaymentId::parse(text); }
inline Position checked_cursor(const std::string& text) {
  return {parse_integer<uint64_t>(text).value_or(0)};
}

}  // namespace casbook::client
