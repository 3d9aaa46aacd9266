#include "api/forward/session_forwarding.h"

namespace casbook {

bool Session::Impl::leads() { return arrive() && api::check_leading(*place->core); }

api::Caller& Session::Impl::caller() {
  if (!own_caller) own_caller = std::make_shared<api::Caller>();
  return *own_caller;
}

// The leader counts what it refuses, and this host counts what did not get there.
void Session::Impl::await(api::ForwardedCall& call, const std::stop_token& stop) {
  caller().await(*book, call, stop);
  if (const auto outcome = call.outcome(); !outcome)
    api::count_refusal(*place->core, outcome.error());
}

// Without the daemon's file, the lease of a dead process ends by its TTL.
arena::HolderName Session::Impl::name_holder() {
  if (!holder) holder = book->host_holder();
  return holder.value_or(api::name_attachment(*place->core));
}

}  // namespace casbook
