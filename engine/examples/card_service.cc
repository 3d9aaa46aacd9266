// A card service. Run it as `card_service BOOK_OR_URL CUSTOMERS ORDERS`.
#include <casbook/client.h>

#include <future>
#include <iostream>

using namespace casbook::client;

struct CardService {
  Client client;

  Resolved<Paid> authorize(const std::string& order, const std::string& card, int64_t cents) {
    auto hold = Transfer::hold(order + "-auth", "EUR", std::chrono::days(7));
    return client.call(hold.debit(card, cents));
  }

  Resolved<Paid> capture(const std::string& order, const std::string& card, int64_t cents) {
    const int64_t fee = cents / 50;
    auto sale = Transfer::capture(order + "-sale", "EUR", order + "-auth");
    return client.call(sale.debit(card, cents).credit("shop", cents - fee).credit("fees", fee));
  }

  Resolved<Paid> refund(const std::string& order, const std::string& card, int64_t cents) {
    auto refund = Transfer::refund(order + "-refund", "EUR", order + "-sale");
    return client.call(refund.debit("shop", cents).credit(card, cents));
  }
};

// Dereferencing an outcome throws unless it is paid.
void shop(CardService* service, const std::string& customer, int orders) {
  for (int k = 0; k < orders; ++k) {
    const std::string order = "order-" + customer + "-" + std::to_string(k);
    *service->authorize(order, "card-" + customer, 1000);
    *service->capture(order, "card-" + customer, 800);
    *service->refund(order, "card-" + customer, 100);
  }
}

int main(int argc, char** argv) try {
  if (argc != 4) throw std::invalid_argument("usage: card_service BOOK_OR_URL CUSTOMERS ORDERS");
  CardService service{*Client::open(argv[1])};
  std::vector<std::future<void>> customers(std::stoul(argv[2]));
  for (size_t n = 0; n < customers.size(); ++n)
    customers[n] =
        std::async(std::launch::async, shop, &service, std::to_string(n), std::stoi(argv[3]));
  for (auto& customer : customers) customer.get();
} catch (const std::exception& failure) {
  std::cerr << failure.what() << '\n';
  return 1;
}
