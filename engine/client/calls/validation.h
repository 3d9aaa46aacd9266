// Checks requests, so that a book on this host and a gateway refuse the same ones.
// Errors: bad_argument, which names the field.
#pragma once

#include "client/calls/backend.h"
#include "service/requests/named_request.h"

namespace casbook::client {

constexpr size_t kDecimalBytesMax = 80;

inline bool is_valid_text(std::string_view text) {
  unsigned char bits = 0;
  for (const unsigned char byte : text) bits |= byte;
  return bits < 0x80 || base::is_utf8(text);
}

// Returns whether it has a field of PaymentTerms other than its kind.
inline bool has_terms(const Transfer& of) {
  return !of.related.empty() || of.amount || of.ttl.count() != 0 || of.keeps_hold ||
         of.closes_account || of.balanced != BalancedSide::none || of.original != Position{};
}

class ScaleSource {
 public:
  virtual Result<uint32_t> find_scale(const std::string& ledger) = 0;

  virtual ~ScaleSource() = default;
};

using NamedRequests = boost::container::small_vector<service::NamedRequest, 1>;

Result<void> check_options(const ClientOptions& options);
Result<void> check_timeout(std::chrono::milliseconds timeout);
// Makes all checks that need no book.
Result<void> check_request(const AnyRequest& request);
// Makes those checks for a Transfer or a Linked, and converts it for the ledger service.
Result<void> name_transfers(const AnyRequest& request, ScaleSource& scales, NamedRequests& into);
Result<AccountLimits> limits_of(const Bounds& bounds, uint32_t scale);

// Precondition of these three: the text is from a request that has passed its checks.
inline AccountId checked_account(const std::string& text) { return *AccountId::parse(text); }
inline PaymentId checked_payment(const std::string& text) { return *PaymentId::parse(text); }
inline Position checked_cursor(const std::string& text) {
  return {parse_integer<uint64_t>(text).value_or(0)};
}

}  // namespace casbook::client
