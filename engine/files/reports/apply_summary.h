// How an `apply` ended, or would: what became of the rows.
#pragma once

#include <map>
#include <string>

#include "files/plan/apply_plan.h"
#include "files/reports/rejects_file.h"

namespace casbook::files {

class ApplyBoard;

// Gets each step with its place among the plan's steps. `why` is null if it is paid.
using StepSink = std::function<void(uint64_t place, const Step& step, const Error* why)>;

// Returns whether the code is a verdict on the row. After any other, the row may have been paid by
// an earlier run, or is paid when the same file is applied again.
bool is_verdict_on_row(Code code);

// Returns why a row moved no money. A reject has its own reason.
Error why_unpaid(const PlannedRow& row, const Error& refusal);
std::string describe_unpaid(uint64_t line, const Error& why);

struct ApplySummary {
  uint64_t executed = 0, replayed = 0;
  uint64_t refused = 0;     // by the book
  uint64_t rejected = 0;    // never sent: the row itself is wrong
  uint64_t unanswered = 0;  // not sent, or sent by a worker that died: send the file again
  Position position;        // the latest answer of the book
  std::map<std::string, uint64_t> reasons;  // of all but executed and replayed, by code
  std::vector<std::string> first_reasons;   // for the screen
  bool has_unknown_rows = false;            // the book did not say whether they are paid
  bool has_undeclined_rows = false;         // Their IDs may have moved money.

  // Counts the rows of a step that moved no money, and lists them. A reject has its own `why`.
  void add_unpaid(const Plan& plan, const Step& step, const Error& why, RejectsFile& rejects);
  uint64_t unpaid() const { return refused + rejected + unanswered; }
};

// Counts, and writes a line of the rejects file for each row that moved no money, in file order.
// `leader`: who leads, if rows were left for that. They are refused where no row at all was sent.
Result<ApplySummary> sum_up(const Plan& plan, const ApplyBoard& board, const std::string& leader,
                            RejectsFile& rejects, const StepSink& sink);

}  // namespace casbook::files
