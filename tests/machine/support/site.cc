#include "machine/support/site.h"

#include "machine/support/simulation.h"
#include "maintenance/host/troubles.h"
#include "transport/key_file.h"

namespace casbook::machine {

namespace {

constexpr int64_t kPatienceNs = 180 * kSecond;
constexpr int64_t kLookNs = 21 * kMillisecond;  // A daemon looks for work within this time.

std::deque<Host> make_hosts(const std::string& directory, const SiteOptions& options) {
  daemon::Config config = options.config;
  if (options.hosts > 1) {
    config.create.records = 1024;
    config.cluster = {.id = "cluster" + std::to_string(scheduler().random().next()),
                      .is_multicast = false,
                      .key_file = directory + "/key",
                      .digest_bytes_per_second = 64 << 10};
    config.cluster.lag_soft_bytes = 64 << 10;  // A start then skips old segments.
    for (uint64_t node = 1; node <= options.hosts; ++node)
      config.cluster.nodes.push_back({node, "127.0.0.1:" + std::to_string(7400 + node)});
    must(transport::write_new_key(config.cluster.key_file), "write_new_key");
  }
  std::deque<Host> hosts;
  for (uint64_t node = 1; node <= options.hosts; ++node) {
    if (config.cluster.is_set()) config.cluster.node = node;
    hosts.emplace_back(directory + "/host" + std::to_string(node), config);
  }
  return hosts;
}

}  // namespace

daemon::Config make_tiny_config() {
  using std::chrono::milliseconds;
  return {.book = "book",
          .create = {.accounts = 8,
                     .payments = 200,
                     .leases = 8,
                     .ledgers = 4,
                     .sessions = 4,
                     .records = 256},
          .memory_bytes_max = 1 << 30,
          .journal = {.segment_bytes = 128 << 10, .flush_interval = milliseconds(10)},
          .checkpoint = {.every = milliseconds(1500)},
          .scrub = {.every = milliseconds(3000), .bytes_per_second = 0}};
}

Site::Site(const std::string& directory, const SiteOptions& options)
    : hosts_(make_hosts(directory, options)),
      faults_(hosts_),
      client_(scheduler().random().next()) {}

void Site::restart_daemons() {
  // A host whose last entry is torn must ask the absent host, which may have the only other copy.
  if (kept_down_ &&
      std::ranges::count(daemon::standing_troubles(), "repair_waiting", &daemon::Trouble::name) > 0)
    kept_down_ = nullptr;
  for (Host& host : hosts_) {
    const Command& former = host.daemon();
    if (former.is_running() || &host == kept_down_ || is_abandoned(host)) continue;
    const bool had_errors =
        std::exchange(errors_at_start_[&host], faults_.errors()) != faults_.errors();
    // A resize that finds no daemon takes the book's lock itself.
    const bool was_locked_out =
        former.result && !*former.result && former.result->error().code == Code::already_served;
    if (former.result && !had_errors && !was_locked_out)
      must(*former.result, "the daemon, on a healthy disk");
    host.start_daemon();
  }
}

void Site::await(const std::string& what, const std::function<Result<void>()>& attempt) {
  const int64_t begun_ns = scheduler().now_ns();
  for (;;) {
    restart_daemons();
    for (Host& host : hosts_)
      if (client_.is_connected() || client_.try_connect(host)) break;
    const Result<void> done = client_.is_connected() ? attempt() : Code::book_closed;
    if (done) return;
    const int64_t waited_ns = scheduler().now_ns() - begun_ns;
    if (waited_ns > kPatienceNs) fail("waited in vain for " + what + ": " + done.error().message());
    scheduler().sleep(5 * kMillisecond + waited_ns / 4);
  }
}

void Site::insist(const std::string& what, const Client::Call& call) {
  await(what, [&] {
    const auto refusal = client_.call(call);
    if (refusal) note(std::string("refused with ") + code_name(refusal->code));
    return refusal ? *refusal : Result<void>();
  });
}

Host& Site::await_leader() {
  await("a leader", [] { return Result<void>(); });
  return client_.host();
}

void Site::send_requests(uint64_t count) {
  for (uint64_t i = 0; i < count; ++i) {
    test::LedgerRequestPtr request;
    insist("an answer", [&](test::LedgerRun& ledger, const Book& book, Session& session) {
      if (!request) request = ledger.draw();
      return ledger.send(book, session, request);
    });
    test::Random& random = scheduler().random();
    if (random.one_in(4)) scheduler().sleep(static_cast<int64_t>(random.below(8 * kMillisecond)));
  }
}

void Site::await_durable() {
  await("the disk", [this] {
    const Book& book = client_.book();
    return book.wait(book.position(), Level::durable, std::chrono::milliseconds(100));
  });
}

void Site::await_followers() {
  await_durable();
  const Position durable = client_.book().durable_position();
  for (const Host& host : hosts_)
    await("the book in " + host.shared_memory(), [&]() -> Result<void> {
      if (is_abandoned(host)) return {};
      const auto book = Book::observe(host.config().book, host.shared_memory());
      if (!book) return book.error();
      return book->position() < durable ? Code::wait_timeout : Result<void>();
    });
}

// One job can make another one due, so it takes two looks without any.
void Site::await_jobs() {
  const auto has_job = [] {
    return std::ranges::any_of(kJobs, [](const char* job) { return scheduler().has_job(job); });
  };
  const int64_t until_ns = scheduler().now_ns() + kPatienceNs;
  await_durable();
  while (scheduler().wait(has_job, scheduler().now_ns() + 2 * kLookNs)) {
    scheduler().wait(std::not_fn(has_job), until_ns);
    require(scheduler().now_ns() < until_ns, "the background work does not end");
  }
}

}  // namespace casbook::machine
