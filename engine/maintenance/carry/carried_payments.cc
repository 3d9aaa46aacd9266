#include "maintenance/carry/carried_payments.h"

#include <algorithm>

#include <casbook/session.h>

#include "api/session_commit.h"
#include "api/session_impl.h"
#include "base/assert.h"
#include "book/ids/retry_id.h"
#include "book/pay/compound.h"
#include "book/posting_sums.h"

namespace casbook::carry {
namespace {

// Records refusals under their IDs without judging the requests.
//
// LINEARIZATION POINT: the claim of the commit, which writes the IDs as a payment does. A request
// with one of these IDs therefore either commits first, or gets the refusal.
class RefusalWriter {
 public:
  RefusalWriter(log::LogWriter& writer, const book::Tables& tables, const book::Compound& sent,
                std::span<const Payment> booked, std::span<const Code> codes)
      : writer_(writer), tables_(tables), sent_(sent), booked_(booked), codes_(codes) {}

  Result<bool> write() {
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
      const book::IdPlan plan = ids_.plan_behind(*set_, writer_.executor(), key, date_ms, *id_set_);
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
  const std::unique_ptr<commit::WriteSet> set_ = std::make_unique<commit::WriteSet>();
  const std::unique_ptr<commit::WriteSet> id_set_ = std::make_unique<commit::WriteSet>();
};

// `codes` has the answer for each request. Returns false, and changes nothing, if the book has
// answered any of the IDs. Errors: those of a payment that are not recorded.
Result<bool> record_refusal(Session& session, const book::Compound& sent,
                            std::span<const Payment> booked, std::span<const Code> codes) {
  CASBOOK_ASSERT(booked.size() == sent.payments.size() && codes.size() == booked.size());
  return SessionAccess::impl_of(session).commit([&](SessionAccess::Impl::Place& at) {
    return RefusalWriter(at.writer, at.core->tables, sent, booked, codes).write();
  });
}

std::string key_of_id(const PaymentId& id) { return id.value.canonical().text(); }

Payment make_payment(const PaymentInfo& info, std::span<const Posting> postings) {
  Payment payment(book::mark_recorded_id(info.id));
  for (const Posting& posting : postings) payment.add(posting);
  payment.code(info.code).user_data(info.user_data[0], info.user_data[1]);
  return payment.reference(info.reference()).user(info.user());
}

// A record has the postings that were booked. A retry is recognised by what was sent, whose hash
// the record has written under the ID.
PaymentRequest recover_request(const log::Record& record, const PaymentInfo& info) {
  PaymentRequest request(make_payment(info, {}), book::terms_of(info));
  const auto booked = book::postings_of(info);
  std::vector<Posting> postings(booked.begin(), booked.end());
  if (info.kind == PaymentKind::hold_change || info.kind == PaymentKind::hold_void) return request;
  if (info.balanced != BalancedSide::none)
    for (Posting& posting : postings) posting.amount = info.asked;
  const auto was_sent = [&](const PaymentRequest& form) {
    const uint64_t content = book::content_of(book::Compound::of_one(form.payment, form.terms), 0);
    return std::ranges::count(std::span(record.changes, record.change_count), content,
                              &log::Change::new_value) != 0;
  };
  if (info.kind == PaymentKind::refund) {
    if (was_sent(request)) return request;
    PaymentRequest part = request;
    part.terms.amount = 0;
    for (const Posting& posting : booked)
      if (posting.side == Side::debit) *part.terms.amount += posting.amount;
    if (was_sent(part)) return part;
  }
  request.payment = make_payment(info, postings);
  return request;
}

std::string describe_answer(const PaymentInfo& payment) {
  return payment.executed ? "executed" : code_name(payment.refusal);
}

}  // namespace

void CarriedPayments::report(const PaymentInfo& payment, const std::string& now) {
  target_.report({payment.position, payment_kind_name(payment.kind), payment.id.value.text(),
                  describe_answer(payment), now});
}

Result<void> CarriedPayments::report_refusal(std::span<const PaymentInfo> payments,
                                             const Error& refusal) {
  if (!is_answer(refusal)) return refusal;
  for (const PaymentInfo& payment : payments) {
    const auto is_retried = refusal.replayed ? is_paid(book::make_retry_id(payment.id)) : false;
    if (!is_retried) return is_retried.error();
    const size_t index = static_cast<size_t>(&payment - payments.data());
    const Code code =
        refusal.payment.value_or(index) == index ? refusal.code : Code::linked_refused;
    report(payment, *is_retried ? "paid under its retry ID" : code_name(code));
  }
  return {};
}

Result<std::optional<PaymentInfo>> CarriedPayments::find_answer(const PaymentId& id) const {
  const auto known = call_with_retries([&] { return target_.book.lookup(id); });
  if (known) return std::optional(*known);
  if (known.error().code != Code::payment_missing) return known.error();
  return std::optional<PaymentInfo>();
}

Result<bool> CarriedPayments::is_paid(const PaymentId& id) const {
  const auto known = find_answer(id);
  if (!known) return known.error();
  return *known && (*known)->executed;
}

Result<const char*> CarriedPayments::find_obstacle(const PaymentId& id,
                                                   std::optional<Position> run) {
  const char* obstacle = nullptr;
  if (needless_retries_.contains(key_of_id(id)) || target_.later.has_paid_order_of(id))
    obstacle = "paid under its first ID";
  else if (target_.later.has_withdrawn(id))
    obstacle = "not sent: a corrected table has withdrawn it";
  else if (run && files_.is_doubtful(*run))
    obstacle = "not sent: apply the latest version of its file again";
  if (!obstacle) return obstacle;
  // A request that the book has answered moves no money.
  const auto known = find_answer(id);
  if (!known) return known.error();
  return *known ? nullptr : obstacle;
}

Result<Payment> CarriedPayments::translate(const Payment& payment) {
  std::vector<Posting> postings(payment.postings().begin(),
                                payment.postings().begin() + payment.posting_count());
  for (Posting& posting : postings) {
    const auto account = accounts_.translate(posting.account.index);
    if (!account) return account.error();
    posting.account = *account;
  }
  return book::with_postings(payment, postings);
}

Result<CarriedPayments::Requests> CarriedPayments::rebuild(const log::Record& record,
                                                           std::span<const PaymentInfo> payments) {
  Requests requests{{}, {}, {}, payments.front().linked};
  for (const PaymentInfo& info : payments) {
    const PaymentRequest request = recover_request(record, info);
    const auto sent = translate(request.payment);
    const auto booked = sent ? translate(make_payment(info, book::postings_of(info))) : sent;
    if (!booked) return booked.error();
    requests.sent.push_back(*sent);
    requests.booked.push_back(*booked);
    requests.terms.push_back(request.terms);
  }
  return requests;
}

Result<void> CarriedPayments::send(const Requests& requests,
                                   std::span<const PaymentInfo> payments) {
  std::vector<Receipt> receipts(payments.size());
  const auto sent = call_with_retries([&]() -> Result<void> {
    if (requests.is_list || !book::is_plain(requests.terms[0]))
      return SessionAccess::impl_of(target_.session)
          .submit(requests.compound(), kCarriedUntil, receipts);
    const auto receipt = target_.session.pay(requests.sent[0]);
    if (receipt) receipts[0] = *receipt;
    return receipt ? Result<void>() : receipt.error();
  });
  if (!sent) return report_refusal(payments, sent.error());
  (receipts[0].replayed ? target_.totals.replayed : target_.totals.executed) += payments.size();
  for (size_t i = 0; i < payments.size(); ++i) {
    const PaymentInfo& old = payments[i];
    // The book chooses these amounts.
    if (old.kind != PaymentKind::refund && old.balanced == BalancedSide::none) continue;
    const auto now = target_.book.find_payment(old.id, receipts[i].position, kCarryTimeout);
    if (now && now->record_held &&
        !std::ranges::equal(book::postings_of(*now), book::postings_of(old), {}, &Posting::amount,
                            &Posting::amount))
      report(old, "executed with another amount");
  }
  return {};
}

Result<void> CarriedPayments::refuse_again(const Requests& requests,
                                           std::span<const PaymentInfo> payments) {
  std::vector<Code> codes;
  for (const PaymentInfo& payment : payments) codes.push_back(payment.refusal);
  const auto is_recorded = call_with_retries(
      [&] { return record_refusal(target_.session, requests.compound(), requests.booked, codes); });
  if (!is_recorded) return report_refusal(payments, is_recorded.error());
  target_.totals.refusals += *is_recorded ? payments.size() : 0;
  for (const PaymentInfo& payment : *is_recorded ? payments.first(0) : payments) {
    const auto known = find_answer(payment.id);
    if (!known) return known.error();
    if (*known && (*known)->executed)
      needless_retries_.insert(key_of_id(book::make_retry_id(payment.id)));
    const std::string now = *known ? describe_answer(**known) : "unused";
    if (now != describe_answer(payment)) report(payment, now);
  }
  return {};
}

// A hold that had expired must not keep its money from the later payments.
Result<void> CarriedPayments::end_hold(const PaymentInfo& step) {
  if (step.kind != PaymentKind::hold_void) {
    const auto hold = target_.book.hold(step.id);
    if (!hold || !hold->remaining || hold->remaining->count() <= 1) return {};
  }
  const auto ended = call_with_retries(
      [&] { return target_.session.void_hold(step.id, kCarriedUntil, step.user()); });
  return ended ? Result<void>() : report_refusal({&step, 1}, ended.error());
}

Result<void> CarriedPayments::carry(const log::Record& record) {
  const std::vector<PaymentInfo> payments = book::read_payments(target_.core()->tables, record);
  if (payments.empty()) {
    // It names an account whose index the book does not have.
    target_.report({record.position, "payment", "",
                    record_kind_name(static_cast<RecordKind>(record.kind)),
                    code_name(Code::account_missing)});
    return {};
  }
  if (!book::has_own_id(payments.front())) return end_hold(payments.front());
  const auto run = files_.find_run(record);
  const auto obstacle = find_obstacle(payments.front().id, run);
  if (!obstacle) return obstacle.error();
  if (*obstacle) {
    for (const PaymentInfo& payment : payments) report(payment, *obstacle);
    return {};
  }
  auto requests = rebuild(record, payments);
  if (!requests) return report_refusal(payments, requests.error());
  if (run && payments.front().executed) requests->sent.front().guard(target_.lease_of_runs);
  return payments.front().executed ? send(*requests, payments) : refuse_again(*requests, payments);
}

}  // namespace casbook::carry
