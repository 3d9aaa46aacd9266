#include "client/wire/gateway_router.h"

#include <algorithm>

#include <casbook/slots.h>

#include "base/assert.h"
#include "base/clock.h"
#include "base/error.h"
#include "support/amount_text.h"

namespace casbook::client {

namespace {

constexpr int64_t kDrainNsMax = 1000 * base::kNsPerMs;

bool is_any_of(Code code, std::initializer_list<Code> codes) {
  return std::ranges::count(codes, code) != 0;
}

}  // namespace

GatewayRouter::GatewayRouter(GatewayUrl url, const RouterOptions& options)
    : url_(std::move(url)),
      options_(options),
      seeds_(std::make_shared<Group>(Group{.names = url_.addresses})),
      groups_of_slots_(kSlotCount) {
  CASBOOK_ASSERT(!url_.addresses.empty());
}

void GatewayRouter::send(GatewayCall exchange) {
  const GatewayRequest& request = exchange.request;
  const size_t group = request.slot ? groups_of_slots_[*request.slot] : request.group;
  Queue& queue = groups_[group % groups_.size()]->queues[static_cast<size_t>(request.lane)];
  queue.unsent.push_back(std::move(exchange));
  due_ns_ = 0;
}

void GatewayRouter::end(GatewayCall& call, const GatewayReply& reply) {
  ended_.emplace_back(std::move(call.done), std::vector(call.request.count(), reply));
}

// `cause` has closed the connection, and is the error of the requests that have no outcome.
void GatewayRouter::end(Connection& connection, GatewayConnection::Exchange& exchange,
                        const Error* cause) {
  const GatewayRequest& request = exchange.request;
  std::vector<GatewayReply> replies;
  replies.reserve(request.count());
  for (Outcome& outcome : exchange.outcomes) {
    auto* const answer = std::get_if<std::string>(&outcome);
    GatewayReply& reply = replies.emplace_back(answer ? std::move(*answer) : std::string(),
                                               Verdict::answered, false, exchange.sent_ns);
    if (!answer || request.ends.empty()) reply.gateway = connection.gateway();
    if (!answer)
      judge_failure(connection, request, std::get<service::Failure>(outcome), reply);
    else if (request.is_change)
      identity_.note_working(exchange.sent_ns);
  }
  if (cause)
    replies.resize(request.count(), {*cause, Verdict::repeat, request.is_change, exchange.sent_ns});
  ended_.emplace_back(std::move(exchange.done), std::move(replies));
}

GatewayRouter::Connection* GatewayRouter::find_ready(const Group& group, std::optional<Lane> lane) {
  for (Connection& one : connections_)
    if (one.group.get() == &group && one.state == State::ready && (!lane || one.lane == lane))
      return &one;
  return nullptr;
}

void GatewayRouter::send_queued(const GroupPtr& group, Lane lane) {
  Queue& queue = group->queues[static_cast<size_t>(lane)];
  if (queue.unsent.empty()) return;
  Connection* connection = find_ready(*group, lane);
  if (!connection && base::monotonic_ns() < queue.borrows_until_ns)
    connection = find_ready(*group, {});
  if (!connection) return dial(group, lane);
  const auto level = service::ask_for(lane == Lane::leases ? std::nullopt : options_.level);
  for (; !queue.unsent.empty(); queue.unsent.pop_front()) {
    GatewayCall& next = queue.unsent.front();
    if (!connection->has_room(next.request)) break;
    if (!next.request.level) next.request.level = level;
    if (next.is_abandoned())
      end(next, {Code::wait_cancelled});
    else if (next.request.bytes.empty())
      end(next, {std::string(), Verdict::answered});
    else
      connection->send(std::move(next));
  }
}

// It reads before it writes, because a request would be in doubt if it were written to a connection
// that has ended while it was idle.
void GatewayRouter::advance(int64_t until_ns, int wake) {
  std::vector<pollfd> events{{wake, POLLIN, 0}};
  for (const Connection& connection : connections_) events.push_back(connection.awaited_events());
  const int64_t left_ns = std::min({until_ns, due_ns_, next_refresh_ns_}) - base::monotonic_ns();
  const int64_t left_ms =
      left_ns <= 0 ? 0 : std::min<int64_t>(left_ns / base::kNsPerMs + 1, INT32_MAX);
  poll(events.data(), events.size(), static_cast<int>(left_ms));
  due_ns_ = kNever;
  for (auto event = events.begin(); Connection& connection : connections_)
    if ((++event)->revents != 0 && connection.state != State::closed) receive(connection);
  if (base::monotonic_ns() >= next_refresh_ns_) refresh_elsewhere();
  for (const Lane lane : {Lane::payments, Lane::reads, Lane::leases}) {
    for (const GroupPtr& group : groups_) send_queued(group, lane);
    if (groups_[0] != seeds_) send_queued(seeds_, lane);
  }
  for (Connection& connection : connections_) flush(connection);
  while (!ended_.empty()) {
    auto [done, replies] = std::move(ended_.front());
    ended_.pop_front();
    std::ranges::for_each(replies, std::cref(done));
  }
  connections_.remove_if([](const Connection& one) { return one.state == State::closed; });
}

void GatewayRouter::flush(Connection& connection) {
  if (connection.state == State::draining &&
      (!connection.is_busy() || base::monotonic_ns() >= connection.drains_until_ns))
    close(connection, connection.gateway()->problem);
  if (connection.state == State::closed) return;
  if (const auto due_ns = connection.flush())
    due_ns_ = std::min({due_ns_, *due_ns, connection.drains_until_ns});
  else
    lose(connection, due_ns.error());
}

void GatewayRouter::receive(Connection& connection) {
  GatewayConnection::Replies replies;
  Result<void> received = connection.receive(replies);
  has_reached_gateway_ |= static_cast<bool>(received);
  for (auto& exchange : replies) end(connection, exchange, nullptr);
  if (received && connection.state == State::dialing && connection.login().facts)
    received = finish_login(connection);
  if (!received && connection.state != State::closed) lose(connection, received.error());
}

void GatewayRouter::judge_failure(Connection& connection, const GatewayRequest& request,
                                  const service::Failure& failure, GatewayReply& reply) {
  using enum Code;
  const auto& [error, is_transient, redirect] = failure;
  if (redirect) {
    reply.value = follow_redirect(connection, request.slot, *redirect);
    reply.verdict = reply.value.error().code == io_error ? Verdict::repeat : Verdict::failed;
    return;
  }
  reply.value = error;
  const bool may_be_slow =
      request.is_search || (request.is_detached && request.lane != Lane::leases);
  // For such a read, `undone` is about the position that it names, and stays so.
  if (error.code == undone && may_be_slow && !request.is_change) return;
  if (is_transient) reply.verdict = Verdict::repeat;
  last_refusing_ = connection.gateway();
  if (error.reason == base::Reason::stale_stamp && error.amount > 0)
    connection.set_stamp({static_cast<uint64_t>(*error.amount)});
  // The command is in doubt even if it was turned away, because it may be the retry of another run.
  const bool is_about_group = is_any_of(error.code, {slot_moving, group_unavailable});
  const bool is_turned_away =
      is_about_group || is_any_of(error.code, {backpressure, level_unavailable, book_closed});
  if (error.code == wait_cancelled) return;
  reply.is_in_doubt =
      is_transient && request.is_change && !(is_turned_away && options_.follows_book);
  if (is_about_group || connection.state != State::ready) return;
  // Only another request can show whether these are a fault of the gateway.
  if (error.code == backpressure ||
      (may_be_slow && is_any_of(error.code, {wait_timeout, outcome_unknown})))
    refresh(connection.group);
  else if (is_transient || is_any_of(error.code, {not_leader, book_moved, not_served, quarantined}))
    leave(connection.gateway(), error);
}

void GatewayRouter::cancel_abandoned_waits() {
  for (Connection& connection : connections_) connection.cancel_abandoned_waits();
  due_ns_ = 0;
}

void GatewayRouter::fail_queued(Queue& queue, const Error& error, Verdict verdict) {
  for (GatewayCall& call : std::exchange(queue.unsent, {})) end(call, {error, verdict});
  queue.dialing_since_ns = 0;
  due_ns_ = 0;
}

void GatewayRouter::close(Connection& connection, const Error& cause) {
  const Error error = base::error_of(
      Code::io_error, connection.gateway()->name.text() + ": " + base::cause_of(cause));
  connection.state = State::closed;
  for (auto& exchange : connection.take_unanswered()) end(connection, exchange, &error);
  due_ns_ = 0;
}

void GatewayRouter::leave(const GatewayPtr& gateway, const Error& problem) {
  gateway->note_failure(base::error_of(Code::io_error, base::cause_of(problem)));
  for (Connection& connection : connections_) {
    if (connection.gateway() != gateway || connection.state != State::ready) continue;
    connection.state = State::draining;
    connection.drains_until_ns = gateway->failed_ns + kDrainNsMax;
    if (connection.group->preferred == gateway->name) connection.group->preferred.reset();
  }
  due_ns_ = 0;
}

// A gateway that refuses another connection may still serve those that it has.
void GatewayRouter::lose(Connection& connection, const Error& cause) {
  const GatewayPtr& gateway = connection.gateway();
  if (connection.state == State::ready) leave(gateway, cause);
  if (connection.state == State::dialing) {
    gateway->note_failure(cause);
    gateway->book = connection.login().book;
    connection.group->queues[static_cast<size_t>(connection.lane)].next_dial_ns = 0;
  }
  close(connection, cause);
}

void GatewayRouter::drop_group(Group& group, const Error& cause) {
  for (Connection& connection : connections_)
    if (connection.group.get() == &group) close(connection, cause);
  for (Queue& queue : group.queues) fail_queued(queue, cause);
}

void GatewayRouter::disconnect(const Error& cause) {
  for (const GroupPtr& group : groups_) drop_group(*group, cause);
  drop_group(*seeds_, cause);
}

}  // namespace casbook::client
