#include "durable/engine_rows.h"

#include <algorithm>
#include <cstring>
#include <thread>

#include "base/assert.h"
#include "durable/latencies.h"
#include "spread.h"

namespace casbook::bench {
namespace {

constexpr auto kPatience = std::chrono::seconds(60);
// Never used before in this run, whoever asks.
uint64_t next_series() {
  static uint64_t series = 100;
  return ++series;
}

void pin_daemon(const ServedBook& book, int core) { pin_process(book.daemon(), core); }

// Commits a batch, then waits for its last position where a level is asked for.
uint64_t pay_batches(Book& book, const std::vector<Account>& accounts, uint64_t series,
                     int64_t until_ns, Level level, uint64_t count_max) {
  Session session = must(book.open_session(Level::memory));
  Random random(series);
  std::vector<Payment> payments(kInFlight, Payment(PaymentId{}));
  std::vector<Result<Receipt>> answers(kInFlight, Receipt{});
  uint64_t made = 0;
  while (now_ns() < until_ns && made < count_max) {
    for (Payment& payment : payments) payment = transfer(accounts, random, series, ++made);
    session.pay_batch(payments, answers);
    Position last{};
    for (auto& answer : answers) last = must(answer).position;
    if (level != Level::memory) must(book.wait(last, level, kPatience));
  }
  return made;
}

// Payments per second of all callers, who stop early once they have made about `count_max`.
double run_group(Book& book, const std::vector<Account>& accounts, double seconds, Level level,
                 uint64_t count_max = UINT64_MAX) {
  uint64_t made[kCallers] = {};
  const int64_t start = now_ns();
  const int64_t until = start + static_cast<int64_t>(seconds * 1e9);
  std::vector<std::thread> threads;
  for (uint64_t& count : made)
    threads.emplace_back([&, series = next_series()] {
      count = pay_batches(book, accounts, series, until, level, count_max / kCallers);
    });
  for (std::thread& thread : threads) thread.join();
  uint64_t sum = 0;
  for (const uint64_t count : made) sum += count;
  return static_cast<double>(sum) * 1e9 / static_cast<double>(now_ns() - start);
}

// The same shape without a daemon: what `memory` payments cost by themselves.
struct PlainBook {
  explicit PlainBook(const Effort& effort)
      : name(own_name()),
        book(must(Book::create(name, book_options(effort.accounts + 1, effort.payments)))) {
    Session session = must(book.open_session(Level::memory));
    accounts = open_accounts(session, effort.accounts);
  }
  std::string name;
  Book book;
  DestroyedAtEnd end{name};
  std::vector<Account> accounts;
};

}  // namespace

// Alternates between synced blocks and payments, so that a drift of the disk affects both.
void add_one_caller_rows(const std::string& what, const Effort& effort, ServedBook& book,
                         SyncedFile& file, Table& table) {
  CASBOOK_ASSERT(effort.blocks > 0 && effort.rounds > 0);
  Session session = must(book.book().open_session(Level::memory));
  const uint64_t series = next_series();
  Random random(series);
  const Blocks block(kBlockBytes);
  Latencies syncs;
  Latencies payments;
  for (uint32_t turn = 0; turn < effort.blocks; ++turn) {
    for (uint32_t i = 0; i < effort.rounds; ++i) {
      const uint64_t content = random.next();
      std::memcpy(block.data(), &content, sizeof(content));
      syncs.time([&] { file.write_and_sync_in_this_thread(block.data(), kBlockBytes); });
    }
    for (uint32_t i = 0; i < effort.rounds; ++i) {
      const Payment payment = transfer(book.accounts(), random, series, payments.count());
      payments.time([&] { must(session.pay(payment, Level::durable, kPatience)); });
    }
  }
  add_compared(table, what + ", beside one synced block, p50", microseconds(syncs.p50()),
               microseconds(payments.p50()), payments.p50() / syncs.p50());
  add_compared(table, "the same, p99", microseconds(syncs.p99()), microseconds(payments.p99()),
               payments.p99() / syncs.p99());
}

void print_one_voter(const Effort& effort, ServedBook& alone, ServedBook& voter) {
  Latencies times[2];
  std::vector<double> rates[2];
  ServedBook* const books[] = {&alone, &voter};
  Random random(9);
  for (uint32_t block = 0; block < 2 * effort.blocks; ++block) {
    ServedBook& book = *books[block % 2];
    pin_daemon(book, kDaemonCore);
    const Pinned pinned(kCallerCore);
    Session session = must(book.book().open_session(Level::memory));
    for (uint64_t series = next_series(), i = 0; i < effort.rounds; ++i)
      times[block % 2].time([&] {
        must(session.pay(transfer(book.accounts(), random, series, i), Level::durable, kPatience));
      });
  }
  for (uint32_t block = 0; block < std::max(2u, effort.blocks / 4 * 2); ++block) {
    ServedBook& book = *books[block % 2];
    pin_daemon(book, -1);
    rates[block % 2].push_back(
        run_group(book.book(), book.accounts(), effort.seconds, Level::durable));
  }
  Table table({"durable", "alone", "one voter"});
  table.add({"one caller, p50", microseconds(times[0].p50()), microseconds(times[1].p50())});
  table.add({"4 callers with 1,024 in flight each", per_second(median(rates[0])),
             per_second(median(rates[1]))});
  table.print();
}

void add_group_rows(const Effort& effort, ServedBook& book, Table& table) {
  std::vector<double> rates, memory, ratios;
  for (uint32_t block = 0; block < std::max(2u, effort.blocks / 4); ++block) {
    rates.push_back(run_group(book.book(), book.accounts(), effort.seconds, Level::durable));
    PlainBook plain(effort);
    memory.push_back(
        run_group(plain.book, plain.accounts, effort.seconds, Level::memory, effort.payments / 2));
    ratios.push_back(rates.back() / memory.back());
  }
  add_compared(table, "4 callers with 1,024 payments in flight each, beside the same in memory",
               per_second(median(memory)), per_second(median(rates)), median(ratios));
}

}  // namespace casbook::bench
