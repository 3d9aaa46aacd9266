// One caller that makes durable payments with UUIDv7 IDs in a book that is already served.
//
//   bench_caller ACCOUNTS BATCH MILLISECONDS library BOOK DIRECTORY
//   bench_caller ACCOUNTS BATCH MILLISECONDS gateway IP PORT PASSWORD_FILE
//
// The accounts have the IDs 1 to ACCOUNTS and the ledger EUR. One batch is in flight at a time.
// Prints one line of JSON. Exit status: 0 measured, 1 failed, 2 wrong usage.
#include <charconv>
#include <cstdio>
#include <fstream>

#include <unistd.h>

#include "durable/latencies.h"
#include "own_book.h"
#include "speed/batch_payer.h"
#include "speed/gateway_client.h"

namespace casbook::bench {
namespace {

struct Demand {
  uint32_t accounts;
  uint32_t batch;
  double seconds;
  uint64_t series = static_cast<uint64_t>(getpid());
};

[[noreturn]] void exit_with_usage() {
  std::fputs(
      "usage: bench_caller ACCOUNTS BATCH MILLISECONDS library BOOK DIRECTORY\n"
      "       bench_caller ACCOUNTS BATCH MILLISECONDS gateway IP PORT PASSWORD_FILE\n",
      stderr);
  _exit(2);
}

template <class Number>
Number parse_at_least(Number least, std::string_view text) {
  Number number = 0;
  const auto [end, error] = std::from_chars(text.begin(), text.end(), number);
  if (error != std::errc{} || end != text.end() || number < least) exit_with_usage();
  return number;
}

BatchRun pay_through_library(const Demand& demand, const char* name, const char* directory) {
  Book book = must(Book::attach(name, directory));
  std::vector<Account> accounts;
  for (uint64_t id = 1; id <= demand.accounts; ++id)
    accounts.push_back(must(book.find_account({ExternalId::of_number(id)})));
  const BatchLoad load{.shape = {.id = IdStyle::uuid7_text},
                       .batch = demand.batch,
                       .is_pipelined = false,
                       .series = demand.series};
  return pay_in_batches(book, accounts, load, after_seconds(demand.seconds));
}

BatchRun pay_through_gateway(const Demand& demand, const char* ip, uint16_t port,
                             const char* password_file) {
  std::string password;
  if (!(std::ifstream(password_file) >> password)) exit_with_usage();
  GatewayClient client(ip, port, demand.accounts, demand.series);
  client.log_in(password);
  BatchRun run;
  Latencies latencies;
  const int64_t start_ns = now_ns();
  while (run.seconds < demand.seconds) {
    latencies.time([&] { client.pay(demand.batch); });
    run.payments += demand.batch;
    run.seconds = static_cast<double>(now_ns() - start_ns) / 1e9;
  }
  run.p50_us = latencies.p50();
  run.p99_us = latencies.p99();
  return run;
}

BatchRun pay_as_asked(std::span<char*> words) {
  const bool uses_library = words.size() == 7 && std::string_view(words[4]) == "library";
  const bool uses_gateway = words.size() == 8 && std::string_view(words[4]) == "gateway";
  if (!uses_library && !uses_gateway) exit_with_usage();
  const Demand demand{.accounts = parse_at_least<uint32_t>(3, words[1]),
                      .batch = parse_at_least<uint32_t>(1, words[2]),
                      .seconds = parse_at_least<uint32_t>(1, words[3]) / 1e3};
  if (uses_library) return pay_through_library(demand, words[5], words[6]);
  return pay_through_gateway(demand, words[5], parse_at_least<uint16_t>(1, words[6]), words[7]);
}

}  // namespace
}  // namespace casbook::bench

int main(int argc, char** argv) {
  const auto run = casbook::bench::pay_as_asked({argv, argv + argc});
  std::printf("{\"payments\": %.0f, \"seconds\": %f, \"p50_us\": %f, \"p99_us\": %f}\n",
              static_cast<double>(run.payments), run.seconds, run.p50_us, run.p99_us);
}
