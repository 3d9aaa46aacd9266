// A day of a ledger with all that it can do: holds, captures, a void, refunds, the widest list, a
// reference, a frozen account, and a hotel stay that ends with the guest's account closed. All of
// it may be sent again, from any point on.
#pragma once

#include <vector>

#include "support/small_book.h"

namespace casbook::test_support {

inline Payment transfer(std::string_view id, Account from, Account to, Amount amount) {
  return Payment(payment_id(id)).debit(from, amount).credit(to, amount);
}
inline Payment hold_on(std::string_view id, Account account, Amount amount) {
  return Payment(payment_id(id)).debit(account, amount);
}

// Needs 64 accounts and room for 200 payments.
class LedgerDay {
 public:
  explicit LedgerDay(Book& book, Level level = Level::memory)
      : book_(book),
        session_(must(book.open_session(Level::memory))),
        until_{level, std::chrono::seconds(60)} {
    must(session_.open_ledger("DAY", 2));
    for (uint32_t i = 0; i < kLinkedPostingsMax; ++i) {
      const AccountId id = account_id("day " + std::to_string(i));
      const Result<Account> known = book.find_account(id);
      accounts_.push_back(
          known ? *known : must(session_.open_account(id, {.ledger = "DAY", .limits = kNoLimits})));
    }
  }

  // Returns the positions of its answers.
  std::vector<Position> send() {
    std::vector<Payment> list;
    for (uint32_t i = 0; i < kLinkedPostingsMax; i += 2)
      list.push_back(transfer("list " + std::to_string(i), accounts_[i], accounts_[i + 1], 1000)
                         .reference(std::string(kReferenceBytesMax, 'r')));
    std::vector<Position> at{must(session_.pay_linked(list, until_)).back().position};
    for (const char* id : {"hotel", "fuel", "taxi", "deposit"})
      at.push_back(
          must(session_.hold(hold_on(id, card(), 100), std::chrono::hours(9), until_)).position);
    must(session_.change_account(card(), {.frozen = Frozen::debits}));
    at.push_back(
        must(session_.capture(payment_id("fuel"), transfer("filled", card(), shop(), 60), until_))
            .position);
    at.push_back(must(session_.void_hold(payment_id("taxi"), until_)).ended);
    at.push_back(
        must(session_.refund({payment_id("filled"), 25}, Payment(payment_id("back")), until_))
            .position);
    send_stay(at);
    return at;
  }

  // Returns what the book has of the day: kWhole once it was sent.
  static constexpr const char* kWhole =
      "card 765+200 frozen, shop 1035, refunded 25, hotel deposit, guest closed, stay 130 of 150";
  std::string describe() const {
    const Balance balance = must(book_.balance(card()));
    std::string text =
        "card " + std::to_string(balance.available) + "+" + std::to_string(balance.held);
    if (must(book_.account_info(card())).frozen == Frozen::debits) text += " frozen";
    text += ", shop " + std::to_string(must(book_.balance(shop())).available) + ", refunded " +
            std::to_string(must(book_.refunded(must(book_.lookup(payment_id("filled")))))[0]) + ",";
    for (const HoldInfo& hold : must(book_.holds(card()))) text += " " + hold.id.value.text();
    if (must(book_.account_info(guest())).closed) text += ", guest closed";
    const HoldInfo stay = must(book_.hold(payment_id("stay")));
    text += ", stay " + std::to_string(stay.captured) + " of " + std::to_string(stay.amount);
    for (const std::string& problem : book_.check().problems) text += "; " + problem;
    return text;
  }

 private:
  void send_stay(std::vector<Position>& at) {
    const PaymentId stay = payment_id("stay");
    const Account hotel = accounts_[7];
    for (const PaymentRequest& request :
         {PaymentRequest::hold(hold_on("stay", guest(), 100), std::chrono::hours(9)),
          PaymentRequest::change_hold(stay, Payment(payment_id("longer")), {150, kHoldForever}),
          PaymentRequest::capture_part(stay, transfer("dinner", guest(), hotel, 30))})
      at.push_back(must(session_.submit(request, until_)).position);
    const std::array checkout{
        PaymentRequest::capture(stay, transfer("room", guest(), hotel, 100)),
        PaymentRequest::refund({payment_id("dinner"), 5}, Payment(payment_id("corked"))),
        PaymentRequest::sweep_and_close(
            transfer("leave", guest(), accounts_[4], kAmountUnlimited))};
    at.push_back(must(session_.submit_linked(checkout, until_)).back().position);
  }

  Account guest() const { return accounts_[5]; }
  Account card() const { return accounts_[1]; }
  Account shop() const { return accounts_[3]; }

  Book& book_;
  Session session_;
  Until until_;
  std::vector<Account> accounts_;
};

inline CreateOptions ledger_options() {
  CreateOptions options = small_options();
  options.accounts = 80, options.payments = 1000;
  return options;
}

}  // namespace casbook::test_support
