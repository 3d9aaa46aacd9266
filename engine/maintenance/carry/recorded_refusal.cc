#include "maintenance/carry/recorded_refusal.h"

#include "api/session_commit.h"
#include "base/assert.h"

namespace casbook::daemon {

namespace {

class RefusalWriter {
 public:
  RefusalWriter(log::LogWriter& writer, const book::Tables& tables, const book::Compound& sent,
                std::span<const Payment> booked, std::span<const Code> codes)
      : writer_(writer), tables_(tables), sent_(sent), booked_(booked), codes_(codes) {}

  Result<bool> write() {
    if (const auto feature = book::find_later_feature(sent_))
      if (auto admitted = book::admit_long_ids(writer_, tables_, *feature); !admitted)
        return admitted.error();
    // Progress: each further attempt follows another commit on a bucket of these IDs.
    for (;;) {
      const int64_t date_ms = base::wall_clock_ms();
      ids_.keep_age(writer_, date_ms);
      add_notes(date_ms);
      const auto kind = add_ids(date_ms);
      if (!kind) return kind.error();
      if (*kind == book::IdPlan::Kind::found) return false;
      if (*kind == book::IdPlan::Kind::raced) continue;
      const commit::Outcome outcome = writer_.commit(*set_).outcome;
      if (outcome == commit::Outcome::committed) return true;
      if (outcome != commit::Outcome::conflict) return book::failure_of(writer_.store(), outcome);
    }
  }

 private:
  uint8_t answer_of(size_t index) const { return static_cast<uint8_t>(codes_[index]); }

  void add_notes(int64_t date_ms) {
    set_->clear();
    set_->describe(sent_.is_list ? commit::Kind::linked_refusal : commit::Kind::refusal, date_ms);
    if (sent_.is_list) set_->note(booked_.size());
    for (size_t i = 0; i < booked_.size(); ++i) {
      const PaymentTerms& terms = sent_.terms_of(i);
      book::PaymentContent content;
      content.take(booked_[i]);
      const bool is_balancing = terms.balanced != BalancedSide::none;
      book::note_payment(
          *set_, booked_[i], content, answer_of(i),
          {.terms = terms,
           .asked = is_balancing ? sent_.payments[i].postings()[0].amount
                    : terms.kind == PaymentKind::hold_change ? terms.amount.value_or(0)
                                                             : 0,
           .is_in_list = sent_.is_list,
           .previous = i == 0 ? nullptr : &booked_[i - 1]});
    }
  }

  Result<book::IdPlan::Kind> add_ids(int64_t date_ms) {
    using Kind = book::IdPlan::Kind;
    for (size_t i = 0; i < booked_.size(); ++i) {
      book::PaymentIds::Key key;
      ids_.make_key(booked_[i].id(), key);
      id_set_->clear();
      book::IdPlan plan = ids_.plan_behind(*set_, writer_.executor(), key, date_ms, *id_set_);
      older_.plan(booked_[i].id(), key, date_ms, plan, book::kAnyId);
      if (plan.kind == Kind::found || plan.kind == Kind::raced) return plan.kind;
      if (plan.kind == Kind::too_old) return Code::payment_too_old;
      if (plan.kind == Kind::from_future) return Code::payment_from_future;
      if (plan.kind != Kind::fresh) return book::window_full(writer_, tables_);
      ids_.insert(*id_set_, answer_of(i), book::content_of(sent_, i), date_ms);
      if (!set_->has_room(id_set_->entries().size(), 0)) return book::window_full(writer_, tables_);
      set_->merge(*id_set_);
    }
    return Kind::fresh;
  }

  log::LogWriter& writer_;
  const book::Tables& tables_;
  const book::Compound& sent_;
  const std::span<const Payment> booked_;
  const std::span<const Code> codes_;
  book::PaymentIds ids_{writer_.store(), tables_};
  book::OlderPayments older_{writer_, tables_};
  const std::unique_ptr<commit::WriteSet> set_ = std::make_unique<commit::WriteSet>();
  const std::unique_ptr<commit::WriteSet> id_set_ = std::make_unique<commit::WriteSet>();
};

}  // namespace

Result<bool> record_refusal(Session& session, const book::Compound& sent,
                            std::span<const Payment> booked, std::span<const Code> codes) {
  CASBOOK_ASSERT(booked.size() == sent.payments.size() && codes.size() == booked.size());
  return SessionAccess::impl_of(session).commit([&](SessionAccess::Impl::Place& at) {
    return RefusalWriter(at.writer, at.core->tables, sent, booked, codes).write();
  });
}

}  // namespace casbook::daemon
