#include "files/forecast/apply_check.h"

#include "base/error.h"
#include "book/ids/retry_id.h"
#include "files/forecast/dry_run_book.h"
#include "files/plan/id_uses.h"
#include "files/sending/apply_worker.h"
#include "service/requests/commit_request.h"

namespace casbook::files {

namespace {

// Answers the ids of each step, and passes the steps whose ids are new to the DryRunBook.
class Forecaster {
 public:
  Forecaster(const Plan& plan, client::CommandBook& book, std::span<const AccountOptions> opening,
             const StepSink& sink)
      : plan_(plan),
        book_(book),
        source_(open_dry_source(book)),
        dry_(plan, book, *source_, opening),
        sink_(sink),
        ids_(plan.rows) {
    forecast_.to_pay.resize(plan.ledgers.size());
  }

  Result<Forecast> run(RejectsFile& rejects, bool only_recalls) {
    only_recalls_ = only_recalls;
    if (auto read = source_->read_answers(plan_); !read) return read.error();
    uint64_t place = 0;
    const auto read = read_steps(plan_, [&](Step& step) -> Result<void> {
      std::swap(step_, step);
      auto paid = step_.is_rejected() ? why_unpaid(step_.rows[0], {}) : count_step();
      if (!paid && !step_.is_rejected() && !is_about_row(paid.error())) return paid;
      if (!paid) forecast_.summary.add_unpaid(plan_, step_, paid.error(), rejects);
      if (sink_) sink_(place++, step_, paid ? nullptr : &paid.error());
      return {};
    });
    if (auto answered = book_.check_answered(); !answered) return answered.error();
    return read ? Result(forecast_) : read.error();
  }

 private:
  // The book stores the refund of a retried order with the ID of the retry.
  Result<void> follow_retry(PaymentTerms& terms) {
    if (terms.kind != PaymentKind::refund) return {};
    const PaymentId retry = book::make_retry_id(terms.related);
    const auto uses = find_id_uses(book_, std::array{terms.related, retry});
    if (!uses) return uses.error();
    const auto above = ids_.find(key_of(retry));
    if (!above) return above.error();
    if ((*uses)[0] == IdUse::refused && ((*uses)[1] == IdUse::taken || *above))
      terms.related = retry;
    return {};
  }

  Result<void> count_step() {
    const auto find = [this](const AccountId& id) { return dry_.find_account(id); };
    if (auto made = make_requests(step_, plan_.form.header, plan_.ledgers, requests_); !made)
      return made;
    if (auto resolved = resolve_with(find, plan_.ledgers, requests_); !resolved) return resolved;
    for (service::NamedRequest& request : requests_) {
      source_->name_absent_accounts(request);
      if (auto followed = follow_retry(request.terms); !followed) return followed;
    }
    is_duplicate_ = false;
    auto is_new = answer();
    const size_t rows = step_.rows.size();
    forecast_.duplicates += is_duplicate_ ? rows : 0;
    if (!is_new) {
      Error error =
          service::explain_refusal(requests_[is_new.error().payment.value_or(0)], is_new.error());
      if (!is_about_row(error)) return error;
      return base::error_of(error.code, describe_refusal(error, requests_));
    }
    (*is_new ? forecast_.summary.executed : forecast_.summary.replayed) += rows;
    return {};
  }

  void count_credits() {
    for (const book::PlannedPayment& planned : dry_.made())
      for (const Posting& posting : book::postings_of(planned.payment()))
        if (book::is_transfer(planned.terms->kind) && posting.side == Side::credit)
          forecast_.to_pay[posting.account.ledger] += posting.amount;
  }

  // Returns whether the step is executed now, and not replayed.
  Result<bool> answer() {
    const service::NamedRequest& first = requests_[0];
    if (!first.has_own_id()) {
      const auto is_new = dry_.void_hold(first.payment.id());
      return only_recalls_ && is_new && *is_new ? Code::payment_missing : is_new;
    }
    const service::CommitRequest commit(requests_, requests_.size() > 1);
    const book::Compound& request = commit.compound();
    std::vector<std::optional<book::IdAnswer>> answers;
    for (size_t p = 0; p < requests_.size(); ++p) {
      const auto known = find_answer(request, p);
      if (!known) return known.error();
      answers.push_back(*known);
    }
    if (auto sound = check_request(request); !sound) return sound.error();
    if (std::ranges::any_of(answers, &std::optional<book::IdAnswer>::has_value)) {
      if (auto replayed = replay(request, answers); !replayed) return replayed.error();
      return false;
    }
    if (only_recalls_) return Code::payment_missing;
    const Result<void> executed = dry_.execute(request);
    if (auto kept = keep_answers(request, executed); !kept) return kept.error();
    if (!executed) return executed.error();
    count_credits();
    return true;
  }

