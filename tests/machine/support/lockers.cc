#include "machine/support/lockers.h"

#include <casbook/book.h>
#include <casbook/lease_handle.h>

#include "base/assert.h"
#include "machine/support/plain_connection.h"
#include "machine/support/simulation.h"

namespace casbook::machine {

namespace {

using std::chrono::milliseconds;

std::string name_node(const Host& host) {
  return "node " + std::to_string(host.config().cluster.node);
}

class SessionHolder final : public Holder {
 public:
  SessionHolder(std::shared_ptr<Book> book, LeaseHandle handle)
      : book_(std::move(book)), handle_(std::move(handle)) {}

  Position token() const override { return token_; }
  bool believes() const override { return !has_ended(handle_.state()); }
  bool release(milliseconds timeout) override {
    const auto released = handle_.release();
    return released && book_->wait(released->position, Level::durable, timeout);
  }

 private:
  const std::shared_ptr<Book> book_;
  LeaseHandle handle_;
  const Position token_ = handle_.lease().token;
};

// It stays attached between its claims, because the end of an attachment would free its leases.
class SessionLocker final : public Locker {
 public:
  explicit SessionLocker(const Host& host)
      : Locker(LockerKind::session, "a session of " + name_node(host), &host), place_(host) {}

  Result<HolderPtr> acquire(const Claim& claim) override {
    std::shared_ptr<Book> book = book_;
    auto session = book ? book->open_session(Level::memory) : Code::book_moved;
    if (!session || deaths_ != count_deaths()) {
      deaths_ = count_deaths();
      auto attached = Book::attach(place_.config().book, place_.shared_memory());
      if (!attached) return attached.error();
      book_ = book = std::make_shared<Book>(std::move(*attached));
      session = book->open_session(Level::memory);
    }
    if (!session) return session.error();
    const AcquireOptions options{.ttl = claim.ttl,
                                 .wait = claim.wait,
                                 .stop = claim.stop,
                                 .permits = claim.permits,
                                 .value = claim.label};
    auto handle = LeaseHandle::acquire(*session, claim.lease, options, {.thread = true});
    if (!handle) return handle.error();
    return HolderPtr(std::make_shared<SessionHolder>(book, std::move(*handle)));
  }

 private:
  const Host& place_;
  std::shared_ptr<Book> book_;
  uint64_t deaths_ = 0;  // when it attached
};

class ClientHolder final : public Holder {
 public:
  ClientHolder(client::Client& client, const client::HeldLease& lease, const std::string& name)
      : client_(client), lease_(lease) {
    for (const client::Fence& fence : lease.fences())
      if (fence.lease == name) token_ = fence.token;
  }

  Position token() const override { return token_; }
  bool believes() const override { return !has_ended(lease_.state()); }
  bool release(milliseconds timeout) override {
    return client_.call(client::ReleaseLease{lease_}, timeout) &&
           lease_.state() == LeaseState::released;
  }
  const client::HeldLease* find_held_lease() const override { return &lease_; }

 private:
  client::Client& client_;
  const client::HeldLease lease_;
  Position token_;
};

class ClientLocker final : public Locker {
 public:
  static Result<std::unique_ptr<Locker>> open(const std::string& book, const Host* host) {
    client::ClientOptions options;
    if (host) options.directory = host->shared_memory();
    auto client = client::Client::open(book, options);
    if (!client) return client.error();
    return std::unique_ptr<Locker>(std::make_unique<ClientLocker>(std::move(*client), book, host));
  }
  ClientLocker(client::Client client, const std::string& book, const Host* host)
      : Locker(host ? LockerKind::by_name : LockerKind::by_url,
               "a client of " + (host ? name_node(*host) : book), host),
        client_(std::move(client)) {}

  Result<HolderPtr> acquire(const Claim& claim) override {
    const client::AcquireLease request{claim.lease,   claim.ttl,   claim.wait,
                                       claim.permits, claim.owner, claim.label};
    const client::AcquireLock lock{
        {claim.lease, claim.second_lease}, claim.ttl, claim.wait, claim.label};
    const auto lease = claim.second_lease.empty() ? client_.call(request, claim.timeout, claim.stop)
                                                  : client_.call(lock, claim.timeout, claim.stop);
    if (!lease) return lease.error();
    if (!claim.second_lease.empty()) note("two names locked");
    return HolderPtr(std::make_shared<ClientHolder>(client_, *lease, claim.lease));
  }
  client::Client* find_client() override { return &client_; }

 private:
  client::Client client_;
};

// It never renews, and counts the TTL from the time of its request.
class PlainHolder final : public Holder {
 public:
  PlainHolder(const std::string& address, Claim claim)
      : connection_(address), claim_(std::move(claim)) {}

  Result<void> lock() {
    std::vector<std::string> words = write_command("CASBOOK.LOCK");
    words.insert(words.end(), {"TTL", std::to_string(claim_.ttl.count()), "WAIT",
                               std::to_string(claim_.wait.count())});
    if (claim_.permits != 1) words.insert(words.end(), {"PERMITS", std::to_string(claim_.permits)});
    until_ns_ = scheduler().now_ns() + claim_.ttl.count() * kMillisecond;
    const auto reply =
        connection_.ask(words, (claim_.wait + claim_.timeout).count() * kMillisecond, claim_.stop);
    if (!reply) return reply.error();
    if (reply->type == client::RespValue::Type::nil) return Code::lease_held;
    token_ = {std::stoull(reply->text)};
    return {};
  }

  Position token() const override { return token_; }
  bool believes() const override { return scheduler().now_ns() < until_ns_; }
  bool release(milliseconds timeout) override {
    until_ns_ = 0;
    const auto reply =
        connection_.ask(write_command("CASBOOK.UNLOCK"), timeout.count() * kMillisecond);
    return reply && reply->type == client::RespValue::Type::integer;
  }

 private:
  std::vector<std::string> write_command(const char* verb) const {
    return {verb, claim_.lease, claim_.label, "ENTRY", "1"};
  }

  PlainConnection connection_;
  const Claim claim_;
  Position token_;
  int64_t until_ns_ = 0;
};

class PlainLocker final : public Locker {
 public:
  explicit PlainLocker(const std::string& address)
      : Locker(LockerKind::plain, "a connection to " + address), address_(address) {}

  Result<HolderPtr> acquire(const Claim& claim) override {
    const auto holder = std::make_shared<PlainHolder>(address_, claim);
    const auto locked = holder->lock();
    if (locked) return HolderPtr(holder);
    if (locked.error().code == Code::outcome_unknown) holder->release(claim.timeout);
    return locked.error();
  }

 private:
  const std::string address_;
};

}  // namespace

Result<std::unique_ptr<Locker>> Locker::open(LockerKind kind, Site& site, Gateways& gateways) {
  if (kind == LockerKind::plain)
    return std::unique_ptr<Locker>(std::make_unique<PlainLocker>(gateways.any().address));
  if (kind != LockerKind::by_url) return open_on(kind, site.any_host());
  const bool has_name = scheduler().random().one_in(3);
  return ClientLocker::open(
      has_name ? gateways.make_url_of_name() : gateways.make_url_of_addresses(), nullptr);
}

Result<std::unique_ptr<Locker>> Locker::open_on(LockerKind kind, const Host& host) {
  if (kind == LockerKind::by_name) return ClientLocker::open(host.config().book, &host);
  CASBOOK_ASSERT(kind == LockerKind::session);
  return std::unique_ptr<Locker>(std::make_unique<SessionLocker>(host));
}

}  // namespace casbook::machine
