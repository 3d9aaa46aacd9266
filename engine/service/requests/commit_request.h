// Resolved requests in the form of one commit.
#pragma once

#include "api/session_impl.h"
#include "book/pay/compound.h"
#include "service/requests/named_request.h"

namespace casbook::service {

// It refers to a single request, and copies those of a list.
class CommitRequest {
 public:
  // `slot` is the one by which a gateway has routed them.
  CommitRequest(std::span<const NamedRequest> requests, bool is_list, book::PayerSlot slot = {}) {
    CASBOOK_ASSERT(is_list ? !requests.empty() : requests.size() == 1);
    const auto is_plain = [](const NamedRequest& one) { return book::is_plain(one.terms); };
    is_plain_ = std::ranges::all_of(requests, is_plain);
    for (size_t i = 0; is_list && i < requests.size(); ++i) {
      payments_.push_back(requests[i].payment);
      if (!is_plain_) terms_.push_back(requests[i].terms);
    }
    compound_ = is_list ? book::Compound::of_list(payments_, terms_)
                        : book::Compound::of_one(requests[0].payment, requests[0].terms);
    compound_.slot = slot || is_list || !requests[0].account ? slot : requests[0].find_slot();
  }
  CommitRequest(const CommitRequest&) = delete;

  const book::Compound& compound() const { return compound_; }
  bool is_single_payment() const { return is_plain_ && !compound_.is_list; }

  // Fills a receipt for each request. Unlike Session::submit(), it never searches the history.
  Result<void> submit(Session& session, Until until, std::span<Receipt> receipts) const {
    CASBOOK_ASSERT(receipts.size() == compound_.payments.size());
    const auto pay = [&](const Payment& payment) {
      const bool is_immediate =
          !until.level || (until.level == Level::memory && until.timeout.count() == 0);
      return is_immediate ? session.pay(payment)
                          : session.pay(payment, *until.level, until.timeout);
    };
    const auto first = is_single_payment() ? pay(compound_.payments[0])
                                           : SessionAccess::impl_of(session).pay_compound(
                                                 compound_, until, receipts);
    if (!first) return first.error();
    receipts[0] = *first;
    return {};
  }

 private:
  std::vector<Payment> payments_;
  std::vector<PaymentTerms> terms_;
  book::Compound compound_;
  bool is_plain_;
};

}  // namespace casbook::service
