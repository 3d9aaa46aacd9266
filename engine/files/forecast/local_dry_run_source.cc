// The DryRunSource of a book on this host, which reads the book's own tables.
#include "api/book_impl.h"
#include "book/accounts/accounts.h"
#include "book/pay/pay.h"
#include "book/pay/refunded_sums.h"
#include "files/forecast/dry_run_source.h"

namespace casbook::files {

namespace {

class LocalDryRunSource final : public DryRunSource {
 public:
  explicit LocalDryRunSource(client::CommandBook& book)
      : DryRunSource(book),
        core_(BookAccess::core_of(*book.local())),
        hold_table_(core_->store, core_->tables),
        slots_(core_->store, core_->tables),
        age_ms_(book::Age(core_->store, core_->tables).peek_ms()) {
    slots_.begin();
  }

  Result<void> read_answers(const Plan&) override { return {}; }
  int64_t age_ms() const override { return age_ms_; }

  Result<book::HoldCell> recall_hold(const PaymentId& id) override {
    if (hold_table_.count() == 0) return book::HoldCell{};
    return hold_table_.recall_hold(id, {});
  }

  Result<std::deque<PaymentId>> list_due_holds(uint32_t account) override {
    std::deque<PaymentId> due;
    if (hold_table_.count() == 0 || account >= core_->tables.account_count()) return due;
    const bool is_sound = hold_table_.visit_open(account, [&](const book::HoldCell& hold) {
      if (hold.is_due(age_ms_)) due.push_back(hold.id());
      return true;
    });
    if (!is_sound) return Code::damaged;
    return due;
  }

  Result<PaymentInfo> find_original(const Refund& refund) override {
    const auto found = DryRunSource::find_original(refund);
    if (!found) return found.error();
    return book::find_original(core_->store, core_->tables, core_->ids, {found->id, {}, *found});
  }

  Result<std::optional<book::IdAnswer>> find_answer(const book::Compound& request, size_t index,
                                                    const book::HoldCell& hold) override {
    const Payment& payment = request.payments[index];
    const book::PayerSlot slot = slots_.find_payer_slot(payment);
    auto answer = core_->ids.find(payment.id(), slots_.scope_of(slot));
    if (hold.index != 0 && (!slot || hold_table_.slot_of_hold(hold) == slot))
      answer = book::answer_of_hold(hold);
    if (!answer || !slots_.is_placed()) return answer;
    const uint64_t content = book::content_of(request, index);
    const uint64_t placed = book::placed_content(core_->store, core_->tables, payment,
                                                 book::relation_of(request.terms_of(index)));
    if (hold.index != 0 && book::is_same_older_hold(slots_.head(), hold, payment, placed))
      answer->content = content;
    book::PaymentIds::Key key;
    core_->ids.make_key(payment.id(), key);
    return std::optional(slots_.recognise(core_->ids, key, *answer, content, placed));
  }

  Result<Receipt> answer_again(const book::SentPayment& sent,
                               const book::IdAnswer& answer) override {
    if (auto comparable = slots_.check_comparable(sent.payment, answer); !comparable)
      return comparable.error();
    return book::answer_again(core_->store, core_->tables, sent, answer);
  }

  bool is_placed() const override { return slots_.is_placed(); }

  void name_absent_accounts(service::NamedRequest& request) override {
    service::name_remote_accounts(request, *book_.local());
  }

  Result<void> admit(const Payment& payment) override {
    const auto admitted = slots_.admit(payment);
    return admitted ? Result<void>() : admitted.error();
  }

  // A refund within this group does not depend on the sums that other groups count.
  Result<book::Refunded> find_refunded(const PaymentInfo& original) override {
    const auto own = book::read_sums(hold_table_, book::HoldKey::of_refunds(original));
    const auto moved =
        own ? book::read_moved_refunds(core_->store, core_->tables, original) : own.error();
    if (original.position.value < hold_table_.refund_floor()) return book::refunds_forgotten();
    return moved ? book::add_sums(own->sums, *moved) : moved;
  }

  Result<void> admit_account(uint32_t index) override {
    const auto admitted = slots_.admit_money(index);
    return admitted ? Result<void>() : admitted.error();
  }

 private:
  const std::shared_ptr<const api::Core> core_;
  const book::HoldTable hold_table_;
  book::SlotCheck slots_;
  const int64_t age_ms_;
};

}  // namespace

std::unique_ptr<DryRunSource> open_dry_source(client::CommandBook& book) {
  return book.local() ? std::make_unique<LocalDryRunSource>(book)
                      : std::make_unique<DryRunSource>(book);
}

}  // namespace casbook::files
