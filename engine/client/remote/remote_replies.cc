// The client's answers, from the replies that docs/gateway.md describes.
#include "client/remote/remote_protocol.h"

#include "client/calls/answer_views.h"
#include "service/requests/validation.h"
#include "service/execute/reads.h"

namespace casbook::client {

namespace {

std::optional<Amount> read_optional_amount(const ReplyPart& amount, uint32_t scale) {
  if (amount.is_nil() || amount.text() == "none") return std::nullopt;
  return amount.amount(scale);
}

Effect read_effect(const std::string& account, const ReplyPart& reply) {
  const uint32_t scale = reply["change"].scale();
  return {(account),
          scale,
          reply["change"].amount(scale),
          reply["held_change"].amount(scale),
          reply["available"].amount(scale),
          read_optional_amount(reply["held"], scale)};
}

// Returns the account's ID as the book spells it.
std::string find_spelling(const std::string& account, const PaymentView& payment) {
  for (const PostingView& posting : payment.postings)
    if (const auto id = AccountId::parse(posting.account); id && *id == checked_account(account))
      return posting.account;
  return account;
}

struct AnswerReader {
  const ReplyPart& reply;

  AnyAnswer operator()(const Transfer&) const { return read_paid(reply); }
  AnyAnswer operator()(const ReadAccount&) const { return (read_account_view(reply)); }
  AnyAnswer operator()(const ReadHold&) const { return (read_hold_view(reply)); }

  // A list of one transfer is sent as that transfer.
  AnyAnswer operator()(const Linked& list) const {
    std::vector<Paid> all;
    all.reserve(list.transfers.size());
    for (size_t i = 0; i < list.transfers.size(); ++i)
      all.push_back(read_paid(list.transfers.size() == 1 ? reply : reply.at(i)));
    return all;
  }

  AnyAnswer operator()(const ListHolds&) const {
    HoldList list{.next = service::format_page_cursor(reply["next"].position())};
    for (const ReplyPart& hold : reply["holds"].items())
      list.holds.push_back((read_hold_view(hold)));
    return list;
  }

  AnyAnswer operator()(const FindPayment&) const {
    PaymentView view =
        (read_payment_view(reply.has("found") ? reply["found"]["payment"] : reply));
    for (size_t i = 0; i < view.postings.size() && !reply["refunded"].is_nil(); ++i)
      view.postings[i].refunded = reply["refunded"].at(i).amount(view.postings[i].scale);
    return view;
  }

  AnyAnswer operator()(const ReadStatement& of) const {
    PaymentPage page{.next = service::format_page_cursor(reply["next"].position())};
    for (const ReplyPart& line : reply["payments"].items()) {
      PaymentView& payment = page.payments.emplace_back((read_payment_view(line)));
      payment.effects.push_back(read_effect(find_spelling(of.account, payment), line));
    }
    return page;
  }

  AnyAnswer operator()(const FollowPayments&) const {
    PaymentPage page{.next = (reply["next"].text())};
    for (const ReplyPart& event : reply["payments"].items()) {
      PaymentView& payment = page.payments.emplace_back((read_payment_view(event)));
      payment.item = event["item"].count();
      const auto accounts = event["accounts"].items();
      for (size_t i = 0; i + 1 < accounts.size(); i += 2)
        payment.effects.push_back(read_effect(accounts[i].text(), accounts[i + 1]));
    }
    return page;
  }

  AnyAnswer operator()(const ReadSettings&) const {
    SettingsView settings;
    const auto words = reply.items();
    for (size_t i = 0; i + 1 < words.size(); i += 2)
      settings.values.emplace((words[i].text()), (words[i + 1].text()));
    return settings;
  }

  AnyAnswer operator()(const ReleaseLease&) const {
    reply.expect(reply.is_nil() || reply.integer() == 0);
    return Done{};
  }

  AnyAnswer operator()(const auto& /*an opening or a change of an account*/) const {
    reply.expect(reply.text() == "OK");
    return Done{};
  }
};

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

AnyAnswer read_answer(const AnyRequest& request, const ReplyPart& reply) {
  CASBOOK_ASSERT(!is_one_of<AcquireLease>(request));
  return std::visit(AnswerReader{reply}, request);
}

Fence read_fence(const std::string& lease, const ReplyPart& reply) {
  const std::string_view text = reply.text();
  const size_t colon = text.find(':');
  const auto epoch = parse_integer<uint32_t>(colon == text.npos ? "0" : text.substr(0, colon));
  const auto token = parse_integer<uint64_t>(text.substr(colon + 1));
  reply.expect(epoch && token);
  return {lease, {token.value_or(0)}, epoch.value_or(0)};
}

}  // namespace casbook::client
