#include "files/reports/apply_summary.h"

#include <cstring>

#include "files/sending/apply_board.h"
#include "service/requests/refusal_codes.h"

namespace casbook::files {

namespace {

Error why_left(const ApplyBoard& board, const std::string& leader) {
  if (leader.empty())
    return {.code = Code::outcome_unknown,
            .detail = "this row may have been paid: apply it again with the same payment ID"};
  return {.code = board.flags().has_sent.load_relaxed() ? Code::outcome_unknown : Code::not_leader, .detail = leader};
}

// With these codes the book has not looked at the row, which an earlier run may have paid.
bool is_unanswered(Code code) {
  constexpr Code kCodes[] = {Code::outcome_unknown, Code::quarantined,  Code::book_closed,
                             Code::slot_moving,     Code::not_admitted, Code::group_unavailable,
                             Code::backpressure};
  return std::ranges::count(kCodes, code) > 0;
}

}  // namespace

bool is_verdict_on_row(Code code) {
  // The book checks accounts, holds and amounts only after it has looked the ID up.
  if (code >= Code::account_missing && code <= Code::linked_refused) return true;
  return code == Code::bad_argument || code == Code::ledger_missing ||
         code == Code::payment_conflict || code == Code::payment_missing;
}

Error why_unpaid(const PlannedRow& row, const Error& refusal) {
  return row.reject != Code{} ? Error{.code = row.reject, .detail = row.detail} : refusal;
}

std::string describe_unpaid(uint64_t line, const Error& why) {
  return "line " + std::to_string(line) + ": " + code_name(why.code) + ": " +
         (why.detail.empty() ? code_text(why.code) : why.detail);
}

void ApplySummary::add_unpaid(const Plan& plan, const Step& step, const Error& why,
                              RejectsFile& rejects) {
  constexpr size_t kReasonsShown = 5;
  const bool is_reject = step.is_rejected();
  (is_reject ? rejected : is_unanswered(why.code) ? unanswered : refused) += step.rows.size();
  has_unknown_rows |= !is_reject && !is_verdict_on_row(why.code);
  has_undeclined_rows |= !is_reject && !service::is_refusal_code(why.code);
  for (const PlannedRow& row : step.rows) {
    const Error error = why_unpaid(row, why);
    ++reasons[code_name(error.code)];
    rejects.add(plan.form.header, row, error);
    // The command says once what holds for all rows that were left.
    if (first_reasons.size() < kReasonsShown && error.code != Code::outcome_unknown &&
        error.code != Code::not_leader)
      first_reasons.push_back(describe_unpaid(row.line, error));
  }
}

Result<ApplySummary> sum_up(const Plan& plan, const ApplyBoard& board, const std::string& leader,
                            RejectsFile& rejects, const StepSink& sink) {
  const Error left = why_left(board, leader);
  const SendingProgress progress = board.progress();
  ApplySummary summary{.executed = progress.executed, .replayed = progress.replayed, .position = std::max(progress.position, plan.replayed_until)};
  SpoolReader refusals(board.refusals(), 0, progress.refusal_bytes);
  AnsweredStep refusal;
  uint64_t place = 0;
  const auto read = read_steps(plan, [&](Step& step) -> Result<void> {
    if (refusal.steps <= place && !refusals.is_at_end()) {
      const auto bytes = refusals.next();
      if (!bytes) return bytes.error();
      try_unpack(*bytes, refusal);
    }
    const bool is_refused = refusal.steps == place + 1;
    if (plan.is_known_replay(place)) {
      summary.replayed += step.rows.size();
      sink(place++, step, nullptr);
    } else if (step.is_rejected() || is_refused || place >= progress.steps) {
      const Error why = why_unpaid(step.rows[0], is_refused ? Error{.code = refusal.code, .detail = refusal.detail} : left);
      summary.add_unpaid(plan, step, why, rejects);
      sink(place++, step, &why);
    } else {
      sink(place++, step, nullptr);
    }
    return {};
  });
  return read ? Result(summary) : read.error();
}

}  // namespace casbook::files
