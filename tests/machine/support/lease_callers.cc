#include "machine/support/lease_callers.h"

#include <iostream>

#include <casbook/book.h>

#include "machine/support/simulation.h"

namespace casbook::machine {

namespace {

constexpr size_t kClaimThreads = 6;
// In this time a healthy site frees a lease without a holder, and tells a holder of its loss.
constexpr int64_t kSoonNs = 4 * kSecond;

std::chrono::milliseconds draw_ms(uint64_t bits) {
  return std::chrono::milliseconds(draw_duration_ns(bits) / kMillisecond);
}

// Runs an action after a delay, unless it is destroyed first.
class Alarm {
 public:
  Alarm(int64_t delay_ns, std::function<void()> action)
      : thread_([this, until_ns = scheduler().now_ns() + delay_ns, action = std::move(action)] {
          if (!scheduler().wait([this] { return is_off_; }, until_ns)) action();
        }) {}
  ~Alarm() {
    is_off_ = true;
    thread_.join();
  }

 private:
  bool is_off_ = false;
  std::thread thread_;
};

bool is_stale_guard(Code code) {
  return code == Code::lease_missing || code == Code::lease_superseded;
}

}  // namespace

LeaseCallers::LeaseCallers(Site& site, Gateways& gateways, LeaseModel& model)
    : site_(site), gateways_(gateways), model_(model) {
  for (const Host& host : site.hosts()) {
    sessions_.push_back(must(Locker::open_on(LockerKind::session, host), "a session"));
    clients_.push_back(must(Locker::open_on(LockerKind::by_name, host), "a client by name"));
  }
  for (int i = 0; i < 2; ++i)
    clients_.push_back(must(Locker::open(LockerKind::by_url, site, gateways), "a client by URL"));
  client::Client& opener = *any_client().find_client();
  must_succeed(opener.call(client::OpenLedger{"EUR", 2}), "the ledger");
  for (const char* account : {"bank", "shop"})
    must_succeed(opener.call(client::OpenAccount{account, "EUR", {.min = {}}}), account);
}

void LeaseCallers::start() {
  healthy_since_ns_ = kNever;
  is_finishing_ = false;
  for (running_count_ = 0; running_count_ < kClaimThreads; ++running_count_)
    threads_.emplace_back([this] { run_claims(); });
}

void LeaseCallers::set_healthy() { healthy_since_ns_ = scheduler().now_ns() + 1; }

void LeaseCallers::finish() {
  is_finishing_ = true;
  require(
      scheduler().wait([this] { return running_count_ == 0; }, scheduler().now_ns() + 60 * kSecond),
      "a caller is stuck although the site is healthy");
  for (std::thread& thread : threads_) thread.join();
  threads_.clear();
}

// A late request may be waiting behind an excused grant, so one look without leftovers is too few.
void LeaseCallers::check_leases_free() {
  constexpr int kCleanLooks = 5;
  const int64_t until_ns = scheduler().now_ns() + kSoonNs;
  for (int clean_looks = 0; clean_looks < kCleanLooks; scheduler().sleep(100 * kMillisecond)) {
    site_.await_leader();
    const auto leftovers = model_.find_leftovers(site_.client().book());
    clean_looks = leftovers.empty() ? clean_looks + 1 : 0;
    for (const LeaseModel::Leftover& each : leftovers) {
      require(scheduler().now_ns() < until_ns,
              each.fence.lease + " is left without a holder after " + each.claim);
      if (each.is_excused && revoke(each.fence, {})) note("excused grant revoked");
    }
  }
}

std::chrono::milliseconds LeaseCallers::draw_timeout() {
  if (was_healthy_since(scheduler().now_ns())) return Claim().timeout;
  return draw_ms(random_.one_in(4) ? 12 : 8);
}

// The names change with time. A grant without a holder then stays in the book without stopping the
// callers, and a late request finds its lease free.
Claim LeaseCallers::draw_claim() {
  constexpr int64_t kNameLifeNs = 700 * kMillisecond;
  const uint64_t index = random_.below(3);
  const std::string prefix = "job-" + std::to_string(scheduler().now_ns() / kNameLifeNs) + "-";
  Claim claim{.lease = prefix + std::to_string(index),
              .permits = index == 0 ? 2u : 1u,
              .timeout = draw_timeout()};
  if (random_.one_in(4)) claim.ttl = std::chrono::milliseconds(50) + draw_ms(10);
  if (!random_.one_in(4)) claim.wait = draw_ms(11);
  if (random_.one_in(3)) claim.owner = "owner-" + std::to_string(random_.next());
  if (index != 0 && claim.owner.empty() && random_.one_in(3))
    claim.second_lease = prefix + std::to_string(3 - index);
  return claim;
}

Locker& LeaseCallers::any_client() { return *clients_[random_.below(clients_.size())]; }

Result<HolderPtr> LeaseCallers::acquire(Locker& locker, Claim& claim) {
  const int64_t begun_ns = scheduler().now_ns();
  model_.add_claim(claim, locker);
  std::stop_source stop;
  claim.stop = stop.get_token();
  std::optional<Alarm> cancellation;
  if (random_.one_in(5)) cancellation.emplace(draw_duration_ns(7), [&] { stop.request_stop(); });
  Result<HolderPtr> holder = locker.acquire(claim);
  if (holder) model_.add_holder(claim, *holder);
  if (is_traced())
    std::cerr << begun_ns / kMillisecond << " to " << scheduler().now_ns() / kMillisecond << " ms, "
              << claim.lease << ", " << model_.describe(claim) << ": "
              << (holder ? "token " + std::to_string((*holder)->token().value)
                         : holder.error().message())
              << '\n';
  note(holder ? "granted" : std::string("not granted: ") + code_name(holder.error().code));
  return holder;
}

// Sessions and plain connections send no stamp, so any fault can leave their lease held.
void LeaseCallers::run_claim(Locker& locker, Claim& claim) {
  const int64_t begun_ns = scheduler().now_ns();
  if (const Result<HolderPtr> granted = acquire(locker, claim); !granted) {
    const Code code = granted.error().code;
    const bool is_cancelled = claim.stop.stop_requested();
    require(code == Code::lease_held || code == Code::wait_timeout || is_cancelled ||
                !was_healthy_since(begun_ns),
            "a healthy site fails " + model_.describe(claim) + ": " + granted.error().message());
    if (is_cancelled && locker.kind() == LockerKind::plain) model_.excuse(claim);
  } else {
    Holder& holder = **granted;
    if (locker.find_client() && !claim.owner.empty()) reenter(locker, claim, holder);
    scheduler().sleep(draw_duration_ns(random_.one_in(12) ? 11 : 6));
    // Only its renewals can keep the lease through this time.
    if (claim.ttl < std::chrono::milliseconds(300) && random_.one_in(2))
      scheduler().sleep(2 * claim.ttl.count() * kMillisecond);
    if (random_.one_in(2)) pay_as_holder(claim, holder);
    if (holder.find_held_lease() && random_.one_in(12))
      await_revocation(claim, *holder.find_held_lease());
    model_.remove_holder(claim);
    // A client also releases a lease whose last copy is destroyed.
    const bool is_dropped = locker.find_client() && random_.one_in(8);
    if (!is_dropped && holder.release(draw_timeout()) && random_.one_in(4)) {
      const std::optional<Code> outcome = pay_under(claim, holder);
      require(outcome != Code{}, model_.describe(claim) + " has paid after its release");
      if (outcome) note("former holder declined");
    }
  }
  if (!locker.find_client() && !was_healthy_since(begun_ns)) model_.excuse(claim);
}

// close() gives up after a few seconds, and then promises nothing.
void LeaseCallers::run_claim_until_close(Claim& claim) {
  const auto kind = random_.one_in(2) ? LockerKind::by_name : LockerKind::by_url;
  const auto locker = Locker::open(kind, site_, gateways_);
  if (!locker) return;
  bool is_closed = false;
  bool has_given_up = false;
  const Alarm closer(draw_duration_ns(8), [&] {
    const int64_t begun_ns = scheduler().now_ns();
    (*locker)->find_client()->close();
    const int64_t patience_ns = (kind == LockerKind::by_name ? 2 : 5) * kSecond;
    has_given_up = !was_healthy_since(begun_ns) && scheduler().now_ns() - begun_ns >= patience_ns;
    is_closed = true;
  });
  const Result<HolderPtr> holder = acquire(**locker, claim);
  const bool was_cut_short = !holder && holder.error().code == Code::wait_cancelled;
  scheduler().wait([&] { return is_closed; });
  require(!model_.is_held(claim), model_.describe(claim) + " believes in its lease after close()");
  model_.remove_holder(claim);
  if (has_given_up) model_.excuse(claim);
  if (holder || was_cut_short) note(holder ? "closed while holding" : "closed while waiting");
}

void LeaseCallers::run_claims() {
  for (; !is_finishing_; scheduler().sleep(draw_duration_ns(8))) {
    Claim claim = draw_claim();
    const uint64_t way = random_.below(16);
    if (way == 0)
      run_claim_until_close(claim);
    else if (way < 4)
      run_claim(*sessions_[random_.below(sessions_.size())], claim);
    else if (way < 7)
      run_claim(*must(Locker::open(LockerKind::plain, site_, gateways_), "a connection"), claim);
    else
      run_claim(any_client(), claim);
  }
  --running_count_;
}

// Returns Code{} for a receipt, the code of a refusal, or nothing if the payment is unresolved.
std::optional<Code> LeaseCallers::pay_under(const Claim& claim, const Holder& holder) {
  const auto payment = client::Transfer::payment("pay-" + std::to_string(++payments_), "EUR")
                           .debit("bank", 1)
                           .credit("shop", 1)
                           .guard({claim.lease, holder.token()});
  const auto timeout = draw_timeout();
  const auto paid = any_client().find_client()->call(payment, timeout);
  if (paid) return Code{};
  if (paid.resolution == client::Resolution::unresolved) return std::nullopt;
  require(is_stale_guard(paid.error().code), "a payment is declined: " + paid.error().message());
  return paid.error().code;
}

void LeaseCallers::pay_as_holder(const Claim& claim, const Holder& holder) {
  const std::optional<Code> outcome = pay_under(claim, holder);
  if (outcome == Code{}) note("holder paid");
  require(!outcome || !is_stale_guard(*outcome) || !model_.is_held(claim),
          model_.describe(claim) + " believes in its lease, but its payment is declined");
}

// If the lease has ended meanwhile, the second entry is a new grant, and is released at once.
void LeaseCallers::reenter(Locker& locker, const Claim& claim, const Holder& holder) {
  Claim again = claim;
  again.stop = {};
  again.wait = {};
  const Result<HolderPtr> entry = locker.acquire(again);
  const bool is_held = model_.is_held(claim);
  require(!is_held || (entry && (*entry)->token() == holder.token()),
          model_.describe(claim) + " cannot re-enter its lease");
  if (!entry) return;
  (*entry)->release(draw_timeout());
  if (!is_held) return;
  require(holder.find_held_lease()->state() != LeaseState::released,
          "the release of a second entry has ended " + model_.describe(claim));
  note("re-entered");
}

void LeaseCallers::await_revocation(const Claim& claim, const client::HeldLease& lease) {
  model_.remove_holder(claim);
  bool is_lost = false;
  std::stop_source stop;
  std::thread watcher([&] { is_lost = lease.wait_for_loss(kNoEnd, stop.get_token()); });
  const auto grace = random_.one_in(2) ? draw_ms(8) : std::chrono::milliseconds();
  if (const auto revoked = revoke(lease.fences().back(), grace);
      revoked && !revoked->asked.empty()) {
    const int64_t revoked_ns = scheduler().now_ns();
    scheduler().wait([&] { return is_lost || healthy_since_ns_ != kNever; });
    const int64_t until_ns = std::max(revoked_ns, healthy_since_ns_) + kSoonNs;
    require(scheduler().wait([&] { return is_lost; }, until_ns),
            model_.describe(claim) + " is not told of its revocation");
    note("loss awaited");
  }
  stop.request_stop();
  watcher.join();
}

// It succeeds only if the revocation is durable.
Result<Revoked> LeaseCallers::revoke(const client::Fence& fence, std::chrono::milliseconds grace) {
  const Host& host = site_.any_host();
  auto book = Book::attach(host.config().book, host.shared_memory());
  auto session = book ? book->open_session(Level::memory) : book.error();
  if (!session) return session.error();
  auto revoked = session->revoke(fence.lease, {.grace = grace, .token = fence.token});
  if (!revoked) return revoked;
  const auto kept = book->wait(revoked->position, Level::durable, std::chrono::seconds(1));
  return kept ? revoked : kept.error();
}

}  // namespace casbook::machine
