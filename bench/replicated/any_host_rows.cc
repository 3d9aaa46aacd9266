// What a caller loses by running on a follower, which forwards its calls.
#include <thread>

#include "durable/latencies.h"
#include "replicated/rows.h"
#include "replicated/served_cluster.h"
#include "spread.h"

namespace casbook::bench {
namespace {

constexpr auto kAnyHostPatience = std::chrono::seconds(10);
constexpr uint32_t kAnyHostTurns = 5;

// Of one host in one turn.
struct HostFigures {
  double payment_us = 0, read_us = 0, payments_per_second = 0;
};

class AnyHostTurns {
 public:
  AnyHostTurns(const ServedCluster& cluster, uint32_t leader, const Effort& effort)
      : cluster_(cluster),
        effort_(effort),
        leader_(leader),
        calls_(effort.blocks * effort.rounds / kAnyHostTurns + 1) {}

  // Returns zeros if a call has failed.
  HostFigures measure(uint32_t host) {
    const Lines<HostFigures> figures(1);
    series_ += kCallers + 1;
    pin_daemons(true);
    const bool has_timed = cluster_.run_on(host, [&] { time_one_caller(host, figures[0]); });
    pin_daemons(false);
    const bool has_paid = cluster_.run_on(host, [&] { pay_in_batches(figures[0]); });
    return has_timed && has_paid ? figures[0] : HostFigures{};
  }

 private:
  int core_of(uint32_t host) const { return host == leader_ ? kCallerCore : kDaemonCore; }

  void pin_daemons(bool is_pinned) const {
    for (uint32_t host = 1; host <= cluster_.hosts(); ++host)
      pin_process(cluster_.daemon(host), is_pinned ? core_of(host) : -1);
  }

  void time_one_caller(uint32_t host, HostFigures& figures) const {
    Book book = must(Book::attach(cluster_.name()));
    Session session = must(book.open_session(Level::memory));
    const std::vector<Account> accounts = accounts_of(book, cluster_.accounts());
    Random random(series_);
    Latencies payments, reads;
    const Pinned with_daemon(core_of(host));
    for (uint64_t i = 1; i <= calls_; ++i) {
      const Payment payment = transfer(accounts, random, series_, i);
      payments.time([&] { must(session.pay(payment, Level::durable, kAnyHostPatience)); });
    }
    for (uint64_t i = 1; i <= calls_; ++i)
      reads.time([&] { must(book.confirm_read(kAnyHostPatience)); });
    figures = {payments.p50(), reads.p50()};
  }

  void pay_in_batches(HostFigures& figures) const {
    Book book = must(Book::attach(cluster_.name()));
    const std::vector<Account> accounts = accounts_of(book, cluster_.accounts());
    const int64_t start_ns = now_ns();
    const int64_t until_ns = start_ns + static_cast<int64_t>(2e9 * effort_.seconds);
    base::AtomicU64 paid{};
    const auto pay = [&](uint64_t series) {
      Session session = must(book.open_session(Level::memory));
      Random random(series);
      std::vector<Payment> payments(kInFlight, Payment(PaymentId{}));
      std::vector<Result<Receipt>> answers(kInFlight, Receipt{});
      for (uint64_t number = 0; now_ns() < until_ns; paid.add_relaxed(kInFlight)) {
        for (Payment& payment : payments) payment = transfer(accounts, random, series, ++number);
        session.pay_batch(payments, answers, {Level::durable, kAnyHostPatience});
        for (const Result<Receipt>& answer : answers) must(answer);
      }
    };
    std::vector<std::thread> callers;
    for (uint32_t i = 1; i <= kCallers; ++i) callers.emplace_back(pay, series_ + i);
    for (std::thread& caller : callers) caller.join();
    figures.payments_per_second =
        static_cast<double>(paid.load_relaxed()) * 1e9 / static_cast<double>(now_ns() - start_ns);
  }

  const ServedCluster& cluster_;
  const Effort& effort_;
  const uint32_t leader_;
  const uint32_t calls_;  // of one kind in a turn
  uint64_t series_ = 1000;
};

double median_of(const std::vector<HostFigures>& turns, double HostFigures::* figure) {
  std::vector<double> values;
  values.reserve(turns.size());
  for (const HostFigures& turn : turns) values.push_back(turn.*figure);
  return median(values);
}

}  // namespace

void add_any_host_rows(const Place& place, const Effort& effort, Table& table) {
  const test_support::Hosts hosts(
      {.wire = test_support::Wire::bridge, .folder = place.folder("any-host")});
  // A longer election timeout keeps the leader in place while both cores are busy.
  ServedCluster cluster(
      hosts,
      {.accounts = effort.accounts, .payments = effort.payments, .election_timeout_ms = 1000});
  std::string why = cluster.serve();
  if (why.empty() && !cluster.is_whole_within(60)) why = "a follower did not catch up";
  if (!why.empty()) return table.add({"calls on a follower", "", "skipped: " + why});
  const uint32_t leader = cluster.find_leader();
  AnyHostTurns turns(cluster, leader, effort);
  std::vector<HostFigures> here, there;
  for (uint32_t turn = 0; turn < std::min(kAnyHostTurns, effort.blocks); ++turn) {
    here.push_back(turns.measure(leader));
    there.push_back(turns.measure(leader % cluster.hosts() + 1));
    if (here.back().payment_us == 0 || there.back().payment_us == 0)
      return table.add({"calls on a follower", "", "skipped: a call failed"});
  }
  const auto add_times = [&](const char* what, double first_us, double second_us) {
    add_compared(table, what, microseconds(first_us), microseconds(second_us),
                 second_us / first_us);
  };
  add_times("one durable payment, p50, on the leader (first column) and on a follower",
            median_of(here, &HostFigures::payment_us), median_of(there, &HostFigures::payment_us));
  const double rate_here = median_of(here, &HostFigures::payments_per_second);
  const double rate_there = median_of(there, &HostFigures::payments_per_second);
  add_compared(table, "4 callers with durable batches of 1,024, the same", per_second(rate_here),
               per_second(rate_there), rate_there / rate_here);
  add_times("a linearizable read, p50, the same", median_of(here, &HostFigures::read_us),
            median_of(there, &HostFigures::read_us));
}

}  // namespace casbook::bench
