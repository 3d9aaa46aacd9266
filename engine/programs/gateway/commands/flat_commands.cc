// Passes a flat request to its handler.
#include "gateway/commands/handlers.h"
#include "gateway/limits/admission.h"
#include "service/requests/validation.h"

namespace casbook::gateway {
namespace {

Result<void> run_request(Call& call, const service::CancelWait& request) {
  if (call.client.is_tagged) return base::bad_argument("a cancellation cannot be detached");
  call.client.cancel_tagged(request.tag);
  return answered(call.reply.ok());
}

template <class Request>
Result<void> handle(Call& call, const Request& request) {
  if constexpr (requires(Query query) { read(query, request); }) {
    Query query{call};
    const auto answer = read(query, request);
    return answer ? answered(call.reply.answer(*answer)) : answer.error();
  } else if constexpr (requires { run_request(call, request); }) {
    return run_request(call, request);
  } else {
    return base::bad_argument("a gateway takes a lease only as a LockRequest");
  }
}

Result<void> handle(Call& call, const client::AnyRequest& request) {
  const bool is_list = client::is_one_of<client::Linked>(request);
  if (is_list || client::is_one_of<client::Transfer>(request))
    return run_transfers(call, client::transfers_of(request), is_list);
  if (auto sound = client::check_request(request, client::Texts::bytes); !sound) return sound;
  if (client::is_account_change(request))
    return run_change(call, request, call.flat->head.unchanged_since);
  return std::visit([&](const auto& asked) { return handle(call, asked); }, request);
}

Result<void> handle(Call& call, const service::LinkRequest& request) {
  return std::visit([&](const auto& asked) { return handle(call, asked); }, request);
}

Result<void> run_flat(Call& call) {
  return std::visit([&](const auto& family) { return handle(call, family); }, call.flat->body);
}

// The request is admitted here, so that a connection has one place in the line of its user's rate.
Result<void> run_detaching(Call& call) {
  if (auto admitted = admit_without_refusal(call); !admitted) return admitted;
  return call.client.add_tagged(*call.flat, call.words[0].size());
}

// The connection opens every batch that is an array of three bulk strings.
Result<void> run_inline_batch(Call&) {
  return base::bad_argument("expected a batch as an array of bulk strings");
}

// The programs of release 0.5 begin with it.
Result<void> run_identity(Call&) { return other_protocol(); }

constexpr Command kFlatCommands[] = {{"casbook.batch", 3, run_inline_batch, kWrites},
                                     {"casbook.identity", -1, run_identity}};

}  // namespace

Commands flat_commands() { return kFlatCommands; }

Result<const Command*> resolve_flat(Call& call) {
  static constexpr Command kDetaching{"casbook.batch", 1, run_detaching, kWrites | kParallel};
  static constexpr Command kTransfer{"casbook.batch", 1, run_flat, kWrites | kParallel};
  static constexpr Command kChange{"casbook.batch", 1, run_flat, kWrites};
  static constexpr Command kRead{"casbook.batch", 1, run_flat};
  const auto& [head, body] = *call.flat;
  if (head.timeout.count() < 1 || head.stamp.value > INT64_MAX)
    return base::bad_argument("expected a timeout of at least 1 ms, and a position as the stamp");
  call.wait_policy = {.timeout = std::min(head.timeout, kAnswerTimeoutMax)};
  if (head.level != service::AskedLevel::best)
    call.wait_policy.level =
        head.level == service::AskedLevel::memory ? Level::memory : Level::durable;
  call.stamp = head.stamp;
  if (head.is_detached && !call.client.is_tagged) return &kDetaching;
  if (const auto* const asked = std::get_if<client::AnyRequest>(&body)) {
    if (client::is_one_of<client::Transfer, client::Linked>(*asked)) return &kTransfer;
    return client::is_read(*asked) ? &kRead : &kChange;
  }
  if (const auto* const asked = std::get_if<service::LinkRequest>(&body))
    return std::holds_alternative<service::EndAttempts>(*asked) ||
                   std::holds_alternative<service::LockRequest>(*asked)
               ? &kChange
               : &kRead;
  return is_change(std::get<service::CommandRequest>(body)) ? &kChange : &kRead;
}

}  // namespace casbook::gateway
