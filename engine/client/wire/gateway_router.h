// Brings single attempts to the gateways of a book. It has the client's only view of the book's
// identity, its groups, their slots and their addresses. One thread.
//
//  1. Each exchange ends exactly once, and is sent at most once. After a redirect or a failure the
//     router corrects its view, and leaves the next attempt to its caller.
//  2. An exchange goes only to the book and the group for which it was written.
//  3. A group has one connection for each lane. To replace one, the router tries all addresses with
//     short delays between them, and keeps the first gateway that serves the book.
#pragma once

#include <list>

#include "client/wire/book_identity.h"

namespace casbook::client {

struct RouterOptions {
  std::chrono::milliseconds timeout;           // With several gateways, each gets half of it.
  std::optional<Level> level = Level::memory;  // None is the best level, which leases always have.
  bool follows_book = false;                   // through restores and changes of its groups
  std::optional<uint64_t> book{};
};

// What a router has learnt about its book, for another router to begin with.
struct KnownBook {
  BookIdentity identity{std::nullopt};
  std::optional<BookFacts> facts{};
  std::vector<std::vector<GatewayAddress>> groups{};  // none unless it is sharded
  std::vector<uint8_t> groups_of_slots{};
  uint64_t group_load_count = 0;
};

class GatewayRouter {
 public:
  GatewayRouter(GatewayUrl url, const RouterOptions& options);

  // Blocks until it knows the book and its groups, or for about the timeout.
  Result<void> open();
  // Replaces open() for a book that another router has opened. It does not connect.
  void inherit(const KnownBook& known);
  KnownBook describe_book() const;
  // Returns whether the description still holds, except for the time at which the book has worked.
  bool is_described_by(const KnownBook& known) const;
  // Only advance() calls `done`. Precondition: each request fits into the gateway's max_request.
  void send(GatewayCall exchange);
  // Sends and receives. It first waits for work, until `until_ns` or until `wake` is readable.
  void advance(int64_t until_ns, int wake = -1);
  void cancel_abandoned_waits();
  // Sends nothing more on the connections to this gateway, and prefers the others.
  void leave(const GatewayPtr& gateway, const Error& problem);
  // Ends all exchanges, and closes all connections.
  void disconnect(const Error& cause);

  // They are absent for a moment after a restore.
  std::optional<BookFacts>& facts() { return facts_; }
  std::optional<uint64_t> book() const { return identity_.book(); }
  BookIdentity& identity() { return identity_; }
  bool has_met_other_book() const { return has_met_other_book_; }
  // Returns the gateway that has last replied with an error, or null.
  const GatewayPtr& last_refusing() const { return last_refusing_; }
  bool has_reached_gateway() const { return has_reached_gateway_; }
  // A group without slots counts, because it has history.
  size_t group_count() const { return groups_.size(); }
  // Returns a number for the slot's group, which changes with that group or with the book.
  uint64_t identify_group(uint32_t slot) { return groups_[groups_of_slots_[slot]]->number; }
  size_t count_gateways() { return addresses_.list(groups_[0]->names).size(); }

 private:
  struct Queue {
    std::deque<GatewayCall> unsent;
    int64_t dialing_since_ns = 0;
    int64_t next_dial_ns = 0;
    int64_t borrows_until_ns = 0;  // It uses another lane's connection, because it got none.
  };
  struct Group {
    uint64_t number = 0;
    std::vector<GatewayAddress> names{};
    std::optional<GatewayAddress> preferred{};
    std::array<Queue, 3> queues{};  // by lane
    int64_t next_refresh_ns = 0;
  };
  using GroupPtr = std::shared_ptr<Group>;
  struct Connection : GatewayConnection {
    using GatewayConnection::GatewayConnection;
    enum class State { dialing, ready, draining, closed };

    GroupPtr group;
    Lane lane{};
    State state = State::dialing;
    int64_t drains_until_ns = kNever;
  };
  using State = Connection::State;

  // gateway_router.cc: requests and their replies.
  void end(GatewayCall& call, const GatewayReply& reply);
  void end(Connection& connection, GatewayConnection::Exchange& exchange, const Error* cause);
  Connection* find_ready(const Group& group, std::optional<Lane> lane);
  void send_queued(const GroupPtr& group, Lane lane);
  void receive(Connection& connection);
  void flush(Connection& connection);
  void judge_failure(Connection& connection, const GatewayRequest& request,
                     const service::Failure& failure, GatewayReply& reply);
  void fail_queued(Queue& queue, const Error& error, Verdict verdict = Verdict::repeat);
  void close(Connection& connection, const Error& cause);
  void drop_group(Group& group, const Error& cause);
  void lose(Connection& connection, const Error& cause);
  // gateway_discovery.cc: logins, redirects and the map of slots.
  void dial(const GroupPtr& group, Lane lane);
  void report_unreachable(Group& group, Queue& queue, std::span<const GatewayPtr> gateways);
  Result<void> finish_login(Connection& connection);
  Error refuse_other_book(const Connection& connection);
  Error follow_redirect(Connection& connection, std::optional<uint32_t> slot,
                        const service::Redirect& redirect);
  void refresh(const GroupPtr& group);
  void refresh_elsewhere();
  Result<void> load_groups(const Result<std::string>& reply);
  void replace_groups(std::span<const std::vector<GatewayAddress>> groups,
                      std::vector<uint8_t> groups_of_slots);

  const GatewayUrl url_;
  const RouterOptions options_;
  AddressTable addresses_;
  BookIdentity identity_{options_.book};
  std::optional<BookFacts> facts_;
  const GroupPtr seeds_;  // the names of the URL, which are the only group unless there are shards
  std::vector<GroupPtr> groups_{seeds_};
  std::vector<uint8_t> groups_of_slots_;
  uint64_t last_group_number_ = 0;
  std::list<Connection> connections_;
  std::deque<std::pair<decltype(GatewayCall::done), std::vector<GatewayReply>>> ended_;
  int64_t due_ns_ = 0;
  int64_t outage_ns_ = kNever;  // when a gateway first failed after the last login
  int64_t next_refresh_ns_ = kNever;
  uint64_t group_load_count_ = 0;
  size_t refresh_count_ = 0;
  bool has_met_other_book_ = false;
  GatewayPtr last_refusing_;
  bool has_reached_gateway_ = false;
};

}  // namespace casbook::client
