// Creates a book without a daemon, and sends one payment twice through a session. The money moves
// once. Usage: session DIRECTORY NAME
#include <casbook/casbook.h>

#include <iostream>

using namespace casbook;

int main(int argc, char** argv) {
  if (argc != 3) {
    std::cerr << "usage: session DIRECTORY NAME\n";
    return 2;
  }
  try {
    Book book = *Book::create(argv[2], {.directory = argv[1], .accounts = 16});
    Session session = *book.open_session();
    const LedgerInfo euro = *session.open_ledger("EUR", 2);

    // Money enters through an account without a lower limit. Alice cannot go below zero.
    const Account bank =
        *session.open_account(*AccountId::parse("bank"), {.ledger = "EUR", .limits = kNoLimits});
    const Account alice = *session.open_account(*AccountId::parse("alice"), {.ledger = "EUR"});

    const Grant grant = *session.try_acquire("top-ups", {.ttl = std::chrono::seconds(30)});
    Payment payment(*PaymentId::parse("top-up-1"));
    payment.debit(bank, 250).credit(alice, 250).guard(grant.lease);  // minor units: 2.50
    for (int i = 0; i < 2; ++i) {
      const Receipt receipt = *session.pay(payment);
      std::cout << (receipt.replayed ? "replayed" : "paid") << '\n';
    }

    std::cout << "available: " << format_amount(book.balance(alice)->available, euro.scale) << '\n';
    return session.release(grant.lease) ? 0 : 1;
  } catch (const BadResultAccess& failure) {
    std::cerr << failure.what() << '\n';
    return 1;
  }
}
