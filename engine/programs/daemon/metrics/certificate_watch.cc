#include "daemon/metrics/certificate_watch.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "maintenance/host/troubles.h"

namespace casbook::daemon {

namespace {

constexpr uint64_t kCertificateWarningSecondsMax = 30 * 24 * 3600;
// Tools usually renew a certificate when a third of its lifetime is left, however short that is.
constexpr uint64_t kCertificateWarningDivisor = 5;

struct ExpiringKind {
  ExpiryFields fields;
  const char* expiring;  // the names of its troubles
  const char* expired;
  const char* noun;
  const char* effect;
  const char* remedy;
};

constexpr ExpiringKind kExpiringKinds[] = {
    {.fields = kCertificateFields,
     .expiring = "certificate_expiring",
     .expired = "certificate_expired",
     .noun = "the TLS certificate",
     .effect = "clients refuse it",
     .remedy = "Replace gateway.tls_certificate"},
    {.fields = kAuthorityFields,
     .expiring = "authority_expiring",
     .expired = "authority_expired",
     .noun = "a certificate authority",
     .effect = "its certificates are refused",
     .remedy = "Replace it in gateway.tls_client_ca or gateway.peer_ca"},
    {.fields = kRevocationListFields,
     .expiring = "revocation_list_expiring",
     .expired = "revocation_list_expired",
     .noun = "a revocation list",
     .effect = "all certificates of its authority are refused",
     .remedy = "Replace it in gateway.tls_client_crl or gateway.peer_ca"}};

std::optional<int64_t> count_seconds_left(const GatewayStatus& gateway,
                                          const ExpiryFields& fields) {
  if (!gateway.numbers.contains(fields.end)) return std::nullopt;
  const uint64_t end = std::min<uint64_t>(gateway.get(fields.end), INT64_MAX);
  return static_cast<int64_t>(end) - base::wall_clock_ms() / 1000;
}

void judge_expiry(const GatewayStatus& gateway, const ExpiringKind& kind) {
  const auto seconds_left = count_seconds_left(gateway, kind.fields);
  const auto warning_seconds = static_cast<int64_t>(
      std::min(kCertificateWarningSecondsMax,
               gateway.get(kind.fields.lifetime) / kCertificateWarningDivisor));
  const bool has_expired = seconds_left && *seconds_left < 0;
  const bool is_expiring = seconds_left && !has_expired && *seconds_left < warning_seconds;
  const std::string subject = std::string(kind.noun) + " of the gateway at " + gateway.name;
  const std::string remedy = std::string(". ") + kind.remedy + ", and send SIGHUP to the gateway";
  if (is_expiring)
    raise_trouble({.name = kind.expiring,
                   .subject = gateway.name,
                   .severity = Severity::warn,
                   .text = subject + " expires soon" + remedy},
                  {{"seconds_left", *seconds_left}});
  else
    clear_trouble(kind.expiring, gateway.name);
  if (has_expired)
    raise_trouble({.name = kind.expired,
                   .subject = gateway.name,
                   .text = subject + " has expired, so " + kind.effect + remedy});
  else
    clear_trouble(kind.expired, gateway.name);
}

void judge_certificate(const GatewayStatus& gateway) {
  for (const ExpiringKind& kind : kExpiringKinds) judge_expiry(gateway, kind);
}

}  // namespace

std::optional<int64_t> count_certificate_seconds_left(const GatewayStatus& gateway) {
  return count_seconds_left(gateway, kCertificateFields);
}

void CertificateWatch::look(const std::vector<GatewayStatus>& gateways) {
  std::set<std::string> ended = std::exchange(known_names_, {});
  for (const GatewayStatus& gateway : gateways) {
    known_names_.insert(gateway.name);
    ended.erase(gateway.name);
    judge_certificate(gateway);
  }
  for (const std::string& name : ended) judge_certificate({.name = name, .numbers = {}});
}

}  // namespace casbook::daemon
