// Usage: session_calls DIRECTORY BOOK CALL. Makes a call that only Book and Session have, and
// prints its answer. After an error it prints that, and exits with 1. The calls are:
//
//   save ID FILE              writes the lookup of a payment, and prints its incarnation
//   refund ID FILE            refunds 10 of the payment in the file, under this ID
//   refund-bare ID FILE       does the same without the payment's incarnation
//   wait POSITION             waits until the position is durable
//   history ACCOUNT POSITION  prints the IDs of the account's payments from that position on
//   lease NAME                holds a lease without a value until the process is killed
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <print>
#include <string>
#include <type_traits>
#include <vector>

#include <casbook/casbook.h>

namespace {

using namespace casbook;

constexpr std::chrono::seconds kTimeout{60};

static_assert(std::is_trivially_copyable_v<PaymentInfo>);

template <class T>
T must(Result<T>&& result) {
  if (!result) {
    const Error& error = result.error();
    std::println("position={} {}", error.position, error.message());
    std::exit(1);
  }
  if constexpr (!std::is_void_v<T>) return std::move(*result);
}

void save(const Book& book, const PaymentId& id, const std::string& path) {
  const PaymentInfo payment = must(book.lookup(id));
  std::ofstream(path).write(reinterpret_cast<const char*>(&payment), sizeof payment);
  std::println("{:016x}", payment.incarnation);
}

void refund(Book& book, const PaymentId& id, const std::string& path, bool has_incarnation) {
  PaymentInfo original;
  if (!std::ifstream(path).read(reinterpret_cast<char*>(&original), sizeof original)) std::abort();
  if (!has_incarnation) original.incarnation = 0;
  Session session = must(book.open_session());
  must(session.refund({original.id, 10, original}, Payment(id), {Level::durable, kTimeout}));
}

void print_history(const Book& book, const AccountId& id, Position from) {
  for (const HistoryLine& line : must(book.history(must(book.find_account(id)), from, 100'000)))
    std::println("{}", line.payment.id.value.text());
}

void hold_lease(Book& book, const std::string& name) {
  Session session = must(book.open_session());
  must(session.try_acquire(name, {.ttl = std::chrono::hours(1)}));
  std::println("holding");
  std::fflush(stdout);
  pause();
}

}  // namespace

int main(int count, char** arguments) {  // NOLINT(bugprone-exception-escape)
  const std::vector<std::string> words(arguments, arguments + count);
  Book book = must(Book::attach(words.at(2), words.at(1)));
  const std::string& call = words.at(3);
  if (call == "save")
    save(book, *PaymentId::parse(words.at(4)), words.at(5));
  else if (call == "refund" || call == "refund-bare")
    refund(book, *PaymentId::parse(words.at(4)), words.at(5), call == "refund");
  else if (call == "wait")
    must(book.wait({std::stoull(words.at(4))}, Level::durable, kTimeout));
  else if (call == "history")
    print_history(book, *AccountId::parse(words.at(4)), {std::stoull(words.at(5))});
  else if (call == "lease")
    hold_lease(book, words.at(4));
  else
    return 2;
}
