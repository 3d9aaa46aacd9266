// Turns a recorded payment into an answer with names, and back.
#pragma once

#include <functional>
#include <unordered_map>

#include "service/history/payment_finder.h"
#include "service/requests/command_answers.h"
#include "service/requests/rights.h"

namespace casbook::service {

// It remembers each account, because its ID, ledger and scale never change. One thread.
class PaymentDescriber {
 public:
  using FindAccount = std::function<Result<AccountInfo>(Account)>;
  struct Party {
    std::string id;
    std::string ledger;
    uint32_t scale = 0;
    bool is_readable = false;
    Account handle{};
  };

  // The arguments must outlive it.
  explicit PaymentDescriber(FindAccount find_account, const Rights& rights = Rights::all())
      : find_account_(std::move(find_account)), rights_(rights) {}
  explicit PaymentDescriber(const Book& book, const Rights& rights = Rights::all())
      : PaymentDescriber([&book](Account account) { return book.account_info(account); }, rights) {}

  // An index that is no account, as in the refusal of a missing one, has an ID such as "#17".
  const Party& find_party(Account account);
  // A sender that may read one of a payment's accounts may read the payment.
  bool may_read(const PaymentInfo& payment);

  // Precondition of these three: the sender may read the payment.
  PaymentDetails describe(const PaymentInfo& payment);
  AccountLine describe(const HistoryLine& line);
  InspectedPayment describe(const PaymentReport& report);

 private:
  FindAccount find_account_;
  const Rights& rights_;
  const bool reads_all_ = rights_.has_everywhere(Right::read);
  std::unordered_map<uint32_t, Party> parties_;
};

// Returns the payment for the book's own rules. Its accounts are the answer's handles.
PaymentInfo restore_payment(const PaymentDetails& payment);

}  // namespace casbook::service
