#include "service/execute/transfer_steps.h"

namespace casbook::service {

Result<void> TransferSteps::for_each(const auto& step) const {
  for (size_t i = 0; i < members.size(); ++i)
    if (auto done = step(members[i], i); !done) return is_list ? at_member(done.error(), i) : done;
  return {};
}

Result<void> TransferSteps::resolve_names(BookView& view) const {
  return for_each([&](NamedRequest& member, size_t) {
    auto resolved = resolve_postings(member, view);
    if (resolved && !member.guards.empty()) resolved = resolve_guards(member, view);
    if (resolved) name_remote_accounts(member, view.book());
    return resolved;
  });
}

Result<void> TransferSteps::resolve_terms(BookView& view) const {
  NamedRequest& first = members[0];
  if (is_list || first.has_own_id())
    return for_each([&](auto& member, size_t) { return service::resolve_terms(member, view); });
  const auto before = api::read_hold(view.book(), first.id(), first.find_slot());
  first.findings.had_hold_ended = before && before->state != HoldState::open;
  return expect_no_other_holder(view.book(), first.id(), first.find_slot());
}

Result<void> TransferSteps::commit(Session& session, Until until,
                                   std::span<Receipt> receipts) const {
  const NamedRequest& first = members[0];
  if (is_list || first.has_own_id())
    return CommitRequest(members, is_list).submit(session, until, receipts);
  const auto hold =
      SessionAccess::impl_of(session).void_hold(first.id(), until, {}, first.find_slot());
  if (!hold) return hold.error();
  receipts[0] = {hold->ended, hold->ended_ms, first.findings.had_hold_ended};
  return {};
}

Result<void> TransferSteps::complete(const Book& book, std::span<Receipt> receipts) const {
  if (receipts.size() != members.size())
    return base::error_of(Code::outcome_unknown, "the leader's answer is malformed");
  return for_each(
      [&](auto& member, size_t i) { return complete_receipt(book, member, receipts[i]); });
}

Result<void> NamedTransfer::resolve(FileView& view) {
  if (auto named = name_transfers(request_, members_); !named) return named;
  steps_ = {{members_.data(), members_.size()}, client::is_one_of<client::Linked>(request_)};
  if (auto resolved = steps_.resolve_names(view); !resolved) return resolved;
  return steps_.resolve_terms(view);
}

Result<AnyAnswer> NamedTransfer::commit(Session& session) {
  CASBOOK_ASSERT(!members_.empty());
  boost::container::small_vector<Receipt, 1> room(members_.size());
  const std::span receipts(room.data(), room.size());
  const auto paid = steps_.commit(session, {.timeout = {}}, receipts);
  return paid ? answer(receipts) : explain(paid.error());
}

const book::Compound& NamedTransfer::compound() {
  CASBOOK_ASSERT(!members_.empty());
  if (!commit_request_) commit_request_.emplace(steps_.members, steps_.is_list);
  return commit_request_->compound();
}

Error NamedTransfer::explain(const Error& refusal) const {
  const NamedRequest& refused = steps_.find_refused(refusal);
  Error error = name_refused_account(refused, explain_refusal(refused, refusal));
  error.account.reset();  // A gateway does not send it.
  return error;
}

Result<AnyAnswer> NamedTransfer::answer(std::span<Receipt> receipts) const {
  if (auto whole = steps_.complete(book_, receipts); !whole) return whole.error();
  std::vector<client::Paid> all;
  for (size_t i = 0; i < receipts.size(); ++i) {
    const Receipt& receipt = receipts[i];
    const client::Paid paid{receipt.position, receipt.time_ms, receipt.replayed, receipt.moved,
                            receipt.moved ? members_[i].findings.scale : 0};
    if (!steps_.is_list) return AnyAnswer(paid);
    all.push_back(paid);
  }
  return AnyAnswer(std::move(all));
}

}  // namespace casbook::service
