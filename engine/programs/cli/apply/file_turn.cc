#include "cli/apply/file_turn.h"

#include <condition_variable>

#include <thread>
#include "base/random_word.h"
#include "book/file_block.h"
#include "cli/apply/apply_leader.h"
#include "cli/job_guards.h"
#include "cli/stop_signals.h"
#include "shared/output.h"

namespace casbook::cli {

namespace {

// The next run waits this long for one that is paused, or was killed behind a gateway.
constexpr std::chrono::milliseconds kTurnTtl{15'000};
constexpr std::chrono::seconds kTurnRenewalInterval{2};
constexpr std::chrono::milliseconds kTurnPause{100};
constexpr const char* kWaitingForTurn =
    "waiting for another casbook apply, which may be paying the same message";

std::jthread keep_renewing(const std::function<void()>& renew) {
  const StopSignals blocked;  // The thread must not take the signals that the run waits for.
  return std::jthread([renew](const std::stop_token& stop) {
    std::mutex mutex;
    std::condition_variable_any never_notified;
    std::unique_lock lock(mutex);
    const auto is_stopped = [&] { return stop.stop_requested(); };
    while (!never_notified.wait_for(lock, stop, kTurnRenewalInterval, is_stopped)) renew();
  });
}

// Unlike a LeaseHandle, it works while the daemon is down. A grant that is lost guards no payment.
struct LocalTurn {
  LocalTurn(Session own, Lease held) : session(std::move(own)), lease(held) {}
  ~LocalTurn() {
    renewer = {};
    (void)!session.release(lease);
  }

  Result<void> renew() {
    const std::lock_guard lock(mutex);
    const auto renewed = session.renew(lease, kTurnTtl);
    return renewed ? Result<void>() : renewed.error();
  }

  std::mutex mutex;
  Session session;
  const Lease lease;
  std::jthread renewer = keep_renewing([this] { (void)!renew(); });
};

class RemoteTurn {
 public:
  RemoteTurn(client::GatewayUrl url, const ApplyTarget& target, const std::string& description)
      : client_(std::move(url), target.timeout(), true),
        owner_(description + " " + std::to_string(base::random_word())) {}

  // NOLINTNEXTLINE(bugprone-exception-escape): as a kill, after which the lease expires
  ~RemoteTurn() {
    renewer_ = {};
    // The lease counts each time that this owner has asked for it.
    for (int64_t left = INT64_MAX; token_ != Position{} && left > 0;) {
      const auto reply = send(service::LockAction::unlock);
      const int64_t* const count = reply ? std::get_if<int64_t>(&*reply) : nullptr;
      left = count && *count < left ? *count : 0;
    }
  }

  // Ends when the other runs have.
  Result<Position> take() {
    for (bool has_told = false;; std::this_thread::sleep_for(kTurnPause)) {
      const auto taken = try_take();
      if (!taken) return taken.error();
      if (*taken) break;
      if (!std::exchange(has_told, true)) print_error(kWaitingForTurn);
    }
    renewer_ = keep_renewing([this] { (void)!renew(); });
    return token_;
  }

  Result<void> renew() {
    const std::lock_guard lock(mutex_);
    const auto renewed = send(service::LockAction::renew);
    if (!renewed) return renewed.error();
    const int64_t* const is_held = std::get_if<int64_t>(&*renewed);
    return is_held && *is_held == 1 ? Result<void>() : Code::lease_missing;
  }

 private:
  // Until a grant is durable, a failover can undo it, and give its token to another run.
  Result<service::LockRequest::Answer> send(service::LockAction action) {
    const bool is_grant = action == service::LockAction::lock;
    const service::LockRequest request{
        .action = action, .key = name_, .owner = owner_, .ttl = kTurnTtl};
    return client::read_answer<service::LockRequest::Answer>(client_.send(
        {.bytes = service::encode_link_request(request),
         .level = is_grant ? service::AskedLevel::best : service::AskedLevel::memory}));
  }

  Result<bool> try_take() {
    const auto grant = send(service::LockAction::lock);
    if (!grant) return grant.error();
    const auto* const token = std::get_if<service::FencingToken>(&*grant);
    if (token) token_ = token->position;
    return token != nullptr;
  }

  std::mutex mutex_;
  client::GatewayClient client_;
  const std::string name_{book::kMessageLease};
  const std::string owner_;
  Position token_;
  std::jthread renewer_;
};

Result<FileTurn> take_local_turn(const ApplyTarget& target, const std::string& description) {
  auto book = Book::attach(target.book(), target.directory());
  if (!book) return book.error();
  if (auto leading = expect_leading(*book, target); !leading) return leading.error();
  auto session = book->open_session(Level::memory);
  if (!session) return session.error();
  const AcquireOptions options{.ttl = kTurnTtl, .value = description};
  auto grant = session->try_acquire(book::kMessageLease, options);
  if (!grant && grant.error().code == Code::lease_held) {
    print_error(kWaitingForTurn);
    grant = session->wait_acquire(book::kMessageLease, options, kLeaseTtlMax);
  }
  if (!grant) return grant.error();
  const auto held = std::make_shared<LocalTurn>(std::move(*session), grant->lease);
  if (auto leading = expect_leading(*book, target); !leading) return leading.error();
  return FileTurn{held->lease.token, [held] { return held->renew(); }};
}

}  // namespace

Result<FileTurn> take_file_turn(const ApplyTarget& target, PaymentIds ids) {
  const std::string description =
      ids == PaymentIds::own ? "casbook " + std::string(book::kOwnIdsMark) : "casbook apply";
  if (!target.remote()) return take_local_turn(target, description);
  auto url = client::parse_gateway_url(target.book());
  if (!url) return url.error();
  const auto turn = std::make_shared<RemoteTurn>(std::move(*url), target, description);
  const auto token = turn->take();
  if (!token) return token.error();
  target.remote()->forget_missing_accounts();  // Another run may have opened some meanwhile.
  return FileTurn{*token, [turn] { return turn->renew(); }};
}

Result<std::vector<service::NamedGuard>> list_run_guards(const ApplyTarget& target,
                                                         const FileTurn& turn, bool is_unguarded) {
  std::vector<service::NamedGuard> guards;
  if (turn.token != Position{}) guards.push_back({std::string(book::kMessageLease), turn.token});
  const auto book = target.observe();
  return book ? add_job_guards(std::move(guards), **book, is_unguarded) : book.error();
}

}  // namespace casbook::cli
