// One forwarded call of each kind, with every field set, for the tests of their bytes.
#pragma once

#include "api/forward/calls.h"
#include "service/requests/batch.h"
#include "support/small_book.h"

namespace casbook::test_support {

// What the calls refer to. With handles of a book, most of the calls succeed there.
struct SampleHandles {
  Account payer{1, 0}, payee{2, 0}, spare{3, 0};
  Lease lease{800, {9}};
  arena::HolderName holder{arena::kHostHolderMark << 48 | 5, 6};
};

inline api::Bytes encode_sample_batch() {
  using client::Transfer;
  const auto between = [](Transfer transfer) {
    return transfer.debit("payer", 25).credit("payee", 25);
  };
  std::string bytes;
  for (const client::AnyRequest& request :
       std::vector<client::AnyRequest>{between(Transfer::payment("a", "EUR")),
                                       Transfer::hold("b", "EUR", kHoldForever).debit("payer", 25),
                                       between(Transfer::capture("c", "EUR", "b")),
                                       client::Linked{{between(Transfer::payment("d", "EUR"))}}})
    service::flat::append(bytes, service::Family::client, request);
  return api::encode_call(api::BatchCall{bytes});
}

inline std::vector<api::Bytes> encode_sample_calls(const SampleHandles& of) {
  using std::chrono::milliseconds;
  using Write = api::StepWrite::Kind;
  std::vector<api::Bytes> calls;
  const auto add = [&](const api::AnyCall& call) { calls.push_back(api::encode_call(call)); };
  const auto transfer = [&](std::string_view id) {
    return Payment(payment_id(id)).debit(of.payer, 25).credit(of.payee, 25);
  };
  const Payment paid[] = {transfer("1").code(7).user_data(8, 9).reference("invoice 10"),
                          transfer(std::string(100, 'x')).guard(of.lease),
                          transfer(" 0f8fad5b-d9cb-469f-a165-70867728950e")};
  const Payment linked[] = {transfer("first"), transfer("second")};
  const Payment held[] = {Payment(payment_id("hold")).debit(of.payer, 25)};
  const Payment captured[] = {transfer("capture")};
  const Payment refunded[] = {Payment(payment_id("refund"))};
  const PaymentInfo original{.id = payment_id(1),
                             .executed = true,
                             .position = Position::of(1, 12),
                             .record_held = true,
                             .posting_count = 2,
                             .postings = paid[0].postings()};
  const AcquireOptions acquisition{.ttl = milliseconds(60'000),
                                   .owner_id = 3,
                                   .operation_id = 4,
                                   .wait = milliseconds(5),
                                   .value = "job"};
  add(api::PayCall{{paid}, true});
  const auto add_request = [&](const PaymentRequest& request) {
    add(api::call_of(book::Compound::of_one(request.payment, request.terms)));
  };
  add(api::call_of(book::Compound::of_list(linked)));
  add_request(PaymentRequest::hold(held[0], milliseconds(60'000)));
  add_request(PaymentRequest::change_hold(payment_id("hold"), Payment(payment_id("raise")),
                                          {50, milliseconds(90'000)}));
  add_request(PaymentRequest::capture_part(payment_id("hold"), transfer("part")));
  add_request(PaymentRequest::capture(payment_id("hold"), captured[0]));
  add_request(PaymentRequest::refund({payment_id(1), 5}, refunded[0]));
  add_request(PaymentRequest::refund({payment_id(1), 5, original}, refunded[0]));
  add_request(PaymentRequest::sweep_and_close(transfer("sweep")));
  calls.push_back(encode_sample_batch());
  add(api::VoidCall{payment_id("hold")});
  add(api::ExpireHoldsCall{});
  add(api::ForgetRefundsCall{{2}});
  add(api::OpenLedgerCall{"CZK", 2});
  add(api::OpenAccountCall{account_id("new"), {"EUR", {-5, 500}, 6, {7, 8}}});
  add(api::ChangeAccountCall{of.spare, {AccountLimits{-1, 100}, 2, Frozen::debits}});
  add(api::CloseAccountCall{of.spare});
  add(api::EndAttemptsCall{*PaymentId::parse("late"), 7});
  add(api::FileBlocksCall{{7, 1}, std::string(book::kFileBlockBytes, 'x')});
  add(api::ReopenAccountCall{of.spare});
  add(api::AwaitTurnCall{{"one", 5, 2, 3, 4, 6}});
  add(api::UseTurnCall{"one", 5});
  add(api::AbandonCall{"two", 3});
  add(api::EndTurnCall{"one", 5});
  add(api::ConfigureCall{{{"app.colour", "red"}, {"app.size"}}, Position{}, 1000});
  add(api::AcquireCall{{"one"}, false, acquisition, of.holder});
  add(api::AcquireCall{{"two", "three"}, true, acquisition, of.holder});
  add(api::RenewCall{of.lease, milliseconds(70'000), true});
  add(api::ReleaseCall{of.lease, 11});
  add(api::FreeCall{of.lease});
  add(api::DowngradeCall{of.lease, 3, of.holder});
  add(api::PermitsCall{"one", 4});
  add(api::RevokeCall{"one", {milliseconds(12), of.lease.token}, true});
  add(api::RevokeCall{"two", {}, true});
  add(api::LeaseStatusCall{"one", of.lease.token});
  add(api::LeaseStepCall{13,
                         {{"key"}},
                         {{Write::grant, "key", "value", milliseconds(60'000)},
                          {Write::set_deadline, "key", {}, milliseconds(50'000)}}});
  return calls;
}

}  // namespace casbook::test_support
