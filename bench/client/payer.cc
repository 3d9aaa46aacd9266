// The sides of measure.py in C and C++. Each makes the same payments, and prints one number.
//
//   bench_payer BOOK session|c|memory COUNT                     nanoseconds of CPU for a payment
//   bench_payer BOOK batches|durable|threads CALLERS SECONDS    durable payments a second
#include <algorithm>
#include <atomic>
#include <charconv>
#include <thread>

#include <casbook/c_client.h>
#include <casbook/casbook.h>
#include <casbook/client.h>

#include "print_figure.h"

namespace casbook::bench {
namespace {

using Clock = std::chrono::steady_clock;

constexpr uint64_t kAccounts = 1000;

class Orders {
 public:
  Orders() {
    for (uint64_t i = 0; i < kAccounts; ++i) names_.push_back("a" + std::to_string(i));
  }

  const std::vector<std::string>& names() const { return names_; }
  uint64_t id(uint64_t n) const { return first_id_ + n; }
  static uint64_t payer(uint64_t n) { return n % kAccounts; }
  static uint64_t payee(uint64_t n) { return (7 * n + 1) % kAccounts; }

  client::AnyRequest transfer(uint64_t n) const {
    auto made = client::Transfer::payment(std::to_string(id(n)), "EUR");
    made.debit(names_[payer(n)], 1).credit(names_[payee(n)], 1);
    return made;
  }

