// The sides of `measure.py --leases`. Each prints one number.
//
// - `BOOK cycle SECONDS`: nanoseconds of CPU to acquire, pay under the lease and release.
// - `BOOK payments SECONDS`: nanoseconds of CPU for three payments.
// - `BOOK idle SECONDS LEASES WAITERS DAEMON_PID`: microseconds of CPU a second, with the daemon.
//
// It is also compiled against release 0.4, so it must use nothing later.
#include <span>
#include <thread>

#include <casbook/client.h>

#include "print_figure.h"

namespace casbook::bench {
namespace {

using Clock = std::chrono::steady_clock;
using client::Client;
using std::chrono::milliseconds;

double read_cpu_ns(pid_t pid) {
  clockid_t clock = 0;
  timespec time{};
  if (clock_getcpuclockid(pid, &clock) != 0 || clock_gettime(clock, &time) != 0)
    throw std::runtime_error("cannot read the CPU time of process " + std::to_string(pid));
  return static_cast<double>(time.tv_sec) * 1e9 + static_cast<double>(time.tv_nsec);
}

client::Transfer make_payment(uint64_t n) {
  constexpr uint64_t kAccounts = 1000;
  auto payment = client::Transfer::payment("order-" + std::to_string(200'000'000 + n), "EUR");
  payment.debit("a" + std::to_string(n % kAccounts), 1);
  payment.credit("a" + std::to_string((7 * n + 1) % kAccounts), 1);
  return payment;
}

void pay_under_lease(Client& shop, uint64_t n) {
  client::Transfer payment = make_payment(n);
  const client::HeldLease lease =
      *shop.call(client::AcquireLease{.name = "wallet-" + payment.postings[0].account});
  payment.guard(lease);
  *shop.call(std::move(payment));
  *shop.call(client::ReleaseLease{lease});
}

void pay_three_times(Client& shop, uint64_t n) {
  for (uint64_t i = 0; i < 3; ++i) *shop.call(make_payment(3 * n + i));
}

// Counts all threads of this process. A quarter of `span` warms up first.
double measure_steps(const char* book, milliseconds span, void (*step)(Client&, uint64_t)) {
  Client shop = *Client::open(book);
  uint64_t count = 0;
  const auto repeat_for = [&](milliseconds time) {
    const auto end = Clock::now() + time;
    do step(shop, count++);
    while (Clock::now() < end);
  };
  repeat_for(span / 4);
  const uint64_t warm_up_count = count;
  const double before_ns = read_cpu_ns(0);
  repeat_for(span);
  return (read_cpu_ns(0) - before_ns) / static_cast<double>(count - warm_up_count);
}

// Asks for the first `count` leases, with the default TTL.
void submit_acquisitions(Client& shop, uint64_t count, milliseconds wait) {
  for (uint64_t n = 0; n < count; ++n) {
    const client::AcquireLease request{.name = "job-" + std::to_string(n), .wait = wait};
    if (const auto ended = shop.submit(request, n)) throw BadResultAccess(ended->error());
  }
}

struct IdleLoad {
  uint64_t leases, waiters;
  pid_t daemon;
};

// Each waiter asks for another lease, through a second client.
double measure_idling(const char* book, milliseconds span, const IdleLoad& load) {
  Client holder = *Client::open(book);
  Client waiter = *Client::open(book);
  std::vector<client::HeldLease> leases;
  submit_acquisitions(holder, load.leases, {});
  while (leases.size() < load.leases)
    for (const client::Completed& ended : holder.collect(std::chrono::seconds(1)))
      leases.push_back(std::get<client::HeldLease>(*ended.outcome));
  submit_acquisitions(waiter, load.waiters, std::chrono::hours(1));
  std::this_thread::sleep_for(span / 4);
  const auto read_both = [&] { return read_cpu_ns(0) + read_cpu_ns(load.daemon); };
  const double before_ns = read_both();
  const auto began = Clock::now();
  std::this_thread::sleep_for(span);
  const double used_us = (read_both() - before_ns) / 1e3;
  const std::chrono::duration<double> took = Clock::now() - began;
  for (const client::HeldLease& lease : leases)
    if (has_ended(lease.state())) throw std::runtime_error("lost the lease " + lease.fence().lease);
  if (!waiter.collect().empty()) throw std::runtime_error("a waiter has stopped waiting");
  return used_us / took.count();
}

double measure(std::span<char*> words) {
  const std::string way = words.size() > 3 ? words[2] : "";
  const milliseconds span(way.empty() ? 0 : 1000 * std::stoll(words[3]));
  if (way == "cycle") return measure_steps(words[1], span, pay_under_lease);
  if (way == "payments") return measure_steps(words[1], span, pay_three_times);
  if (way != "idle" || words.size() != 7)
    throw std::invalid_argument("usage: see bench/client/leases.cc");
  return measure_idling(words[1], span,
                        {std::stoull(words[4]), std::stoull(words[5]), std::stoi(words[6])});
}

}  // namespace
}  // namespace casbook::bench

int main(int argc, char** argv) {
  return casbook::bench::print_figure(casbook::bench::measure, {argv, argv + argc});
}
