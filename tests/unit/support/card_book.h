// A book with a card that has 100, and a shop, for the tests of PaymentRequest.
#pragma once

#include <gmock/gmock.h>

#include "support/ledger_day.h"

namespace casbook::test_support {

inline Payment without_postings(std::string_view id) { return Payment(payment_id(id)); }

class CardBook : public testing::Test, protected SmallBook {
 protected:
  CardBook() : SmallBook(ledger_options()) {}

  void TearDown() override {
    EXPECT_THAT(book.check().problems, testing::IsEmpty());
    EXPECT_THAT(must(book.audit()).problems, testing::IsEmpty());
  }

  PaymentRequest hold(std::string_view id, Amount amount) const {
    return PaymentRequest::hold(hold_on(id, card_, amount), std::chrono::hours(1));
  }
  static PaymentRequest change(std::string_view hold, std::string_view id, HoldChange to) {
    return PaymentRequest::change_hold(payment_id(hold), without_postings(id), to);
  }
  PaymentRequest part(std::string_view hold, std::string_view id, Amount amount) const {
    return PaymentRequest::capture_part(payment_id(hold), transfer(id, card_, shop_, amount));
  }
  PaymentRequest capture(std::string_view hold, std::string_view id, Amount amount) const {
    return PaymentRequest::capture(payment_id(hold), transfer(id, card_, shop_, amount));
  }
  static PaymentRequest cancel(std::string_view hold, std::string_view id) {
    return PaymentRequest::void_hold(payment_id(hold), without_postings(id));
  }
  Result<std::vector<Receipt>> link(const std::vector<PaymentRequest>& requests) {
    return session.submit_linked(requests);
  }

  // Returns "AVAILABLE/HELD".
  std::string funds() const {
    const Balance balance = must(book.balance(card_));
    return std::to_string(balance.available) + "/" + std::to_string(balance.held);
  }
  // Returns "STATE CAPTURED of AMOUNT".
  std::string describe(std::string_view id) const {
    const HoldInfo info = must(book.hold(payment_id(id)));
    return std::string(hold_state_name(info.state)) + " " + std::to_string(info.captured) + " of " +
           std::to_string(info.amount);
  }
  std::string list_holds() const {
    std::string ids;
    for (const HoldInfo& info : must(book.holds(card_))) ids += info.id.value.text();
    return ids;
  }

  const Account card_ = open_with("card", 100), shop_ = open("shop");
};

}  // namespace casbook::test_support
