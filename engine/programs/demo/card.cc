#include "demo/card.h"

namespace casbook::demo {

Claim pay_by_card(Book& book, const Economy& economy) {
  constexpr Amount kHeld = 80'00, kCaptured = 62'50, kFee = 1'25;
  Claim claim{
      "a card payment is held, captured in part, and refunded", true,
      "80.00 held, 62.50 captured and refunded; a second capture and a second refund were refused"};
  const Account customer = economy.customers.front(), shop = economy.merchants.front().pending;
  auto session = book.open_session();
  const auto before = book.balance(customer);
  if (!session || !before)
    return {claim.text, false, "cannot open a session or read the customer's balance"};
  const auto id = [](const char* text) { return *PaymentId::parse(text); };
  const auto sale = [&](const char* text) {
    return Payment(id(text))
        .debit(customer, kCaptured)
        .credit(shop, kCaptured - kFee)
        .credit(economy.fees, kFee)
        .reference("Pump 4, 35.7 l");
  };
  const auto expect = [&](const char* step, const Result<Receipt>& answer, Amount spent,
                          Amount held, Code refusal = {}) {
    const auto now = book.balance(customer);
    const bool is_right = (answer ? Code{} : answer.error().code) == refusal && now &&
                          now->held == held && now->available == before->available - spent - held;
    if (is_right || !claim.holds) return;
    claim.holds = false;
    claim.evidence =
        std::string(step) + ": " + (answer ? "wrong balance" : answer.error().message());
  };
  const PaymentId hold = id("card-hold");
  const Refund all{.of = id("card-sale")};
  expect("hold", session->hold(Payment(hold).debit(customer, kHeld), std::chrono::hours(1)), 0,
         kHeld);
  expect("capture", session->capture(hold, sale("card-sale")), kCaptured, 0);
  expect("second capture", session->capture(hold, sale("card-sale-2")), kCaptured, 0,
         Code::hold_ended);
  expect("refund", session->refund(all, Payment(id("card-refund"))), 0, 0);
  expect("second refund", session->refund(all, Payment(id("card-refund-2"))), 0, 0,
         Code::refund_exceeded);
  return claim;
}

}  // namespace casbook::demo
