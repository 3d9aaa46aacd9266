#include "client/local/local_transfer.h"

#include "service/requests/commit_request.h"

namespace casbook::client {

bool reads_related(const AnyRequest& request) {
  return std::ranges::any_of(transfers_of(request), [](const Transfer& one) {
    return one.kind == PaymentKind::refund || one.kind > PaymentKind::hold ||
           one.balanced != BalancedSide::none;
  });
}

Error LocalTransfer::at_member(Error error, size_t index) const {
  return is_list_ ? service::at_member(std::move(error), index) : error;
}

Result<void> LocalTransfer::resolve(FileView& view) {
  if (auto named = name_transfers(request_, view, members_); !named) return named;
  if (!members_[0].has_own_id()) {
    const auto before = api::read_hold(file_.book, members_[0].id(), members_[0].find_slot());
    had_hold_ended_ = before && before->state != HoldState::open;
    return service::expect_no_other_holder(file_.book, members_[0].id(), members_[0].find_slot());
  }
  for (size_t i = 0; i < members_.size(); ++i) {
    service::NamedRequest& member = members_[i];
    if (auto resolved = resolve_postings(member, view); !resolved)
      return at_member(resolved.error(), i);
    if (auto resolved = resolve_guards(member, view); !resolved)
      return at_member(resolved.error(), i);
    name_remote_accounts(member, file_.book);
    if (auto resolved = resolve_terms(member, view); !resolved)
      return at_member(resolved.error(), i);
  }
  return {};
}

Result<AnyAnswer> LocalTransfer::commit(Session& session) {
  CASBOOK_ASSERT(!members_.empty());
  constexpr Until kAtOnce{.timeout = {}};
  if (!members_[0].has_own_id())
    return answer_void(SessionAccess::impl_of(session).void_hold(members_[0].id(), kAtOnce, {},
                                                                 members_[0].find_slot()));
  boost::container::small_vector<Receipt, 1> room(members_.size());
  const std::span receipts(room.data(), room.size());
  const service::CommitRequest request({members_.data(), members_.size()}, is_list_);
  if (auto paid = request.submit(session, kAtOnce, receipts); !paid) return explain(paid.error());
  return answer(receipts);
}

Result<api::CallPtr> LocalTransfer::forward(api::Caller& caller, api::CallOptions options) {
  CASBOOK_ASSERT(!members_.empty());
  if (!members_[0].has_own_id()) return caller.submit(api::VoidCall{members_[0].id()}, options);
  const service::CommitRequest request({members_.data(), members_.size()}, is_list_);
  options.may_precede_book = !reads_related(request_);
  is_single_payment_ = request.is_single_payment();
  if (is_single_payment_)
    return caller.submit(api::PayCall{{request.compound().payments}}, options);
  // A request that breaks the limits cannot be encoded for the leader.
  if (auto sound = book::check_compound(request.compound()); !sound) return sound.error();
  return caller.submit(api::call_of(request.compound()), options);
}

Result<AnyAnswer> LocalTransfer::read(const api::ForwardedCall& done) {
  if (!members_[0].has_own_id()) return answer_void(done.answer<HoldInfo>());
  if (is_single_payment_) {
    Result<Receipt> receipt = Code::outcome_unknown;
    api::read_payment_answers(done, {&receipt, 1});
    return receipt ? answer({&*receipt, 1}) : explain(receipt.error());
  }
  auto receipts = done.answer<api::CompoundCall::Answer>();
  return receipts ? answer(*receipts) : explain(receipts.error());
}

Error LocalTransfer::explain(const Error& refusal) const {
  const service::NamedRequest& refused =
      members_[std::min<size_t>(refusal.payment.value_or(0), members_.size() - 1)];
  Error error = name_refused_account(refused, explain_refusal(refused, refusal));
  // A gateway sends neither of these.
  error.account.reset();
  error.amount.reset();
  return error;
}

Result<AnyAnswer> LocalTransfer::answer(std::span<Receipt> receipts) const {
  if (receipts.size() != members_.size())
    return base::error_of(Code::outcome_unknown, "the leader's answer is malformed");
  std::vector<Paid> all;
  for (size_t i = 0; i < receipts.size(); ++i) {
    Receipt& receipt = receipts[i];
    if (auto whole = complete_receipt(file_.book, members_[i], receipt); !whole)
      return at_member(whole.error(), i);
    const Paid paid{receipt.position, receipt.time_ms, receipt.replayed, receipt.moved,
                    receipt.moved ? members_[i].findings.scale : 0};
    if (!is_list_) return AnyAnswer(paid);
    all.push_back(paid);
  }
  return AnyAnswer(std::move(all));
}

Result<AnyAnswer> LocalTransfer::answer_void(const Result<HoldInfo>& hold) const {
  if (!hold) return explain(hold.error());
  return AnyAnswer(Paid{hold->ended, hold->ended_ms, had_hold_ended_});
}

}  // namespace casbook::client
