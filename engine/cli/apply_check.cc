#include "cli/apply_check.h"

#include "base/error.h"
#include "base/hash.h"
#include "cli/dry_book.h"

namespace casbook::cli {

namespace {

uint64_t hash_content(const Request& request) {
  const Payment& payment = request.payment;
  std::vector<uint64_t> words{payment.code(), payment.user_data()[0], payment.user_data()[1],
                              static_cast<uint64_t>(request.kind),
                              HashOfId()(request.related.value)};
  for (const Posting& posting : std::span(payment.postings()).first(payment.posting_count()))
    words.insert(words.end(), {posting.account.index, static_cast<uint64_t>(posting.side),
                               static_cast<uint64_t>(posting.amount)});
  return base::hash_bytes(words.data(), words.size() * sizeof(uint64_t),
                          base::hash_bytes(payment.reference().data(), payment.reference().size()));
}

class Forecaster {
 public:
  Forecaster(const Plan& plan, const Book& book, DryBook& dry)
      : plan_(plan), book_(book), dry_(dry), ids_(plan.rows) {
    forecast_.to_pay.resize(plan.ledgers.size());
  }

  Result<Forecast> run(RejectsFile& rejects) {
    for (SpoolReader steps(plan_.steps.file(), 0, plan_.steps.bytes()); !steps.is_at_end();) {
      const auto bytes = steps.next();
      if (!bytes) return bytes.error();
      step_.decode(*bytes);
      if (step_.worker == Step::kRejected)
        forecast_.summary.add_unpaid(plan_, step_, {}, rejects);
      else if (auto counted = count_step(rejects); !counted)
        return counted.error();
    }
    return forecast_;
  }

 private:
  Result<void> count_step(RejectsFile& rejects) {
    const auto find = [this](const AccountId& id) { return dry_.find_account(id); };
    if (auto made = make_requests(step_, plan_.form.header, plan_.ledgers, find, requests_); !made)
      return made;
    is_duplicate_ = is_not_compared_ = false;
    const auto is_new = answer();
    const size_t rows = step_.rows.size();
    forecast_.duplicates += is_duplicate_ ? rows : 0;
    forecast_.not_compared += is_not_compared_ ? rows : 0;
    if (!is_new) {
      const Error& error = is_new.error();
      if (exit_code_of(error.code) == ExitCode::environment) return error;
      forecast_.summary.add_unpaid(
          plan_, step_, base::error_of(error.code, describe_refusal(error, requests_)), rejects);
      return {};
    }
    (*is_new ? forecast_.summary.executed : forecast_.summary.replayed) += rows;
    for (const Request& request : requests_)
      for (const Posting& posting :
           std::span(request.payment.postings()).first(request.payment.posting_count()))
        if (*is_new && posting.side == Side::credit)
          forecast_.to_pay[posting.account.ledger] += posting.amount;
    return {};
  }

  // Returns whether the id was executed, by the book or further up; or the refusal that it keeps.
  Result<bool> was_executed(const Request& request) {
    if (request.kind > PaymentKind::hold) return false;
    const auto above = ids_.find(key_of(request.payment.id()));
    if (!above) return above.error();
    is_duplicate_ |= above->has_value();
    if (*above && (**above)[1] != kNotKept) {
      const auto [content, refusal, line] = **above;
      if (content != hash_content(request))
        return base::error_of(Code::payment_conflict, "differs from line " + std::to_string(line));
      return refusal == 0 ? Result<bool>(true) : static_cast<Code>(refusal);
    }
    const auto known = book_.lookup(request.payment.id());
    if (!known)
      return known.error().code == Code::payment_missing ? Result<bool>(false) : known.error();
    if (auto kept = keep(request, kNotKept); !kept) return kept.error();
    is_not_compared_ |= !known->record_held;
    if (known->record_held) {
      const bool is_same_kind = known->kind == request.kind && known->related == request.related;
      const std::string field = is_same_kind ? find_difference(request.payment, *known) : "kind";
      if (!field.empty()) return base::error_of(Code::payment_conflict, "differs in: " + field);
    }
    return known->executed ? Result<bool>(true) : known->refusal;
  }

  Result<void> keep(const Request& request, uint64_t refusal) {
    if (request.kind > PaymentKind::hold) return {};
    return ids_.put(key_of(request.payment.id()),
                    {hash_content(request), refusal, step_.rows[0].line});
  }

  // Returns whether the step is executed now, and not replayed.
  Result<bool> answer() {
    size_t known = 0;
    for (const Request& request : requests_) {
      auto executed = was_executed(request);
      // The payment that its list was refused for says why.
      if (!executed &&
          (executed.error().code != Code::linked_refused || &request == &requests_.back()))
        return executed;
      known += !executed || *executed;
    }
    if (known != 0) return known == requests_.size() ? Result<bool>(false) : Code::payment_conflict;
    auto executed = dry_.execute(requests_);
    const uint64_t refusal = executed ? 0
                             : executed.error().recorded
                                 ? static_cast<uint64_t>(executed.error().code)
                                 : kNotKept;
    for (const Request& request : requests_)
      if (auto kept = keep(request, refusal); !kept) return kept.error();
    return executed;
  }

  static constexpr uint64_t kNotKept = UINT64_MAX;  // the row leaves no answer under its id

  const Plan& plan_;
  const Book& book_;
  DryBook& dry_;
  SpoolMap ids_;
  Forecast forecast_;
  Step step_;
  std::vector<Request> requests_;
  bool is_duplicate_ = false, is_not_compared_ = false;
};

}  // namespace

Result<Forecast> forecast(const Plan& plan, const Book& book, PaymentFinder& finder,
                          std::span<const AccountOptions> opening, RejectsFile& rejects) {
  DryBook dry(plan, book, finder, opening);
  return Forecaster(plan, book, dry).run(rejects);
}

}  // namespace casbook::cli
