// Puts a ledger under load for bench/speed/ledger.py.
//
//   bench_load target=library book=NAME directory=DIR flow=FLOW [KEY=NUMBER]...
//   bench_load target=gateway endpoint=LIST password_file=FILE flow=FLOW [KEY=NUMBER]...
//   bench_load target=tigerbeetle addresses=LIST flow=FLOW [KEY=NUMBER]...
//
// It warms up, prints "ready", and waits for the end of its standard input. It then runs, and
// prints one line of JSON. Counts and rates apply to each caller. A wrong answer makes the exit
// status 1. SIGUSR1 ends the run once the requests that are due have their answers.
#include <csignal>
#include <future>
#include <iostream>

#include <sys/prctl.h>

#include "base/clock.h"
#include "speed/load/arguments.h"
#include "speed/load/caller.h"

namespace casbook::load {
namespace {

std::atomic<int64_t> run_end_ns = INT64_MAX;

Flow parse_flow(const std::string& name) {
  if (name == "plain") return Flow::plain;
  if (name == "card") return Flow::card;
  if (name == "lookup") return Flow::lookup;
  if (name == "statement") return Flow::statement;
  throw std::runtime_error("the flow must be plain, card, lookup or statement");
}

WorkloadOptions take_workload(Arguments& arguments) {
  const WorkloadOptions usual;
  return {.flow = parse_flow(arguments.take_text("flow")),
          .has_random_ids = arguments.take_number("random_ids", usual.has_random_ids),
          .series = arguments.take_number("series", usual.series),
          .account_count = arguments.take_number("accounts", usual.account_count),
          .open_hold_count = arguments.take_number("open_holds", usual.open_hold_count),
          .refund_age = arguments.take_number("refund_age", usual.refund_age),
          .old_payment_count = arguments.take_number("old_payments", usual.old_payment_count)};
}

Pace take_pace(Arguments& arguments) {
  const Pace usual;
  return {.seconds = arguments.take_number("seconds", usual.seconds),
          .count = arguments.take_number("count", usual.count),
          .batch_max = arguments.take_number("batch", usual.batch_max),
          .rate = arguments.take_number("rate", usual.rate),
          .patience_ms = arguments.take_number("patience_ms", usual.patience_ms),
          .expects_failovers = arguments.take_number("failovers", usual.expects_failovers),
          .end_ns = &run_end_ns};
}

Connector take_connector(Arguments& arguments, uint32_t account_count, const Pace& pace) {
  const std::string target = arguments.take_text("target");
  if (target == "library")
    return make_library_connector(arguments.take_text("book"), arguments.take_text("directory"),
                                  account_count);
  if (target == "tigerbeetle")
    return make_tigerbeetle_connector(arguments.take_text("addresses"), account_count);
  if (target != "gateway")
    throw std::runtime_error("the target must be library, gateway or tigerbeetle");
  // An open loop stands for independent clients, which cannot share a command.
  const bool uses_paybatch = pace.batch_max > 1 && pace.rate == 0;
  return make_gateway_connector({arguments.take_text("endpoint"),
                                 arguments.take_text("password_file"), uses_paybatch,
                                 pace.patience_ms});
}

Tally run_callers(std::deque<Caller>& callers, const Pace& pace) {
  std::vector<std::future<Tally>> runs;
  runs.reserve(callers.size());
  for (Caller& caller : callers)
    runs.push_back(std::async(std::launch::async, &Caller::run, &caller, pace));
  Tally sum;
  for (std::future<Tally>& run : runs) sum.add(run.get());
  return sum;
}

void print_result(const Tally& tally, double seconds, double cpu_seconds) {
  std::cout << "{\"requests\": " << tally.latencies.count();
  const auto print = [](const std::string& key, double value) {
    std::cout << ", \"" << key << "\": " << value;
  };
  print("seconds", seconds);
  print("caller_cpu_seconds", cpu_seconds);
  print("p50_ms", tally.latencies.quantile_ns(0.5) / 1e6);
  print("p99_ms", tally.latencies.quantile_ns(0.99) / 1e6);
  print("max_ms", tally.latencies.max_ns() / 1e6);
  for (const auto& [code, count] : tally.errors) print("retries after " + code, count);
  std::cout << "}" << std::endl;
}

void drive(Arguments arguments) {
  const WorkloadOptions options = take_workload(arguments);
  const Pace pace = take_pace(arguments);
  const auto caller_count = arguments.take_number<uint32_t>("callers", 1);
  const auto warm_up_count = arguments.take_number<uint64_t>("warm_up", 0);
  const Connector connect = take_connector(arguments, options.account_count, pace);
  arguments.reject_rest();
  if (pace.patience_ms != 0 && options.flow != Flow::plain)
    throw std::runtime_error("patience_ms needs the flow plain");
  std::signal(SIGUSR1, [](int) { run_end_ns = base::monotonic_ns(); });
  std::deque<Caller> callers;
  for (uint32_t i = 0; i < caller_count; ++i) callers.emplace_back(options, i, connect());
  run_callers(callers, {.count = warm_up_count,
                        .batch_max = pace.batch_max,
                        .expects_failovers = pace.expects_failovers});
  std::cout << "ready" << std::endl;
  std::cin.get();

  // A reader runs beside a payer, so it cannot predict the balance. Nor can a caller that gives up.
  const bool has_paid =
      (options.flow == Flow::plain || options.flow == Flow::card) && pace.patience_ms == 0;
  const int64_t cents_before = has_paid ? callers.at(0).read_merchant_cents() : 0;
  const int64_t start_ns = base::monotonic_ns();
  const std::clock_t start_cpu = std::clock();
  const Tally tally = run_callers(callers, pace);
  const double seconds = (base::monotonic_ns() - start_ns) / 1e9;
  if (has_paid && callers[0].read_merchant_cents() != cents_before + tally.merchant_cents)
    throw std::runtime_error("the balance of the first merchant does not match the answers");
  print_result(tally, seconds, static_cast<double>(std::clock() - start_cpu) / CLOCKS_PER_SEC);
}

}  // namespace
}  // namespace casbook::load

int main(int argc, char** argv) {
  prctl(PR_SET_TIMERSLACK, 1000);  // The default of 50 us would count as latency in an open loop.
  try {
    casbook::load::drive(casbook::load::Arguments({argv + 1, argv + argc}));
    return 0;
  } catch (const std::exception& error) {
    std::cerr << "bench_load: " << error.what() << "\n";
    return 1;
  }
}