  static Result<void> check_request(const book::Compound& request) {
    const bool is_single = !request.is_list && book::is_plain(request.terms_of(0));
    return is_single ? book::check_single(request.payments[0]) : book::check_compound(request);
  }

  // Returns what the id was answered with, by the book or further up in the file.
  Result<std::optional<book::IdAnswer>> find_answer(const book::Compound& request, size_t payment) {
    const PaymentId& id = request.payments[payment].id();
    const auto above = ids_.find(key_of(id));
    if (!above) return above.error();
    is_duplicate_ |= above->has_value();
    if (*above && (**above)[1] != kNotKept) {
      const auto [content, code, line] = **above;
      return std::optional(book::IdAnswer{.code = static_cast<uint8_t>(code),
                                          .time_ms = -static_cast<int64_t>(line),
                                          .position = kLinePosition + line,
                                          .content = content});
    }
    if (!*above)
      if (auto kept = ids_.put(key_of(id), {0, kNotKept, 0}); !kept) return kept.error();
    return find_in_book(request, payment);
  }

  Result<std::optional<book::IdAnswer>> find_in_book(const book::Compound& request, size_t index) {
    const Payment& payment = request.payments[index];
    const auto hold = request.terms_of(index).kind == PaymentKind::hold
                          ? dry_.find_hold(payment.id())
                          : Result(book::HoldCell{});
    if (!hold) return hold.error();
    return source_->find_answer(request, index, *hold);
  }

  // Returns the first refusal in order of precedence that the ids keep.
  Result<void> replay(const book::Compound& request,
                      std::span<const std::optional<book::IdAnswer>> answers) {
    Result<void> first = book::check_answered_together(answers, source_->is_placed());
    if (!first) return first;
    for (size_t p = 0; p < answers.size(); ++p) {
      const Payment& payment = request.payments[p];
      const auto read_traits = [&](uint32_t posting) {
        return dry_.read_traits(payment.postings()[posting].account.index);
      };
      const auto receipt = replay_one(request, p, *answers[p]);
      const Result<void> replayed =
          receipt ? book::check_retried_ledgers(payment, *answers[p], read_traits)
                  : receipt.error();
      if (!replayed && (first || replayed.error().code < first.error().code))
        first = request.at_payment(replayed.error(), p);
    }
    return first;
  }

  Result<Receipt> replay_one(const book::Compound& request, size_t payment,
                             const book::IdAnswer& answer) const {
    const book::SentPayment sent{request.payments[payment], book::content_of(request, payment),
                                 request.terms_of(payment)};
    if (answer.position < kLinePosition) return source_->answer_again(sent, answer);
    if (answer.content != sent.content)
      return base::error_of(Code::payment_conflict,
                            "differs from the payment with the same ID in line " +
                                std::to_string(answer.position - kLinePosition));
    if (answer.code != 0) return static_cast<Code>(answer.code);
    return Receipt{};
  }

  Result<void> keep_answers(const book::Compound& request, const Result<void>& executed) {
    if (!executed && !executed.error().recorded) return {};
    book::Verdict verdict;
    if (!executed) verdict = {executed.error().code, executed.error().payment.value_or(0)};
    for (size_t p = 0; p < request.payments.size(); ++p) {
      const SpoolMap::Value answer{book::content_of(request, p),
                                   static_cast<uint64_t>(verdict.answer_of(p)), step_.rows[0].line};
      if (auto kept = ids_.put(key_of(request.payments[p].id()), answer); !kept) return kept;
    }
    return {};
  }

  // A step of the file is answered at this position plus its line, above all positions of a book.
  static constexpr uint64_t kLinePosition = uint64_t{1} << 63;
  static constexpr uint64_t kNotKept = UINT64_MAX;  // the row leaves no answer under its id

  const Plan& plan_;
  client::CommandBook& book_;
  const std::unique_ptr<DryRunSource> source_;
  DryRunBook dry_;
  const StepSink& sink_;
  SpoolMap ids_;  // {content, code or kNotKept, line}
  Forecast forecast_;
  Step step_;
  bool only_recalls_ = false;
  std::vector<service::NamedRequest> requests_;
  bool is_duplicate_ = false;
};

}  // namespace

Result<Forecast> forecast(const Plan& plan, client::CommandBook& book,
                          std::span<const AccountOptions> opening, RejectsFile& rejects,
                          const StepSink& sink) {
  return Forecaster(plan, book, opening, sink).run(rejects, false);
}

Result<void> recall_answers(const Plan& plan, client::CommandBook& book, const StepSink& sink) {
  RejectsFile unlisted("");
  const auto read = Forecaster(plan, book, {}, sink).run(unlisted, true);
  return read ? Result<void>() : read.error();
}

}  // namespace casbook::files
