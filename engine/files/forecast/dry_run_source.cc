#include "files/forecast/dry_run_source.h"

#include "api/retry_search.h"
#include "files/forecast/dry_run_book.h"
#include "files/plan/id_uses.h"

namespace casbook::files {

namespace {

bool is_hold_due(const HoldInfo& hold) { return hold.remaining && hold.remaining->count() <= 0; }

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
  const auto account = book_.recall_account({index, 0});
  if (!account) return {};
  const AccountInfo& info = account->info;
  book::AccountState state{.traits = book::kOpened | info.account.ledger,
                           .available = account->balance.available,
                           .held = account->balance.held};
  state.traits |= static_cast<uint64_t>(info.frozen) * book::kDebitsFrozen;
  if (info.closed) state.traits |= book::kClosed;
  set_dry_limits(state, info.limits);
  return state;
}

Result<book::HoldCell> DryRunSource::recall_hold(const PaymentId& id) {
  const auto hold = book_.hold(id);
  if (!hold && hold.error().code == Code::hold_missing) return book::HoldCell{};
  if (!hold) return hold.error();
  book::HoldCell cell =
      make_hold_cell(id, {book::hold_info(hold->state, id.value, hold->account.index),
                          static_cast<uint64_t>(hold->amount)});
  cell.image.value[book::kHoldCaptured] = static_cast<uint64_t>(hold->captured);
  if (is_hold_due(*hold)) cell.image.value[book::kHoldDue] = 0;
  return cell;
}

Result<std::deque<PaymentId>> DryRunSource::list_due_holds(uint32_t account) {
  std::deque<PaymentId> due;
  const auto reading = book_.recall_account({account, 0});
  if (!reading || reading->balance.held == 0) return due;
  const auto holds = book_.holds(reading->info.account);
  if (!holds) return holds.error();
  for (const HoldInfo& hold : *holds)
    if (is_hold_due(hold)) due.push_back(hold.id);
  return due;
}

Result<PaymentInfo> DryRunSource::find_original(const Refund& refund) {
  const auto found = api::find_order(book_, {refund.of});
  if (!found) return found.error();
  if (auto refundable = book::check_refundable(found->payment); !refundable)
    return refundable.error();
  return found->payment;
}

Result<book::Refunded> DryRunSource::find_refunded(const PaymentInfo& original) {
  const auto report = book_.report_payment({original.id, original.position});
  if (!report) return report.error();
  return report->refunded ? Result(*report->refunded) : book::refunds_forgotten();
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
  const auto held_content = *kept ? uint64_t{0} : book_.find_hold_content(payment.id());
  if (!held_content) return held_content.error();
  const auto [book_content, code, position] = kept->value_or(SpoolMap::Value{*held_content});
  const Payment sent = book_.with_book_handles(payment);
  const auto in_book = book::Compound::of_one(sent, request.terms_of(index));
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
  if (const auto first = book_.find_recent(sent.payment.id()); first && first->payment.record_held)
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
