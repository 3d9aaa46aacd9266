// Client::call() and submit() for programs that were compiled against release 0.4. Their
// AcquireLease ends after `permits`, within an AnyRequest of the same size. Their variants lack
// only the last alternatives. The present functions have an ABI tag, which leaves the earlier names
// to these.
#include <casbook/client.h>

namespace casbook::client {

#define CASBOOK_MANGLED_REQUEST                                                                    \
  "ERKSt7variantIJNS0_8TransferENS0_6LinkedENS0_10OpenLedgerENS0_11OpenAccountENS0_13ChangeAccoun" \
  "tENS0_12CloseAccountENS0_13ReopenAccountENS0_11ReadAccountENS0_8ReadHoldENS0_11FindPaymentENS0" \
  "_9ListHoldsENS0_13ReadStatementENS0_14FollowPaymentsENS0_12AcquireLeaseENS0_12ReleaseLeaseEEE"
#define CASBOOK_MANGLED_TIMEOUT "St8optionalINSt6chrono8durationIlSt5ratioILl1ELl1000EEEEE"

static_assert(sizeof(AcquireLease) <= sizeof(Transfer));
static_assert(sizeof(SettingsView) <= sizeof(PaymentView));

// A member function gets its object as the first argument.
CASBOOK_EXPORT Resolved<AnyAnswer> call_from_04(
    Client* client, const AnyRequest& request, Timeout timeout,
    const std::stop_token& stop) asm("_ZN7casbook6client6Client4call" CASBOOK_MANGLED_REQUEST
                                         CASBOOK_MANGLED_TIMEOUT "RKSt10stop_token");
CASBOOK_EXPORT std::optional<Resolved<AnyAnswer>> submit_from_04(
    Client* client, const AnyRequest& request, uint64_t tag,
    Timeout timeout) asm("_ZN7casbook6client6Client6submit" CASBOOK_MANGLED_REQUEST
                         "m" CASBOOK_MANGLED_TIMEOUT);

#undef CASBOOK_MANGLED_REQUEST
#undef CASBOOK_MANGLED_TIMEOUT

namespace {

AnyRequest widen_acquisition(const AcquireLease& earlier) {
  return AcquireLease{earlier.name, earlier.ttl, earlier.wait, earlier.permits};
}

}  // namespace

Resolved<AnyAnswer> call_from_04(Client* client, const AnyRequest& request, Timeout timeout,
                                 const std::stop_token& stop) {
  if (const auto* const claim = std::get_if<AcquireLease>(&request)) {
    const AnyRequest widened = widen_acquisition(*claim);
    return client->call(widened, timeout, stop);
  }
  return client->call(request, timeout, stop);
}

std::optional<Resolved<AnyAnswer>> submit_from_04(Client* client, const AnyRequest& request,
                                                  uint64_t tag, Timeout timeout) {
  if (const auto* const claim = std::get_if<AcquireLease>(&request))
    return client->submit(widen_acquisition(*claim), tag, timeout);
  return client->submit(request, tag, timeout);
}

}  // namespace casbook::client
