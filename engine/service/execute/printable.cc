#include "service/execute/printable.h"

#include "service/requests/validation.h"
#include "support/words.h"

namespace casbook::service {
namespace {

bool needs_escape(const std::string& text) {
  return !client::is_ascii_without_nul(text) && !base::is_utf8(text);
}

struct Escaper {
  void operator()(std::string& text) const {
    if (needs_escape(text)) text = as_utf8(text);
  }
  void operator()(client::AccountView& account) const { each(account.id, account.ledger); }
  void operator()(client::HoldView& hold) const { each(hold.id, hold.account, hold.ledger); }
  void operator()(client::HoldList& list) const { std::ranges::for_each(list.holds, *this); }
  void operator()(client::PaymentPage& page) const { std::ranges::for_each(page.payments, *this); }
  void operator()(client::PaymentView& payment) const {
    escape_together(payment);
    each(payment.user);
    for (client::PostingView& posting : payment.postings) each(posting.ledger);
  }
  void operator()(client::SettingsView& settings) const {
    for (auto& [key, value] : settings.values) each(value);
  }
  void operator()(auto& /*an answer without texts*/) const {}

  void each(auto&... parts) const { ((*this)(parts), ...); }
};

}  // namespace

bool escape_together(client::PaymentView& payment) {
  const auto visit_texts = [&payment](const auto& visit) {
    for (std::string* const text :
         {&payment.id, &payment.related, &payment.reference, &payment.counterparty})
      visit(*text);
    for (client::PostingView& posting : payment.postings) visit(posting.account);
    for (client::Effect& effect : payment.effects) visit(effect.account);
  };
  bool is_needed = false;
  visit_texts([&](const std::string& text) { is_needed |= needs_escape(text); });
  if (is_needed) visit_texts([](std::string& text) { text = as_utf8(text); });
  return is_needed;
}

void make_printable(client::AnyAnswer& answer) { std::visit(Escaper{}, answer); }

}  // namespace casbook::service
