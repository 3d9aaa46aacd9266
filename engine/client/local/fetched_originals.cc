#include "client/local/fetched_originals.h"

#include <string>
#include <variant>
#include <vector>

#include "client/calls/resolution.h"

namespace casbook::client {

api::FetchedPayments fetch_originals(const api::Core& core, Requests requests) {
  std::vector<PaymentId> ids;
  const auto add = [&ids](const std::string& text) {
    if (const auto id = PaymentId::parse(text)) ids.push_back(*id);
  };
  for (const RequestPtr& request : requests) {
    if (request->is_abandoned() || request->refusal) continue;
    if (const auto* const lookup = std::get_if<FindPayment>(&request->asked)) add(lookup->id);
    for (const Transfer& transfer : transfers_of(request->asked))
      if (transfer.kind == PaymentKind::refund) add(transfer.related);
  }
  if (ids.size() < 2) return {};
  return {core, ids, search_time_of(*requests.front())};
}

}  // namespace casbook::client
