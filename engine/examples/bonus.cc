// Pays a thousand bonuses in the manual's example book. They are under way together, and a lease
// guards them.
#include <casbook/client.h>

#include <iostream>

using namespace casbook::client;

int main() try {
  Client shop = *Client::open("shop");  // Dereferencing an error throws.
  *shop.call(OpenAccount{"staff", "EUR"});
  const HeldLease lease = *shop.call(AcquireLease{"bonus-run"});

  int ended = 0;
  const auto report = [&](uint64_t tag, const Resolved<AnyAnswer>& outcome) {
    if (!outcome) std::cout << "bonus-" << tag << ": " << outcome.error().message() << '\n';
    if (outcome.must_retry()) std::cout << "send bonus-" << tag << " again later\n";
    ++ended;
  };
  for (uint64_t tag = 0; tag < 1000; ++tag) {
    auto bonus = Transfer::payment("bonus-" + std::to_string(tag), "EUR");
    bonus.debit("bank", 5).credit("staff", 5).guard(lease);
    if (const auto at_once = shop.submit(bonus, tag)) report(tag, *at_once);
  }
  while (ended < 1000)
    for (const auto& [tag, outcome] : shop.collect(std::chrono::seconds(1))) report(tag, outcome);

  *shop.call(ReleaseLease{lease});
  std::cout << shop.call(ReadAccount{"staff"})->available << " cents\n";
} catch (const std::exception& failure) {
  std::cerr << failure.what() << '\n';
  return 1;
}
