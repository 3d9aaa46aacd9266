#include "gateway/cluster/forwarding.h"

#include "gateway/cluster/routing.h"
#include "log/durable.h"

namespace casbook::gateway {

namespace {

// Of one connection, so that it delays the others by little.
constexpr size_t kForwardedPaymentsMax = 2048;
constexpr uint64_t kProbeAgeMsMax = 1000;

Error await_call(Call& call, const api::CallPtr& awaited, const char* if_overdue) {
  call.client.awaited = awaited;
  return call.postpone(base::error_of(Code::wait_timeout, if_overdue));
}

bool is_forwarding_host(const Service& service) {
  return service.is_in_cluster && service.config.etcd.empty() && !slots_of(service);
}

void forget_done_payments(Client& client) {
  while (!client.forwarded.empty() && client.forwarded.front().call->is_done()) {
    const ForwardedPayments& done = client.forwarded.front();
    client.forwarded_payments -= done.payments;
    if (done.call->precedes_book())
      client.unseen_write = std::max(client.unseen_write, *done.call->outcome());
    client.forwarded.pop_front();
  }
}

Result<void> await_unseen_write(Call& call) {
  Position& unseen = call.client.unseen_write;
  if (unseen == Position{}) return {};
  const BookFile* const file = call.service.file();
  if (!file || log::durable_position(file->core().store) < unseen)
    return call.postpone(base::error_of(
        Code::wait_timeout,
        "this host is rebuilding its book, which lacks the connection's last payment"));
  unseen = {};
  return {};
}

std::vector<PaymentId> list_ids(const api::AnyCall& request) {
  if (const auto* const bare = std::get_if<api::VoidCall>(&request)) return {bare->hold};
  std::span<const Payment> payments;
  if (const auto* const pay = std::get_if<api::PayCall>(&request)) payments = pay->payments.items;
  if (const auto* const compound = std::get_if<api::CompoundCall>(&request))
    payments = compound->payments.items;
  std::vector<PaymentId> ids;
  ids.reserve(payments.size());
  for (const Payment& payment : payments) ids.push_back(payment.id());
  return ids;
}

}  // namespace

bool serves_as_any_host(const Service& service) {
  const BookFile* const file = service.file();
  return is_forwarding_host(service) && (!file || file->has_daemon());
}

bool will_forward(Call& call) {
  if (call.client.has_read_slot_map || call.is_between_groups) return may_forward(call);
  return is_forwarding_host(call.service);
}

bool may_forward(Call& call) {
  Service& service = call.service;
  if (call.is_between_groups || !serves_as_any_host(service)) return false;
  if (!call.client.has_read_slot_map) return true;
  const auto leader = service.observe_topology().find_leader(call.client.here);
  const uint64_t now_ms = service.loop.now_ms();
  return !leader || service.leader_probe.is_reachable(
                        *leader, now_ms - std::min(now_ms, kProbeAgeMsMax)) != true;
}

Result<void> await_forwarded_payments(Call& call, bool is_forwarded_payment) {
  Client& client = call.client;
  forget_done_payments(client);
  if (is_forwarded_payment && client.forwarded_payments < kForwardedPaymentsMax) return {};
  if (client.forwarded.empty()) return await_unseen_write(call);
  return await_call(call, client.forwarded.front().call,
                    "earlier payments of this connection are still waiting for the leader");
}

Result<void> catch_up(Call& call) {
  constexpr const char* kNoRound = "this host did not catch up with the leader in time";
  if (!call.is_forwarded) return {};
  if (auto done = await_forwarded_payments(call, false); !done) return done;
  api::CallPtr& read = call.client.read_since_input;
  if (!read) read = call.service.forwarder.share_read(deadline_ns_of(call));
  if (!read->is_done()) return await_call(call, read, kNoRound);
  const Result<Position> position = read->outcome();
  if (position && position->lsn() <= call.file->last_lsn()) return {};
  // The read may have had another client's timeout, or the book has been rebuilt since.
  read.reset();
  const bool was_sent = position || position.error().code == Code::outcome_unknown;
  return call.postpone(was_sent ? base::error_of(Code::wait_timeout, kNoRound)
                                : without_redirect(position.error()));
}

Error await_own_call(Call& call, const api::CallPtr& sent) {
  call.client.awaited = sent;
  call.file = nullptr;
  call.is_postponed = true;
  return {.code = Code::wait_timeout};
}

int64_t deadline_ns_of(const Call& call) {
  const uint64_t now_ms = call.service.loop.now_ms();
  return api::deadline_after(
      std::chrono::milliseconds(std::max(call.deadline_ms(), now_ms + 1) - now_ms));
}

api::CallOptions options_of_lock(const Call& call) {
  return {.deadline_ns = deadline_ns_of(call),
          .needs_confirmation = true,
          .stamp = call.stamp,
          .turn = call.turn};
}

api::CallPtr forward_payments(Call& call, const api::AnyCall& request, size_t payments,
                              std::optional<Position> unchanged_since) {
  CASBOOK_ASSERT(call.is_forwarded && !call.worker);
  // A refusal or a repeated answer is a read, as it is on the leader.
  api::CallOptions options{.deadline_ns = deadline_ns_of(call),
                           .needs_confirmation = true,
                           .unchanged_since = unchanged_since,
                           .may_precede_book = call.may_precede_book,
                           .stamp = call.stamp};
  if (call.stamp == Position{}) {
    const auto& stamps = call.client.stamps;
    std::vector<PaymentId> ids = list_ids(request);
    const bool is_one_transfer =
        ids.size() == 1 || std::holds_alternative<api::CompoundCall>(request);
    const bool is_row_of_apply = stamps->relies_on_close() && is_one_transfer;
    if (is_row_of_apply) options.order = call.client.id;
    options.choose_stamp = [stamps, ids = std::move(ids), sent_after = stamps->sent_after()](
                               const api::Core& core, Position latest) {
      return stamps->choose(core, ids, sent_after, latest);
    };
  }
  auto sent = call.service.forwarder.caller().submit(request, options);
  call.client.forwarded.push_back({sent, payments});
  call.client.forwarded_payments += payments;
  return sent;
}

void answer_when_forwarded(Call& call, std::function<Result<void>(Reply&)> write) {
  std::vector<api::CallPtr> calls;
  for (size_t i = call.forwarded_before; i < call.client.forwarded.size(); ++i)
    calls.push_back(call.client.forwarded[i].call);
  CASBOOK_ASSERT(!calls.empty());
  auto answer = [calls = std::move(calls), write = std::move(write),
                 protocol = call.reply.protocol(),
                 &counters = call.service.counters]() -> std::optional<DeferredAnswer> {
    if (!std::ranges::all_of(calls, &api::ForwardedCall::is_done)) return std::nullopt;
    Reply reply(protocol);
    const auto written = write(reply);
    if (written) return DeferredAnswer{std::string(reply.bytes())};
    reply.clear();
    reply.refuse(without_redirect(written.error()));
    const bool is_void = written.error().code == Code::backpressure;
    counters.errors += !is_void;
    return DeferredAnswer{.bytes = std::string(reply.bytes()), .is_void = is_void};
  };
  call.condition = {.effect = Effect::pays,
                    .deadline_ms = UINT64_MAX,
                    .promise = std::make_shared<Promise>(std::move(answer)),
                    .is_forwarded = true};
}

Error without_redirect(Error refusal) {
  if (refusal.code != Code::not_leader) return refusal;
  return cluster_down("not_leader retry=now - " + (refusal.detail.empty()
                                                       ? "the request did not reach the leader"
                                                       : refusal.detail));
}

}  // namespace casbook::gateway
