// Makes one call of a C++ client or session without any option. plain_callers.py describes its use.
#include <iostream>
#include <string>
#include <vector>

#include <casbook/casbook.h>
#include <casbook/client.h>

namespace casbook {
namespace {

using Words = std::vector<std::string>;

std::string describe_failure(bool is_declined, const Error& error) {
  return (is_declined ? "declined " : "unresolved ") + std::string(code_name(error.code));
}

template <class Answer>
std::string describe_failure(const client::Resolved<Answer>& outcome) {
  return describe_failure(outcome.resolution == client::Resolution::declined, outcome.error());
}

std::string call_client(const std::string& book, const std::string& directory, const Words& call) {
  client::Client client = *client::Client::open(book, {.directory = directory});
  if (call[0] == "open") {
    client::OpenAccount request{.account = call[1], .ledger = "EUR"};
    if (call.size() > 2) request.bounds.min = std::nullopt;
    const auto opened = client.call(request);
    return opened ? "opened" : describe_failure(opened);
  }
  const Amount amount = std::stoll(call[4]);
  const auto paid = client.call(
      client::Transfer::payment(call[1], "EUR").debit(call[2], amount).credit(call[3], amount));
  if (!paid) return describe_failure(paid);
  return paid->replayed ? "replayed" : "paid";
}

std::string call_session(const std::string& name, const std::string& directory, const Words& call) {
  Book book = *Book::attach(name, directory);
  Session session = *book.open_session();
  if (call[0] == "open") {
    const AccountId id = *AccountId::parse(call[1]);
    (void)*(call.size() > 2 ? session.open_account(id, {.ledger = "EUR", .limits = kNoLimits})
                            : session.open_account(id, {.ledger = "EUR"}));
    return "opened";
  }
  const Amount amount = std::stoll(call[4]);
  Payment payment(*PaymentId::parse(call[1]));
  payment.debit(*book.find_account(*AccountId::parse(call[2])), amount);
  payment.credit(*book.find_account(*AccountId::parse(call[3])), amount);
  return session.pay(payment)->replayed ? "replayed" : "paid";
}

}  // namespace
}  // namespace casbook

int main(int argc, char** argv) try {
  if (argc < 6) return 2;
  const auto call = std::string(argv[1]) == "client" ? casbook::call_client : casbook::call_session;
  std::cout << call(argv[2], argv[3], {argv + 4, argv + argc}) << '\n';
} catch (const casbook::BadResultAccess& failure) {
  std::cout << casbook::describe_failure(failure.error().recorded, failure.error()) << '\n';
} catch (const std::exception& failure) {
  std::cerr << failure.what() << '\n';
  return 1;
}
