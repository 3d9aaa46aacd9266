#include "files/reports/apply_summary.h"

#include <cstring>

#include "files/sending/apply_board.h"

namespace casbook::files {

namespace {

Error why_left(const Plan& plan, const ApplyBoard& board, const std::string& leader) {
  if (leader.empty())
    return {.code = Code::outcome_unknown,
            .detail = "this row may have been paid: apply it again with the same payment ID"};
  for (size_t i = 0; i < plan.shares.size(); ++i)
    if (board.workers[i].has_sent.load_relaxed())
      return {.code = Code::outcome_unknown, .detail = leader};
  return {.code = Code::not_leader, .detail = leader};
}

// The refusals of one worker, in the order of its steps.
class RefusalReader {
 public:
  RefusalReader(const ScratchFile& file, uint64_t bytes) : reader_(file, 0, bytes) {}

  // Returns null for a step that was paid.
  Result<const Error*> find(uint64_t step_end) {
    if (head_.step_end < step_end && !reader_.is_at_end()) {
      const auto item = reader_.next();
      if (!item) return item.error();
      std::memcpy(&head_, item->data(), sizeof head_);
      error_ = {.code = static_cast<Code>(head_.code),
                .detail = std::string(item->substr(sizeof head_))};
    }
    return head_.step_end == step_end ? &std::as_const(error_) : nullptr;
  }

 private:
  SpoolReader reader_;
  RefusalHead head_{};
  Error error_{};
};

}  // namespace

bool is_verdict_on_row(Code code) {
  // The book checks accounts, holds and amounts only after it has looked the ID up.
  if (code >= Code::account_missing && code <= Code::linked_refused) return true;
  return code == Code::bad_argument || code == Code::ledger_missing ||
         code == Code::payment_conflict || code == Code::payment_missing;
}

Error why_unpaid(const Step& step, const PlannedRow& row, const Error& refusal) {
  return step.worker == Step::kRejected ? Error{.code = row.reject, .detail = row.detail} : refusal;
}

std::string describe_unpaid(uint64_t line, const Error& why) {
  return "line " + std::to_string(line) + ": " + code_name(why.code) + ": " +
         (why.detail.empty() ? code_text(why.code) : why.detail);
}

void ApplySummary::add_unpaid(const Plan& plan, const Step& step, const Error& why,
                              RejectsFile& rejects) {
  constexpr size_t kReasonsShown = 5;
  const bool is_reject = step.worker == Step::kRejected;
  (is_reject                           ? rejected
   : why.code == Code::outcome_unknown ? unanswered
                                       : refused) += step.rows.size();
  has_unknown_rows |= !is_reject && !is_verdict_on_row(why.code);
  for (const PlannedRow& row : step.rows) {
    const Error error = why_unpaid(step, row, why);
    ++reasons[code_name(error.code)];
    rejects.add(plan.form.header, row, error);
    // The command says once what holds for all rows that were left.
    if (first_reasons.size() < kReasonsShown && error.code != Code::outcome_unknown &&
        error.code != Code::not_leader)
      first_reasons.push_back(describe_unpaid(row.line, error));
  }
}

Result<ApplySummary> sum_up(const Plan& plan, const ApplyBoard& board, const std::string& leader,
                            RejectsFile& rejects, const UnpaidSink& sink) {
  const Error left = why_left(plan, board, leader);
  ApplySummary summary;
  std::vector<RefusalReader> refusals;
  for (size_t i = 0; i < plan.shares.size(); ++i) {
    const ShareProgress progress = board.workers[i].progress();
    summary.executed += progress.executed, summary.replayed += progress.replayed;
    summary.position = std::max(summary.position, progress.position);
    refusals.emplace_back(board.refusals[i], progress.refusal_bytes);
  }
  Step step;
  SpoolReader steps(plan.steps.file(), 0, plan.steps.bytes());
  for (uint64_t place = 0; !steps.is_at_end() && summary.executed + summary.replayed + summary.unpaid() < plan.rows; ++place) {
    const auto bytes = steps.next();
    if (!bytes) return bytes.error();
    const uint32_t worker = Step::worker_of(*bytes);
    const bool is_answered =
        worker != Step::kRejected && steps.offset() <= board.workers[worker].progress().offset;
    const auto why = is_answered ? refusals[worker].find(steps.offset()) : &left;
    if (!why) return why.error();
    if (!*why) continue;
    step.decode(*bytes);
    summary.add_unpaid(plan, step, **why, rejects);
    if (sink) sink(place, step, why_unpaid(step, step.rows[0], **why));
  }
  return summary;
}

}  // namespace casbook::files
