#include "files/forecast/dry_run_source.h"

#include "api/retry_search.h"
#include "files/forecast/dry_run_book.h"
#include "files/plan/id_uses.h"

namespace casbook::files {

namespace {

bool is_hold_due(const client::HoldView& hold) {
  return hold.remaining && hold.remaining->count() <= 0;
}

// The gateway does not show which posting was refused, but often only one can have been.
Error repeat_refusal(Code code, const Payment& payment) {
  Error refusal{.code = code};
  if (code != Code::insufficient_available && code != Code::ceiling_exceeded) return refusal;
  const Side side = code == Code::insufficient_available ? Side::debit : Side::credit;
  const auto postings = book::postings_of(payment);
  if (std::ranges::count(postings, side, &Posting::side) == 1)
    refusal.posting = std::ranges::find(postings, side, &Posting::side) - postings.begin();
  return refusal;
}

}  // namespace

Result<void> DryRunSource::read_answers(const Plan& plan) {
  std::vector<PaymentId> ids;
  auto read = read_steps(plan, [&](const Step& step) {
    for (const PlannedRow& row : step.rows)
      if (!step.is_rejected())
        ids.push_back(*PaymentId::parse(row.text(plan.form.header).payment_id));
    return ids.size() < kIdsInQuery ? Result<void>() : keep_answers(std::exchange(ids, {}));
  });
  return read ? keep_answers(ids) : read;
}

book::AccountState DryRunSource::read_account(uint32_t index) {
  const auto account = book_.recall_account(index);
  if (!account) return {};
  const client::AccountView& info = account->view;
  book::AccountState state{.traits = book::kOpened | account->handle.ledger,
                           .available = info.available,
                           .held = info.held};
  state.traits |= static_cast<uint64_t>(info.frozen) * book::kDebitsFrozen;
  if (info.closed) state.traits |= book::kClosed;
  set_dry_limits(state, info.limits);
  return state;
}

Result<book::HoldCell> DryRunSource::recall_hold(const PaymentId& id) {
  const auto hold = book_.find_hold(id);
  if (!hold && hold.error().code == Code::hold_missing) return book::HoldCell{};
  if (!hold) return hold.error();
  book::HoldCell cell =
      make_hold_cell(id, {book::hold_info(hold->view.state, id.value, hold->handle.index),
                          static_cast<uint64_t>(hold->view.amount)});
  cell.image.value[book::kHoldCaptured] = static_cast<uint64_t>(hold->view.captured);
  if (is_hold_due(hold->view)) cell.image.value[book::kHoldDue] = 0;
  return cell;
}

Result<std::deque<PaymentId>> DryRunSource::list_due_holds(uint32_t account) {
  std::deque<PaymentId> due;
  const auto holder = book_.recall_account(account);
  if (!holder || holder->view.held == 0) return due;
  const auto read =
      book_.read_items(service::ListOpenHolds{holder->view.id}, [&](const client::HoldView& hold) {
        if (const auto id = PaymentId::parse(hold.id); id && is_hold_due(hold)) due.push_back(*id);
        return true;
      });
  return read ? Result(due) : read.error();
}

Result<PaymentInfo> DryRunSource::find_original(const Refund& refund) {
  const auto found = api::find_order(book_, {refund.of});
  if (!found) return found.error();
  if (auto refundable = book::check_refundable(found->payment); !refundable)
    return refundable.error();
  return found->payment;
}

Result<book::Refunded> DryRunSource::find_refunded(const PaymentInfo& original) {
  const auto found = book_.inspect({original.id, original.position}, false);
  if (!found) return found.error();
  if (found->lacks_refunded) return book::refunds_forgotten();
  book::Refunded sums{};
  std::ranges::transform(found->payment.view.postings, sums.begin(),
                         [](const auto& posting) { return posting.refunded.value_or(0); });
  return sums;
}

Result<std::optional<book::IdAnswer>> DryRunSource::find_answer(const book::Compound& request,
                                                                size_t index,
                                                                const book::HoldCell& hold) {
  const Payment& payment = request.payments[index];
  const auto kept = answers_.find(key_of(payment.id()));
  if (!kept) return kept.error();
  if (!*kept && hold.index == 0) return std::optional<book::IdAnswer>();
  const uint64_t content = book::content_of(request, index);
  // A hold that has outlived its ID keeps the content itself.
  const auto held = *kept ? service::HoldDetails{} : book_.find_hold(payment.id());
  if (!held) return held.error();
  const auto [book_content, code, position] = kept->value_or(SpoolMap::Value{held->content});
  const auto in_book = book::Compound::of_one(payment, request.terms_of(index));
  const bool is_same = book::content_of(in_book, 0) == book_content;
  return std::optional(book::IdAnswer{.code = static_cast<uint8_t>(code),
                                      .position = position,
                                      .content = is_same ? content : ~content});
}

Result<Receipt> DryRunSource::answer_again(const book::SentPayment& sent,
                                           const book::IdAnswer& answer) {
  if (answer.content == sent.content && answer.code == 0) return Receipt{};
  if (answer.content == sent.content)
    return repeat_refusal(static_cast<Code>(answer.code), sent.payment);
  Error conflict{.code = Code::payment_conflict};
  if (const auto first = book_.find_payment({.id = sent.payment.id(), .is_recent = true});
      first && first->payment.record_held)
    conflict = book::describe_conflict(sent, first->payment);
  return conflict;
}

Result<void> DryRunSource::keep_answers(std::span<const PaymentId> ids) {
  const auto answers = book_.find_answers(ids);
  if (!answers) return answers.error();
  for (size_t i = 0; i < ids.size(); ++i) {
    const std::optional<service::StoredAnswer>& use = (*answers)[i];
    if (!use) continue;
    const SpoolMap::Value value{use->content, static_cast<uint64_t>(use->refusal),
                                use->position.value};
    if (auto kept = answers_.put(key_of(ids[i]), value); !kept) return kept;
  }
  return {};
}

}  // namespace casbook::files
