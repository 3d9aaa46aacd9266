#include "daemon/metrics/certificate_watch.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "daemon/runtime/troubles.h"

namespace casbook::daemon {

namespace {

constexpr uint64_t kCertificateWarningSecondsMax = 30 * 24 * 3600;
// Tools usually renew a certificate when a third of its lifetime is left, however short that is.
constexpr uint64_t kCertificateWarningDivisor = 5;

void judge_certificate(const GatewayStatus& gateway) {
  const auto seconds_left = count_certificate_seconds_left(gateway);
  const auto warning_seconds = static_cast<int64_t>(
      std::min(kCertificateWarningSecondsMax,
               gateway.get(kCertificateLifetimeField) / kCertificateWarningDivisor));
  const bool has_expired = seconds_left && *seconds_left < 0;
  const bool is_expiring = seconds_left && !has_expired && *seconds_left < warning_seconds;
  const std::string certificate = "the TLS certificate of the gateway at " + gateway.name;
  const std::string remedy = ". Replace gateway.tls_certificate, and send SIGHUP to the gateway";
  if (is_expiring)
    raise_trouble({.name = "certificate_expiring",
                   .subject = gateway.name,
                   .severity = Severity::warn,
                   .text = certificate + " expires soon" + remedy},
                  {{"seconds_left", *seconds_left}});
  else
    clear_trouble("certificate_expiring", gateway.name);
  if (has_expired)
    raise_trouble({.name = "certificate_expired",
                   .subject = gateway.name,
                   .text = certificate + " has expired, so clients refuse it" + remedy});
  else
    clear_trouble("certificate_expired", gateway.name);
}

}  // namespace

std::optional<int64_t> count_certificate_seconds_left(const GatewayStatus& gateway) {
  if (!gateway.numbers.contains(kCertificateEndField)) return std::nullopt;
  const uint64_t end = std::min<uint64_t>(gateway.get(kCertificateEndField), INT64_MAX);
  return static_cast<int64_t>(end) - base::wall_clock_ms() / 1000;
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
