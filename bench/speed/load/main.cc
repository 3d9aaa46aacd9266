// Puts a ledger under load for bench/speed/ledger.py.
//
//   bench_load target=client book=NAME|URL directory=DIR flow=FLOW [KEY=NUMBER]...
//   bench_load target=library book=NAME directory=DIR flow=FLOW [KEY=NUMBER]...
//   bench_load target=gateway endpoint=LIST password_file=FILE flow=FLOW [KEY=NUMBER]...
//   bench_load target=tigerbeetle addresses=LIST flow=FLOW [KEY=NUMBER]...
//
// It warms up, prints "ready", and waits for a line on its standard input. It then runs, prints one
// line of JSON, and waits for the end of that input. Counts and rates apply to each caller. A wrong
// answer makes the exit status 1. SIGUSR1 ends the run once the due requests have their answers.
#include <csignal>
#include <cstdlib>
#include <ctime>
#include <future>
#include <iostream>
#include <limits>
#include <optional>

#include <sys/prctl.h>

#include "base/clock.h"
#include "speed/load/arguments.h"
#include "speed/load/caller.h"

namespace casbook::load {
namespace {

std::atomic<int64_t> run_end_ns = INT64_MAX;

Flow parse_flow(const std::string& name) {
  const std::map<std::string, Flow> flows = {
      {"plain", Flow::plain},        {"purchase", Flow::purchase}, {"fee", Flow::fee},
      {"card", Flow::card},          {"steps", Flow::steps},       {"lookup", Flow::lookup},
      {"statement", Flow::statement}};
  if (!flows.contains(name)) throw std::runtime_error("unknown flow " + name);
  return flows.at(name);
}

WorkloadOptions take_workload(Arguments& arguments) {
  const WorkloadOptions usual;
  return {.flow = parse_flow(arguments.take_text("flow")),
          .has_random_ids = arguments.take_number("random_ids", usual.has_random_ids),
          .series = arguments.take_number("series", usual.series),
          .caller_count = arguments.take_number("callers", usual.caller_count),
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
          .window = arguments.take_number("window", usual.window),
          .rate = arguments.take_number("rate", usual.rate),
          .patience_ms = arguments.take_number("patience_ms", usual.patience_ms),
          .expects_failovers = arguments.take_number("failovers", usual.expects_failovers),
          .end_ns = &run_end_ns};
}

Connector take_connector(Arguments& arguments, uint32_t account_count, const Pace& pace) {
  const std::string target = arguments.take_text("target");
  if (target == "client")
    return make_client_connector(arguments.take_text("book"), arguments.take_text("directory"));
  if (target == "library")
    return make_library_connector(arguments.take_text("book"), arguments.take_text("directory"),
                                  account_count);
  if (target == "tigerbeetle")
    return make_tigerbeetle_connector(arguments.take_text("addresses"), account_count,
                                      arguments.take_number("references", false));
  if (target != "gateway")
    throw std::runtime_error("the target must be client, library, gateway or tigerbeetle");
  // An open loop stands for independent clients, which cannot share a command.
  const bool uses_paybatch = pace.batch_max > 1 && pace.rate == 0;
  return make_gateway_connector({arguments.take_text("endpoint"),
                                 arguments.take_text("password_file"), uses_paybatch,
                                 pace.patience_ms});
}

Tally run_callers(std::deque<Caller>& callers, const Pace& pace) {
  if (callers.size() == 1) return callers[0].run(pace);
  std::vector<std::future<Tally>> runs;
  runs.reserve(callers.size());
  for (Caller& caller : callers)
    runs.push_back(std::async(std::launch::async, &Caller::run, &caller, pace));
  Tally sum;
  for (std::future<Tally>& run : runs) sum.add(run.get());
  return sum;
}

// With a window, the callers take turns, because they may share the tags of one client. They have
// several turns each, so that their old captures are equally old.
Tally warm_up(std::deque<Caller>& callers, const Pace& pace) {
  if (pace.window == 0 || callers.size() == 1) return run_callers(callers, pace);
  constexpr uint64_t kTurns = 8;
  Pace turn = pace;
  turn.count = (pace.count + kTurns - 1) / kTurns;
  Tally sum;
  for (uint64_t i = 0; i < kTurns; ++i)
    for (Caller& caller : callers) sum.add(caller.run(turn));
  return sum;
}

// bench/speed/instructions.py counts between the two calls of this function.
[[gnu::noinline]] double read_process_cpu_seconds() {
  return static_cast<double>(std::clock()) / CLOCKS_PER_SEC;
}

struct Run {
  Tally tally;
  double seconds = 0;
  double cpu_seconds = 0;
  std::optional<int64_t> balance_cents{};  // of the first merchant, at the end
};

Run measure_run(std::deque<Caller>& callers, const Pace& pace, bool checks_balance) {
  const int64_t cents_before = checks_balance ? callers[0].read_merchant_cents() : 0;
  const int64_t start_ns = base::monotonic_ns();
  const double start_cpu_seconds = read_process_cpu_seconds();
  Run run{run_callers(callers, pace)};
  run.cpu_seconds = read_process_cpu_seconds() - start_cpu_seconds;
  run.seconds = (base::monotonic_ns() - start_ns) / 1e9;
  if (!checks_balance) return run;
  run.balance_cents = callers[0].read_merchant_cents();
  if (run.balance_cents != cents_before + run.tally.merchant_cents)
    throw std::runtime_error("the balance of the first merchant does not match the answers");
  return run;
}

void print_result(const Run& run, const Tally& warm) {
  const workload::Histogram& latencies = run.tally.latencies;
  std::cout << "{\"requests\": " << latencies.count();
  const auto print = [](const std::string& key, auto value) {
    std::cout << ", \"" << key << "\": " << value;
  };
  print("warm_up_requests", warm.latencies.count());
  print("merchant_cents", warm.merchant_cents + run.tally.merchant_cents);
  if (run.balance_cents) print("balance_cents", *run.balance_cents);
  print("seconds", run.seconds);
  print("caller_cpu_seconds", run.cpu_seconds);
  print("p50_ms", latencies.quantile_ns(0.5) / 1e6);
  print("p99_ms", latencies.quantile_ns(0.99) / 1e6);
  print("max_ms", latencies.max_ns() / 1e6);
  for (const auto& [code, count] : run.tally.errors) print("retries after " + code, count);
  std::cout << "}" << std::endl;
}

void drive(Arguments arguments, std::deque<Caller>& callers) {
  const WorkloadOptions options = take_workload(arguments);
  const Pace pace = take_pace(arguments);
  const Pace warm_up_pace{.count = arguments.take_number<uint64_t>("warm_up", 0),
                          .batch_max = pace.batch_max,
                          .window = arguments.take_number("warm_up_window", pace.window),
                          .expects_failovers = pace.expects_failovers};
  // Beside another payer, a process cannot predict the balance. Nor can a caller that gives up.
  const bool is_reader = options.flow == Flow::lookup || options.flow == Flow::statement;
  const bool checks_balance = arguments.take_number("alone", !is_reader) && pace.patience_ms == 0;
  const Connector connect = take_connector(arguments, options.account_count, pace);
  arguments.reject_rest();
  if (options.caller_count == 0 || options.caller_count > kCallersMax)
    throw std::runtime_error("callers must be between 1 and " + std::to_string(kCallersMax));
  if (pace.patience_ms != 0 && options.flow != Flow::plain)
    throw std::runtime_error("patience_ms needs the flow plain");
  if (pace.window != 0 && options.caller_count > 1)
    throw std::runtime_error("a window needs a single caller");
  std::signal(SIGUSR1, [](int) { run_end_ns = base::monotonic_ns(); });
  for (uint32_t i = 0; i < options.caller_count; ++i) callers.emplace_back(options, i, connect());
  const Tally warm = warm_up(callers, warm_up_pace);
  std::cout << "ready" << std::endl;
  std::cin.get();
  print_result(measure_run(callers, pace, checks_balance), warm);
  std::cin.ignore(std::numeric_limits<std::streamsize>::max());
}

}  // namespace
}  // namespace casbook::load

int main(int argc, char** argv) {
  prctl(PR_SET_TIMERSLACK, 1000);  // The default of 50 us would count as latency in an open loop.
  std::deque<casbook::load::Caller> callers;
  try {
    casbook::load::drive(casbook::load::Arguments({argv + 1, argv + argc}), callers);
    return 0;
  } catch (const std::exception& error) {
    std::cerr << "bench_load: " << error.what() << "\n";
    std::_Exit(1);  // A client's thread may still be answering the callers' open requests.
  }
}
