// The DrySource of a book behind a gateway.
#include "base/assert.h"
#include "base/error.h"
#include "cli/apply/dry_payments.h"
#include "cli/apply/dry_source.h"
#include "cli/remote/remote_book.h"

namespace casbook::cli {

namespace {

constexpr size_t kIdsInLookup = 8192;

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

class RemoteDrySource final : public DrySource {
 public:
  explicit RemoteDrySource(RemoteBook& book) : book_(book) {}

  Result<void> read_answers(const Plan& plan) {
    std::vector<PaymentId> ids;
    auto read = read_steps(plan, [&](const Step& step) {
      for (const PlannedRow& row : step.rows)
        if (step.worker != Step::kRejected)
          ids.push_back(*PaymentId::parse(row.text(plan.form.header).payment_id));
      return ids.size() < kIdsInLookup ? Result<void>() : keep_answers(std::exchange(ids, {}));
    });
    return read ? keep_answers(ids) : read;
  }

  book::AccountState read_account(uint32_t index) override {
    const AccountReading* const account = find_reading(index);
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

  int64_t age_ms() const override { return 0; }

  Result<book::HoldCell> recall_hold(const PaymentId& id) override {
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

  Result<std::deque<PaymentId>> list_due_holds(uint32_t account) override {
    std::deque<PaymentId> due;
    const AccountReading* const reading = find_reading(account);
    if (!reading || reading->balance.held == 0) return due;
    const auto holds = book_.holds(reading->info.account);
    if (!holds) return holds.error();
    for (const HoldInfo& hold : *holds)
      if (is_hold_due(hold)) due.push_back(hold.id);
    return due;
  }

  Result<PaymentInfo> find_original(const Refund& refund) override {
    const auto found = book_.find_at(refund.of, {});
    if (!found) return found.error();
    if (auto refundable = book::check_refundable(found->payment); !refundable)
      return refundable.error();
    return found->payment;
  }

  Result<book::Refunded> find_refunded(const PaymentInfo& original) override {
    const auto report = book_.report_payment(original.id, original.position, false);
    if (!report) return report.error();
    return report->refunded ? Result(*report->refunded) : book::refunds_forgotten();
  }

  Result<std::optional<book::IdAnswer>> find_answer(const book::Compound& request, size_t index,
                                                    const book::HoldCell& hold) override {
    const Payment& payment = request.payments[index];
    const auto kept = answers_.find(key_of(payment.id()));
    if (!kept) return kept.error();
    if (!*kept && hold.index == 0) return std::optional<book::IdAnswer>();
    const uint64_t content = book::content_of(request, index);
    if (!*kept) {
      // The hold has outlived its ID, and the gateway does not show the content that it keeps.
      const Posting& debit = payment.postings()[0];
      const bool is_same = debit.account.index == hold.account() && debit.amount == hold.amount();
      return std::optional(book::IdAnswer{.content = is_same ? content : ~content});
    }
    const auto [book_content, code, position] = **kept;
    const Payment sent = book_.with_book_handles(payment);
    const auto in_book = book::Compound::of_one(sent, request.terms_of(index));
    const bool is_same = book::content_of(in_book, 0) == book_content;
    return std::optional(book::IdAnswer{.code = static_cast<uint8_t>(code),
                                        .position = position,
                                        .content = is_same ? content : ~content});
  }

  Result<Receipt> answer_again(const book::SentPayment& sent,
                               const book::IdAnswer& answer) override {
    if (answer.content == sent.content && answer.code == 0) return Receipt{};
    if (answer.content == sent.content)
      return repeat_refusal(static_cast<Code>(answer.code), sent.payment);
    Error conflict{.code = Code::payment_conflict};
    if (const auto first = book_.find_in_window(sent.payment.id());
        first && first->payment.record_held)
      conflict = book::describe_conflict(sent, first->payment);
    return conflict;
  }

 private:
  Result<void> keep_answers(std::span<const PaymentId> ids) {
    const auto answers = book_.find_answers(ids);
    if (!answers) return answers.error();
    for (const std::optional<RemoteAnswer>& answer : *answers) {
      if (!answer) continue;
      const PaymentInfo& use = answer->payment;
      const SpoolMap::Value value{answer->content, static_cast<uint64_t>(use.refusal),
                                  use.position.value};
      if (auto kept = answers_.put(key_of(use.id), value); !kept) return kept;
    }
    return {};
  }

  // A hold or an original may name an account that no row does.
  const AccountReading* find_reading(uint32_t index) {
    if (!book_.directory().has({index})) return nullptr;
    const auto account = book_.find_account(book_.directory().entry({index}).id);
    return account ? &book_.recall_account(*account) : nullptr;
  }

  RemoteBook& book_;
  SpoolMap answers_;  // {the book's content, code, position}
};

}  // namespace

Result<std::unique_ptr<DrySource>> open_remote_dry_source(RemoteBook& book, const Plan& plan) {
  CASBOOK_ASSERT(book.reads_all() && !book.is_sharded());
  auto source = std::make_unique<RemoteDrySource>(book);
  if (auto read = source->read_answers(plan); !read) return read.error();
  return {std::move(source)};
}

}  // namespace casbook::cli
