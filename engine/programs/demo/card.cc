#include "demo/card.h"

#include "demo/board.h"

namespace casbook::demo {

Claim pay_by_card(Book& book, const Economy& economy, std::vector<CardAnswer>& acknowledged) {
  constexpr Until kUntil{kAcknowledgedLevel, std::chrono::milliseconds(kPatienceNs / kMs)};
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
  const auto keep = [&](const char* text, const Result<Receipt>& answer) {
    acknowledged.push_back({id(text), Answer::of(answer)});
    return answer;
  };
  const PaymentId hold = id("card-hold");
  const Payment held = Payment(hold).debit(customer, kHeld);
  const Refund all{.of = id("card-sale")};
  expect("hold", keep("card-hold", session->hold(held, std::chrono::hours(1), kUntil)), 0, kHeld);
  expect("capture", keep("card-sale", session->capture(hold, sale("card-sale"), kUntil)), kCaptured,
         0);
  expect("second capture", session->capture(hold, sale("card-sale-2"), kUntil), kCaptured, 0,
         Code::hold_ended);
  expect("refund", keep("card-refund", session->refund(all, Payment(id("card-refund")), kUntil)), 0,
         0);
  expect("second refund", session->refund(all, Payment(id("card-refund-2")), kUntil), 0, 0,
         Code::refund_exceeded);
  return claim;
}

}  // namespace casbook::demo
