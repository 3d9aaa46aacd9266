// Makes one call that only Book and Session have, in the book "till". Prints the answer, or prints
// the error and exits with 1.
//
//   session_calls DIRECTORY save ID FILE    writes the lookup of a payment, and prints its incarnation
//   session_calls DIRECTORY refund ID FILE  refunds 10 of the payment in the file, under this ID
//   session_calls DIRECTORY refund-bare ID FILE  does that without the payment's incarnation
//   session_calls DIRECTORY wait POSITION
//   session_calls DIRECTORY history ACCOUNT POSITION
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
T must(Result<T> result) {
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

}  // namespace

int main(int count, char** arguments) {  // NOLINT(bugprone-exception-escape)
  const std::vector<std::string> words(arguments, arguments + count);
  Book book = must(Book::attach("till", words.at(1)));
  const std::string& call = words.at(2);
  if (call == "save")
    save(book, *PaymentId::parse(words.at(3)), words.at(4));
  else if (call == "refund" || call == "refund-bare")
    refund(book, *PaymentId::parse(words.at(3)), words.at(4), call == "refund");
  else if (call == "wait")
    must(book.wait({std::stoull(words.at(3))}, Level::durable, kTimeout));
  else if (call == "history")
    print_history(book, *AccountId::parse(words.at(3)), {std::stoull(words.at(4))});
  else
    return 2;
}
