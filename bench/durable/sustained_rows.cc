#include "durable/sustained_rows.h"

#include <fstream>

#include "durable/latencies.h"
#include "served/served_book.h"
#include "spread.h"
#include "table.h"

namespace casbook::bench {
namespace {

constexpr size_t kSustainedBatch = 8189;
constexpr uint64_t kSustainedSeries = 50;
constexpr int kTurnsInMemory = 3;
// One caller must not fill the window of a second, even with few accounts.
constexpr uint64_t kSustainedIdsMin = 8'000'000;

struct SustainedRun {
  uint64_t payments = 0;
  double seconds = 0;
  Latencies batches;  // from the first payment of a batch until its last has reached the level

  double rate() const { return static_cast<double>(payments) / seconds; }
};

// One caller, who commits a batch while the previous one is being synced.
SustainedRun pay_overlapping(Book& book, const std::vector<Account>& accounts, uint64_t series,
                             double seconds, Level level) {
  Session session = must(book.open_session());
  Random random(series);
  std::vector<Payment> payments(kSustainedBatch, Payment(PaymentId{}));
  std::vector<Result<Receipt>> results(kSustainedBatch, Receipt{});
  SustainedRun run;
  Position previous{};
  int64_t previous_begun_ns = 0;
  const auto await_previous = [&] {
    if (previous.value == 0) return;
    must(book.wait(previous, level, std::chrono::minutes(1)));
    run.batches.add(now_ns() - previous_begun_ns);
  };
  const int64_t start_ns = now_ns();
  for (int64_t begun_ns = start_ns; static_cast<double>(begun_ns - start_ns) < seconds * 1e9;
       begun_ns = now_ns()) {
    for (Payment& payment : payments) payment = transfer(accounts, random, series, ++run.payments);
    session.pay_batch(payments, results);
    for (const Result<Receipt>& result : results)
      if (!result) must(result);
    await_previous();
    previous = results.back()->position;
    previous_begun_ns = begun_ns;
    // Tells the daemon that a caller wants this batch, without waiting for it.
    (void)book.wait(previous, level, std::chrono::milliseconds(0));
  }
  await_previous();
  run.seconds = static_cast<double>(now_ns() - start_ns) / 1e9;
  return run;
}

double measure_in_memory(const ServedShape& shape, double seconds) {
  const std::string name = own_name();
  Book book = must(Book::create(name, book_options(shape.accounts + 1, shape.payments)));
  const DestroyedAtEnd end(name);
  Session session = must(book.open_session());
  const std::vector<Account> accounts = open_accounts(session, shape.accounts);
  std::vector<double> rates;
  for (uint64_t turn = 0; turn < kTurnsInMemory; ++turn)
    rates.push_back(
        pay_overlapping(book, accounts, kSustainedSeries + turn, seconds, Level::memory).rate());
  return median(rates);
}

// Returns what the process has sent to the disk, zeroed segments and checkpoints included.
double read_bytes_written(pid_t process) {
  std::ifstream file("/proc/" + std::to_string(process) + "/io");
  double bytes = 0;
  for (std::string name; file >> name >> bytes;)
    if (name == "write_bytes:") return bytes;
  return 0;
}

}  // namespace

bool print_sustained(const Place& place, const Effort& effort) {
  const double seconds = 120 * effort.seconds;
  ServedShape shape{.accounts = 10 * effort.accounts, .payments = effort.payments};
  shape.has_default_checkpoints = true;
  shape.payments = std::max(shape.payments, kSustainedIdsMin);
  Table table({"one caller, batches of 8,189", "in memory", "durable", "ratio",
               "disk bytes per payment", "batch p50", "p99.9", "p99.9 to p50"});
  for (const bool has_archive : {false, true}) {
    const double in_memory = measure_in_memory(shape, seconds / 20);
    shape.has_archive = has_archive;
    ServedBook book(place.folder(has_archive ? "archived" : "sustained"), shape);
    if (const std::string why = book.serve(); !why.empty()) {
      std::fprintf(stderr, "bench_durable: %s\n", why.c_str());
      return false;
    }
    book.fill();
    const double bytes_before = read_bytes_written(book.daemon());
    SustainedRun run =
        pay_overlapping(book.book(), book.accounts(), kSustainedSeries, seconds, Level::durable);
    const double bytes = read_bytes_written(book.daemon()) - bytes_before;
    const double p50 = run.batches.p50();
    const double p999 = run.batches.us_at(0.999);
    table.add({has_archive ? "with the archive" : "without the archive", per_second(in_memory),
               per_second(run.rate()), figure(run.rate() / in_memory),
               figure(bytes / static_cast<double>(run.payments)), microseconds(p50),
               microseconds(p999), figure(p999 / p50)});
  }
  table.print();
  return true;
}

}  // namespace casbook::bench