 private:
  const uint64_t first_id_ = std::chrono::system_clock::now().time_since_epoch().count();
  std::vector<std::string> names_;
};

template <class Pay>
double measure_cpu(uint64_t count, Pay pay) {
  const uint64_t warm_up = count / 10;
  for (uint64_t n = 0; n < warm_up; ++n) pay(n);
  const std::clock_t begun = std::clock();
  for (uint64_t n = 0; n < count; ++n) pay(warm_up + n);
  return 1e9 * static_cast<double>(std::clock() - begun) / CLOCKS_PER_SEC /
         static_cast<double>(count);
}

void expect_ok(int code) {
  if (code != CASBOOK_OK) throw std::runtime_error(casbook_message());
}

// A session of C has looked its accounts up in advance.
double pay_by_session(const char* name, const Orders& orders, uint64_t count) {
  casbook_book* book = nullptr;
  casbook_session* session = nullptr;
  expect_ok(casbook_attach(name, nullptr, &book));
  expect_ok(casbook_session_open(book, &session));
  std::vector<casbook_account> accounts;
  for (const std::string& id : orders.names())
    expect_ok(casbook_find_account(book, id.c_str(), &accounts.emplace_back()));
  const double cpu_ns = measure_cpu(count, [&](uint64_t n) {
    char id[24] = {};
    std::to_chars(id, std::end(id), orders.id(n));
    const casbook_posting postings[] = {{accounts[Orders::payer(n)], CASBOOK_DEBIT, 1},
                                        {accounts[Orders::payee(n)], CASBOOK_CREDIT, 1}};
    const casbook_payment payment{.size = sizeof payment,
                                  .level = CASBOOK_MEMORY,
                                  .id = id,
                                  .postings = postings,
                                  .posting_count = 2};
    casbook_receipt receipt{sizeof receipt};
    expect_ok(casbook_pay(session, &payment, &receipt));
  });
  casbook_session_close(session);
  casbook_detach(book);
  return cpu_ns;
}

double pay_by_c_client(const char* name, const Orders& orders, uint64_t count) {
  const casbook_client_options options{sizeof options, CASBOOK_MEMORY};
  casbook_outcome outcome{sizeof outcome};
  casbook_client* shop = nullptr;
  if (casbook_client_open(name, &options, &shop, &outcome) != CASBOOK_OK)
    throw std::runtime_error(outcome.message);
  const double cpu_ns = measure_cpu(count, [&](uint64_t n) {
    char id[24] = {};
    std::to_chars(id, std::end(id), orders.id(n));
    const casbook_leg legs[] = {
        {sizeof(casbook_leg), CASBOOK_DEBIT, orders.names()[Orders::payer(n)].c_str(), {1}},
        {sizeof(casbook_leg), CASBOOK_CREDIT, orders.names()[Orders::payee(n)].c_str(), {1}}};
    const casbook_transfer order{
        .size = sizeof order, .id = id, .ledger = "EUR", .postings = legs, .posting_count = 2};
    const casbook_client_request request{
        .size = sizeof request, .type = CASBOOK_TRANSFER, .transfers = &order};
    if (casbook_client_call(shop, &request, nullptr, &outcome) != CASBOOK_OK)
      throw std::runtime_error(outcome.message);
  });
  casbook_client_free(shop);
  return cpu_ns;
}

double pay_by_client(const char* name, const Orders& orders, uint64_t count) {
  client::Client shop = *client::Client::open(name, {.level = Level::memory});
  return measure_cpu(count, [&](uint64_t n) { *shop.call(orders.transfer(n)); });
}

// The next three return the number of payments.
uint64_t pay_in_batches(const char* name, const Orders& orders, uint64_t size,
                        Clock::time_point end) {
  Book book = *Book::attach(name);
  Session session = *book.open_session(Level::memory);
  std::vector<Account> accounts;
  for (const std::string& id : orders.names())
    accounts.push_back(*book.find_account(*AccountId::parse(id)));
  std::vector<Payment> batch;
  std::vector<Result<Receipt>> answers(size, Code::outcome_unknown);
  uint64_t paid = 0;
  for (uint64_t n = 0; Clock::now() < end; batch.clear()) {
    for (; batch.size() < size; ++n)
      batch.emplace_back(PaymentId{ExternalId::of_number(orders.id(n))})
          .debit(accounts[Orders::payer(n)], 1)
          .credit(accounts[Orders::payee(n)], 1);
    session.pay_batch(batch, answers, {Level::durable, std::chrono::seconds(30)});
    const auto count =
        static_cast<uint64_t>(std::ranges::count_if(answers, [](auto& one) { return !!one; }));
    if (count < size) std::this_thread::sleep_for(std::chrono::milliseconds(1));  // backpressure
    paid += count;
  }
  return paid;
}

uint64_t pay_by_tags(const char* name, const Orders& orders, uint64_t callers,
                     Clock::time_point end) {
  client::Client shop = *client::Client::open(name);
  uint64_t sent = 0;
  const auto send = [&] {
    if (const auto ended = shop.submit(orders.transfer(sent), sent))
      throw BadResultAccess(ended->error());
    ++sent;
  };
  for (uint64_t i = 0; i < callers; ++i) send();
  for (uint64_t paid = 0; paid < sent;) {
    const bool goes_on = Clock::now() < end;
    for (const client::Completed& ended : shop.collect(std::chrono::seconds(1))) {
      *ended.outcome;
      ++paid;
      if (goes_on) send();
    }
  }
  return sent;
}

uint64_t pay_by_threads(const char* name, const Orders& orders, uint64_t callers,
                        Clock::time_point end) {
  client::Client shop = *client::Client::open(name);
  std::atomic<uint64_t> sent = 0;
  std::vector<std::jthread> threads(callers);
  for (std::jthread& thread : threads)
    thread = std::jthread([&] {
      while (Clock::now() < end) *shop.call(orders.transfer(sent++));
    });
  threads.clear();
  return sent;
}

double measure(std::span<char*> words) {
  const std::string way = words.size() > 3 ? words[2] : "";
  const Orders orders;
  if (way == "session") return pay_by_session(words[1], orders, std::stoull(words[3]));
  if (way == "c") return pay_by_c_client(words[1], orders, std::stoull(words[3]));
  if (way == "memory") return pay_by_client(words[1], orders, std::stoull(words[3]));
  if (words.size() != 5) throw std::invalid_argument("usage: see bench/client/payer.cc");
  const auto pay = [&](uint64_t callers, Clock::time_point end) {
    if (way == "batches") return pay_in_batches(words[1], orders, callers, end);
    if (way == "threads") return pay_by_threads(words[1], orders, callers, end);
    return pay_by_tags(words[1], orders, callers, end);
  };
  const auto begun = Clock::now();
  const uint64_t paid =
      pay(std::stoull(words[3]), begun + std::chrono::seconds(std::stoi(words[4])));
  return static_cast<double>(paid) / std::chrono::duration<double>(Clock::now() - begun).count();
}

}  // namespace
}  // namespace casbook::bench

int main(int argc, char** argv) {
  return casbook::bench::print_figure(casbook::bench::measure, {argv, argv + argc});
}
