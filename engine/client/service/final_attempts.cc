#include "client/service/final_attempts.h"

#include "client/calls/resolution.h"

namespace casbook::client {

Linked summarise(std::span<const service::NamedRequest> requests,
                 const std::optional<AccountId>& payer) {
  Linked summary;
  for (const service::NamedRequest& one : requests)
    summary.transfers.push_back({.kind = one.terms.kind,
                                 .id = one.id().value.text(),
                                 .related = one.terms.related.value.text(),
                                 .payer = one.find_payer() ? one.find_payer()->value.text() : ""});
  if (std::string& first = summary.transfers.at(0).payer; first.empty() && payer)
    first = payer->value.text();
  return summary;
}

FinalAttempts::FinalAttempts(service::LedgerService& book, Linked summary)
    : book_(book), request_(std::move(summary), {}, 0) {
  request_.command = std::make_unique<CommandExtras>();
}

std::optional<Error> FinalAttempts::resolve_error(const Error& error) {
  request_.last = {error};
  Ended ended = resolve(request_);
  if (!ended && request_.refusal) {
    const FloorKey key = *find_floor_key(request_.asked);
    const Result<bool> is_used = book_.end_attempts(key.id, key.payer);
    request_.is_id_used = is_used && *is_used;
    if (is_used)
      request_.last = {AnyAnswer(Done{})};
    else if (is_used.error().code != Code::bad_argument)
      request_.last = {is_used.error()};
    else  // A sharded deployment needs the payer, so the refusal stays unresolved.
      request_.last = {error};
    ended = resolve(request_);
  }
  return ended ? std::optional(ended->error()) : std::nullopt;
}

}  // namespace casbook::client
