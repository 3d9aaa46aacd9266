// Holds leases and accounts by their handles while the daemon of the book "till" resizes it.
// Usage: resized_holder DIRECTORY, with casbook in PATH. Prints "ok", or what has failed.
#include <cstdio>
#include <cstdlib>

#include <casbook/casbook.h>

namespace {

using namespace casbook;

void expect(bool holds, const char* what) {
  if (holds) return;
  std::fprintf(stderr, "failed: %s\n", what);
  std::exit(1);
}

template <class T>
T must(Result<T> result, const char* what) {
  expect(static_cast<bool>(result), what);
  return std::move(*result);
}

}  // namespace

int main(int argc, char** argv) {
  expect(argc == 2, "one argument");
  Book book = must(Book::attach("till", argv[1]), "attach");
  Session session = must(book.open_session(Level::memory), "open a session");
  const Account bank = must(book.find_account(*AccountId::parse("bank")), "find bank");
  const Account alice = must(book.find_account(*AccountId::parse("alice")), "find alice");
  const auto pay = [&](const char* id, const Lease& lease) {
    return session.pay(Payment(*PaymentId::parse(id)).debit(bank, 1).credit(alice, 1).guard(lease));
  };
  // These two share a token.
  const std::string_view names[] = {"one", "two"};
  const auto grants =
      must(session.wait_acquire_all(names, {.ttl = std::chrono::hours(1)}), "acquire");
  const Lease one = grants[0].lease, two = grants[1].lease;

  expect(std::system("casbook resize till --accounts 3000 --leases 999") == 0, "resize");
  must(pay("a", one), "pay under an old handle");
  must(session.renew(two, std::chrono::hours(1)), "renew an old handle");
  must(session.release(one), "release an old handle");
  expect(!book.lease("one") && book.lease("two"), "only the named lease is released");
  expect(!pay("b", one), "a released lease guards nothing");
  must(session.try_acquire("one"), "acquire again");
  expect(!pay("c", one), "an old token guards nothing");
  must(pay("d", two), "pay under the other handle");
  expect(must(book.balance(alice), "read a balance").available == 2, "two payments were made");
  std::puts("ok");
}
