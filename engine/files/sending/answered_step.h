// The book's answer to a step, and how a worker puts it on the board.
#pragma once

#include "files/plan/apply_step.h"

namespace casbook::files {

struct ApplyBoard;

struct AnsweredStep {
  enum class Answer { executed, replayed, refused };

  uint64_t end = 0;  // in the spool
  uint64_t rows = 0;
  Position position;  // {}: there is nothing to wait for
  Answer answer = Answer::refused;
  Code code{};
  std::string detail{};
};

// Returns whether an error refuses the row, and is not a failure of the environment.
bool is_about_row(const Error& error);
template <class T>
bool is_conflict(const Result<T>& answer) {
  return !answer && answer.error().code == Code::payment_conflict;
}
AnsweredStep answer_step(uint64_t end, const Step& step,
                         std::span<const service::NamedRequest> requests,
                         const Result<Receipt>& receipt);
// Precondition: the worker's earlier steps are recorded. Errors: io_error.
Result<void> record_answer(const ApplyBoard& board, uint32_t worker, const AnsweredStep& step);

}  // namespace casbook::files
