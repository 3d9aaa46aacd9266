// The client's answers, from the replies that docs/gateway.md describes.

#include "client/service/reply_reader.h"
#include "service/requests/validation.h"

namespace casbook::client {

namespace {

std::optional<Amount> read_optional_amount(const ReplyPart& amount, uint32_t scale) {
  if (amount.is_nil() || amount.text() == "none") return std::nullopt;
  return amount.amount(scale);
}

}  // namespace

Paid read_paid(const ReplyPart& reply) {
  Paid paid{reply["position"].position(), reply["time_ms"].time_ms(), reply["replayed"].flag()};
  if (!reply.has("amount") || reply["amount"].is_nil()) return paid;
  paid.scale = reply["amount"].scale();
  paid.moved = reply["amount"].amount(paid.scale);
  return paid;
}

AccountView read_account_view(const ReplyPart& reply) {
  const uint32_t scale = reply["available"].scale();
  return AccountView{
      reply["id"].text(),
      reply["ledger"].text(),
      scale,
      reply["available"].amount(scale),
      reply["held"].amount(scale),
      {read_optional_amount(reply["min"], scale), read_optional_amount(reply["max"], scale)},
      reply["code"].count(),
      reply["frozen"].named(frozen_name, Frozen::no, Frozen::both),
      reply["closed"].flag(),
      reply["opened_ms"].time_ms()};
}

HoldView read_hold_view(const ReplyPart& reply) {
  const uint32_t scale = reply["amount"].scale();
  HoldView hold{reply["id"].text(),
                reply["account"].text(),
                reply["ledger"].text(),
                scale,
                reply["state"].named(hold_state_name, HoldState::open, HoldState::moved),
                reply["amount"].amount(scale),
                reply["captured"].amount(scale),
                reply["code"].count(),
                reply["time_ms"].time_ms(),
                reply["ended_ms"].time_ms()};
  if (const int64_t ttl_ms = reply["ttl_ms"].integer(-1, 2 * kLeaseTtlMax.count()); ttl_ms >= 0)
    hold.remaining = std::chrono::milliseconds(ttl_ms);
  return hold;
}

PaymentView read_payment_view(const ReplyPart& reply) {
  PaymentView view{.id = reply["id"].text(),
                   .position = reply["position"].position(),
                   .time_ms = reply["time_ms"].time_ms()};
  if (const Code refusal = read_outcome(reply["outcome"]); refusal != Code{})
    view.refusal = refusal;
  if (reply.has("postings")) {
    for (const ReplyPart& posting : reply["postings"].items(kPaymentPostingsMax)) {
      const uint32_t scale = posting.at(2).scale();
      view.postings.push_back({posting.at(0).named(side_name, Side::debit, Side::credit),
                               posting.at(1).text(), posting.at(3).text(), scale,
                               posting.at(2).amount(scale)});
    }
    view.kind =
        reply["kind"].named(payment_kind_name, PaymentKind::payment, PaymentKind::hold_move);
    view.related = reply["related"].text();
    view.reference = reply["reference"].text();
    view.code = reply["code"].count();
    view.user_data = {reply["user_data"].at(0).number(), reply["user_data"].at(1).number()};
    view.user = reply["user"].text();
    if (reply.has("counterparty")) view.counterparty = reply["counterparty"].text();
  }
  return view;
}

}  // namespace casbook::client
