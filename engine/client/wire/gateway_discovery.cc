// How a GatewayRouter finds a working gateway, and learns the groups of its book.
#include <casbook/slots.h>

#include "base/assert.h"
#include "base/clock.h"
#include "base/error.h"
#include "base/sleep.h"
#include "client/wire/gateway_router.h"
#include "support/words.h"

namespace casbook::client {

namespace {

using base::kNsPerMs;

constexpr size_t kGroupNamesMax = 64;
constexpr int64_t kDialDelayNsMax = 500 * kNsPerMs;  // between two addresses
constexpr int64_t kDialSpreadNs = 2000 * kNsPerMs;   // between the first address and the last
constexpr int64_t kRedialPauseNs = 100 * kNsPerMs;
constexpr int64_t kBorrowNs = 5000 * kNsPerMs;
constexpr int64_t kRefreshPauseNsMin = 100 * kNsPerMs;
// An idle client has to learn of new groups before all those that it knows are removed.
constexpr int64_t kRefreshPeriodNs = 30'000 * kNsPerMs;

GatewayRequest ask_at_once(const service::LinkRequest& request) {
  return {.bytes = service::encode_link_request(request), .level = service::AskedLevel::memory};
}

bool is_refusal(const GatewayPtr& gateway) {
  const Error& problem = gateway->problem;
  return problem.code != Code::io_error || problem.reason == base::Reason::retry_useless;
}

}  // namespace

Result<void> GatewayRouter::open() {
  const int64_t deadline_ns = base::monotonic_ns() + options_.timeout.count() * kNsPerMs;
  const int64_t limit_ns = options_.follows_book ? deadline_ns + 800 * kNsPerMs : kNever;
  identity_.note_working(base::boot_clock_ns());
  Error problem = base::error_of(Code::io_error, "no gateway has answered in time");
  while (!facts_ || (facts_->is_sharded && groups_[0] == seeds_)) {
    const bool reads_groups = facts_.has_value();
    if (reads_groups && url_.addresses[0].is_socket())
      return base::bad_argument("BOOK: a sharded deployment needs a redis:// or rediss:// URL");
    const auto reply = std::make_shared<std::optional<GatewayReply>>();
    send({reads_groups ? ask_at_once(service::ListGroups{}) : GatewayRequest{},
          [reply](GatewayReply& got) { *reply = std::move(got); }});
    while (!*reply && base::monotonic_ns() < limit_ns) advance(limit_ns);
    if (!*reply) return problem;
    const Result<std::string>& value = (*reply)->value;
    if (value && reads_groups) return load_groups(value);
    if (value) continue;
    problem = value.error();
    if ((*reply)->verdict != Verdict::repeat || base::monotonic_ns() >= deadline_ns) return problem;
    base::sleep_ns(kRedialPauseNs / 4);
  }
  return {};
}

void GatewayRouter::inherit(const KnownBook& known) {
  CASBOOK_ASSERT(known.identity.book() && !facts_);
  identity_ = known.identity;
  facts_ = known.facts;
  if (!known.groups.empty()) replace_groups(known.groups, known.groups_of_slots);
  next_refresh_ns_ = base::monotonic_ns() + kRefreshPeriodNs;
}

KnownBook GatewayRouter::describe_book() const {
  KnownBook known{identity_, facts_, {}, groups_of_slots_, group_load_count_};
  for (const GroupPtr& group : groups_)
    if (group != seeds_) known.groups.push_back(group->names);
  return known;
}

bool GatewayRouter::is_described_by(const KnownBook& known) const {
  return known.identity.book() == book() && known.facts.has_value() == facts_.has_value() &&
         known.group_load_count == group_load_count_ &&
         !identity_.marks().has_outdated(known.identity.marks());
}

void GatewayRouter::dial(const GroupPtr& group, Lane lane) {
  Queue& queue = group->queues[static_cast<size_t>(lane)];
  const int64_t now_ns = base::monotonic_ns();
  if (queue.dialing_since_ns == 0) queue.dialing_since_ns = now_ns;
  outage_ns_ = std::min(outage_ns_, now_ns);
  const int64_t waited_ns = now_ns - queue.dialing_since_ns;
  due_ns_ = std::min(due_ns_, now_ns + std::clamp(waited_ns / 4, kNsPerMs / 2, 20 * kNsPerMs));
  std::vector<GatewayPtr> gateways = addresses_.list(group->names);
  const auto has_failed = [&](auto& one) { return one->failed_ns >= queue.dialing_since_ns; };
  if (std::ranges::all_of(gateways, has_failed)) return report_unreachable(*group, queue, gateways);
  if (now_ns < queue.next_dial_ns) return;
  const int64_t delay_ns = std::min(kDialDelayNsMax, kDialSpreadNs / std::ssize(gateways));
  auto timeout = gateways.size() > 1 ? options_.timeout / 2 : options_.timeout;
  // A gateway that hangs must leave time for another within the default TTL.
  if (lane == Lane::leases) timeout /= 2;
  timeout = std::clamp<decltype(timeout)>(timeout, decltype(timeout)(10), std::chrono::minutes(1));
  std::erase_if(gateways, [&](const GatewayPtr& one) {
    if (one->address.empty()) return one->failed_ns != 0 || waited_ns > delay_ns;
    return now_ns < one->failed_ns + (has_failed(one) ? kRedialPauseNs : kRedialPauseNs / 10) ||
           std::ranges::any_of(
               connections_,
               [&](const Connection& other) {
                 return other.gateway() == one && other.lane == lane &&
                        other.state == State::dialing;
               });
  });
  const auto best = std::ranges::min_element(gateways, {}, [&](const GatewayPtr& one) {
    return std::pair(has_failed(one) || one->name != group->preferred, one->failed_ns);
  });
  if (best == gateways.end() || (*best)->address.empty()) return;
  auto socket = start_connecting((*best)->address);
  if (!socket) (*best)->book.reset();
  if (!socket) return (*best)->note_failure(socket.error());
  const bool follows = options_.follows_book;
  Connection& connection = connections_.emplace_back(
      std::move(*socket), *best, url_,
      LoginOptions{timeout, follows, follows ? &identity_.marks() : nullptr, book().has_value()});
  connection.group = group;
  connection.lane = lane;
  queue.next_dial_ns = now_ns + delay_ns;
}

// Once the client is open, one gateway with outdated users must not end its requests.
void GatewayRouter::report_unreachable(Group& group, Queue& queue,
                                       std::span<const GatewayPtr> gateways) {
  if (find_ready(group, {})) {
    queue.borrows_until_ns = base::monotonic_ns() + kBorrowNs;
    queue.dialing_since_ns = 0;
    outage_ns_ = kNever;
    return;
  }
  const auto refusing = std::ranges::find_if(gateways, is_refusal);
  const bool is_refused = refusing != gateways.end() && (!options_.follows_book || !book() ||
                                                         std::ranges::all_of(gateways, is_refusal));
  Error error = is_refused ? (*refusing)->problem : Error{Code::io_error};
  error.detail.clear();
  for (const GatewayPtr& one : gateways)
    error.detail +=
        (error.detail.empty() ? "" : ". ") + one->name.text() + ": " + one->problem.detail;
  // The address of a removed group may belong to another book by now.
  const bool may_be_removed = groups_[0] != seeds_ && error.code == Code::io_error;
  if (may_be_removed) error.reason = {};
  if (may_be_removed && options_.follows_book && &group != seeds_.get())
    next_refresh_ns_ = std::min(next_refresh_ns_, base::monotonic_ns() + kRefreshPauseNsMin);
  fail_queued(queue, error, is_refused && !may_be_removed ? Verdict::failed : Verdict::repeat);
}

Error GatewayRouter::refuse_other_book(const Connection& connection) {
  const Login& login = connection.login();
  has_met_other_book_ = true;
  Error error =
      base::error_of(Code::io_error, "it serves another book, or the book has been restored");
  if (!options_.follows_book) return error;
  if (identity_.is_excluded(login))
    return {.code = Code::io_error,
            .detail = "it serves another book, which needs a new client",
            .reason = base::Reason::retry_useless};
  connection.gateway()->note_failure(error);
  connection.gateway()->book = login.book;
  const auto* const failure = std::get_if<service::Failure>(&*login.facts);
  const bool is_working = !failure || failure->redirect;
  if (is_working && groups_[0] == seeds_ && !find_ready(*seeds_, {}) &&
      identity_.is_replaced_by(login, addresses_.list(seeds_->names), outage_ns_)) {
    identity_.adopt(*login.book, login.log.lineage);
    facts_.reset();  // In the restored book, a ledger can have another scale.
    seeds_->number = ++last_group_number_;
    seeds_->preferred = connection.gateway()->name;
    disconnect(error);
  }
  return error;
}

Result<void> GatewayRouter::finish_login(Connection& connection) {
  const Login& login = connection.login();
  if (!identity_.is_own(login)) return refuse_other_book(connection);
  if (const auto* const failure = std::get_if<service::Failure>(&*login.facts))
    return failure->redirect ? follow_redirect(connection, {}, *failure->redirect)
                             : base::error_of(Code::io_error, base::cause_of(failure->error));
  const BookFacts* const facts = &std::get<BookFacts>(*login.facts);
  if (auto kept = connection.check_marks(); !kept) return kept;
  if (facts_ && facts->is_sharded && groups_[0] == seeds_) next_refresh_ns_ = 0;
  // The requests that wait here were not checked for their payers.
  if (options_.follows_book && facts_ && facts->is_sharded &&
      !std::exchange(facts_->is_sharded, true))
    for (Queue& written : connection.group->queues)
      fail_queued(written, base::error_of(Code::io_error, "the book has become sharded"));
  if (!facts_) facts_ = *facts;
  identity_.adopt(*login.book, login.log.lineage);
  connection.state = State::ready;
  connection.gateway()->failed_ns = 0;
  connection.group->preferred = connection.gateway()->name;
  for (Connection& other : connections_)
    if (other.group == connection.group && other.lane == connection.lane &&
        other.state == State::dialing)
      lose(other, base::error_of(Code::io_error, "another gateway has answered sooner"));
  Queue& queue = connection.group->queues[static_cast<size_t>(connection.lane)];
  queue.dialing_since_ns = queue.next_dial_ns = 0;
  outage_ns_ = kNever;
  if (options_.follows_book)
    next_refresh_ns_ = std::min(next_refresh_ns_, base::monotonic_ns() + kRefreshPeriodNs);
  return {};
}

Error GatewayRouter::follow_redirect(Connection& connection, std::optional<uint32_t> slot,
                                     const service::Redirect& redirect) {
  const GatewayAddress target{redirect.gateway.host, redirect.gateway.port};
  if (redirect.slot) slot = redirect.slot;
  if (target.host.empty() || target.port == 0 || slot >= kSlotCount) return malformed_reply();
  Error error = base::error_of(Code::io_error, "the gateway redirects to " + target.text());
  // The password must not cross a network without TLS unless the URL has asked for that.
  if (connection.gateway()->name.is_socket())
    return base::error_of(Code::not_leader,
                          error.detail + ". Use a redis:// or rediss:// URL to follow it");
  const auto has_target = [&](auto& one) { return std::ranges::count(one->names, target) != 0; };
  const auto owner = std::ranges::find_if(groups_, has_target);
  const GroupPtr& group = connection.group;
  // Only a request without a slot is sure to be redirected to the leader of the same group.
  if (slot && (groups_[0] == seeds_ || !has_target(group))) {
    if (owner != groups_.end()) groups_of_slots_[*slot] = owner - groups_.begin();
    if (connection.state == State::ready) refresh(group);
    return error;
  }
  if (!has_target(group) && group->names.size() >= kGroupNamesMax) group->names.pop_back();
  if (!has_target(group)) group->names.push_back(target);
  if (connection.state == State::ready) leave(connection.gateway(), error);
  group->preferred = target;
  return error;
}

// The first request also shows whether the gateway works, and where its leader is.
void GatewayRouter::refresh(const GroupPtr& group) {
  if (base::monotonic_ns() < group->next_refresh_ns) return;
  group->next_refresh_ns = kNever;
  const Connection* const ready = find_ready(*group, {});
  Queue& queue = group->queues[static_cast<size_t>(ready ? ready->lane : Lane::payments)];
  const auto take_facts = [this, &queue, asked = std::weak_ptr(group)](GatewayReply& reply) {
    if (asked.expired()) return;
    asked.lock()->next_refresh_ns = base::monotonic_ns() + kRefreshPauseNsMin;
    const auto facts = read_answer<BookFacts>(reply.value);
    if (!facts || !facts->is_sharded || !facts_ || url_.addresses[0].is_socket()) return;
    if (options_.follows_book) identity_.adopt(facts->book);
    facts_->is_sharded = true;
    queue.unsent.push_front({ask_at_once(service::ListGroups{}),
                             [this](GatewayReply& groups) { (void)load_groups(groups.value); }});
    due_ns_ = 0;
  };
  queue.unsent.push_front({ask_at_once(service::DescribeBook{}), take_facts});
  due_ns_ = 0;
}

// The groups take turns, so one that hangs holds up nothing. The names of the URL have a turn only
// if no group is connected.
void GatewayRouter::refresh_elsewhere() {
  next_refresh_ns_ = base::monotonic_ns() + kRefreshPeriodNs;
  std::vector<GroupPtr> asked = groups_;
  std::erase_if(asked, [this](const GroupPtr& group) { return !find_ready(*group, {}); });
  if (!asked.empty()) return refresh(asked[++refresh_count_ % asked.size()]);
  for (const GroupPtr& group : groups_) refresh(group);
  refresh(seeds_);
}

Result<void> GatewayRouter::load_groups(const Result<std::string>& reply) {
  const auto groups = read_answer<service::ListGroups::Answer>(reply);
  if (!groups) return groups.error();
  if (groups->empty() || groups->size() > kGroupsMax) return malformed_reply();
  std::vector<uint8_t> owners(kSlotCount);
  std::vector<std::vector<GatewayAddress>> names;
  for (const auto& [gateways, slots] : *groups) {
    for (const auto& [first, last] : slots) {
      if (first > last || last >= kSlotCount) return malformed_reply();
      std::fill(owners.begin() + first, owners.begin() + last + 1, names.size());
    }
    names.emplace_back();
    for (const auto& [host, port] : gateways) names.back().push_back({host, port});
    const bool has_socket = std::ranges::any_of(names.back(), &GatewayAddress::is_socket);
    if (has_socket || gateways.empty() || gateways.size() > kGroupNamesMax)
      return malformed_reply();
  }
  replace_groups(names, std::move(owners));
  return {};
}

void GatewayRouter::replace_groups(std::span<const std::vector<GatewayAddress>> groups,
                                   std::vector<uint8_t> groups_of_slots) {
  ++group_load_count_;
  std::vector<GroupPtr> former = std::exchange(groups_, {});
  std::erase(former, seeds_);
  for (const std::vector<GatewayAddress>& names : groups) {
    const auto same = std::ranges::find_if(former, [&](const GroupPtr& one) {
      return std::ranges::find_first_of(names, one->names) != names.end();
    });
    groups_.push_back(same != former.end() ? *same
                                           : std::make_shared<Group>(Group{++last_group_number_}));
    groups_.back()->names = names;
    std::erase(former, groups_.back());
  }
  groups_of_slots_ = std::move(groups_of_slots);
  former.push_back(seeds_);
  for (const GroupPtr& group : former)
    drop_group(*group, base::error_of(Code::io_error, "the groups have changed"));
}

}  // namespace casbook::client
