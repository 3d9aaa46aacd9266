#include "cli/apply_summary.h"

namespace casbook::cli {

namespace {

Error why_left(const Plan& plan, const ApplyBoard& board, const std::string& leader) {
  if (leader.empty())
    return {.code = Code::outcome_unknown, .detail = "not answered: send the same id again"};
  for (size_t i = 0; i < plan.shares.size(); ++i)
    if (board.workers[i].has_sent.load_relaxed())
      return {.code = Code::outcome_unknown, .detail = leader};
  return {.code = Code::not_leader, .detail = leader};
}

class Count {
 public:
  Count(ApplySummary& summary, RejectsFile& rejects) : summary_(summary), rejects_(rejects) {}

  void add(const PlannedOrder& planned, const RowAnswer& row, const Error& left) {
    switch (row.answer()) {
      case Answer::executed:
        ++summary_.executed;
        return;
      case Answer::replayed:
        ++summary_.replayed;
        return;
      case Answer::refused:
        ++summary_.refused;
        return put(planned.line, planned.order.id.value.text(),
                   {.code = row.code(), .detail = row.detail()});
      case Answer::none:
        ++(left.code == Code::not_leader ? summary_.refused : summary_.unanswered);
        return put(planned.line, planned.order.id.value.text(), left);
    }
  }
  void add(const Reject& reject) {
    ++summary_.rejected;
    put(reject.line, reject.payment_id, reject.error);
  }

 private:
  void put(uint64_t line, const std::string& payment_id, const Error& why) {
    ++summary_.reasons[code_name(why.code)];
    rejects_.add(line, payment_id, why);
  }

  ApplySummary& summary_;
  RejectsFile& rejects_;
};

}  // namespace

ExitCode ApplySummary::exit_code() const {
  if (unanswered > 0) return ExitCode::outcome_unknown;
  return refused + rejected > 0 ? ExitCode::refused : ExitCode::done;
}

ApplySummary sum_up(const Plan& plan, const ApplyBoard& board, const std::string& leader,
                    RejectsFile& rejects) {
  const Error left = why_left(plan, board, leader);
  ApplySummary summary;
  summary.rows = plan.rows();
  summary.is_cut = plan.cut_line != 0;
  Count count(summary, rejects);
  auto reject = plan.rejects.begin();
  for (size_t i = 0; i < plan.orders.size(); ++i) {
    for (; reject != plan.rejects.end() && reject->line < plan.orders[i].line; ++reject)
      count.add(*reject);
    count.add(plan.orders[i], board.answers[i], left);
  }
  for (; reject != plan.rejects.end(); ++reject) count.add(*reject);
  return summary;
}

Json summary_json(const ApplySummary& summary, const CrewReport& crew) {
  const double seconds = crew.duration.count();
  const double sent = static_cast<double>(summary.executed + summary.replayed + summary.refused);
  Json object = {{"rows", summary.rows},
                 {"executed", summary.executed},
                 {"replayed", summary.replayed},
                 {"refused", summary.refused},
                 {"rejected", summary.rejected},
                 {"unanswered", summary.unanswered},
                 {"cut", summary.is_cut},
                 {"reasons", Json::object()},
                 {"workers_killed", crew.killed},
                 {"seconds", seconds},
                 {"payments_per_second", seconds > 0 ? static_cast<uint64_t>(sent / seconds) : 0}};
  for (const auto& [reason, count] : summary.reasons) object["reasons"][reason] = count;
  return object;
}

}  // namespace casbook::cli
