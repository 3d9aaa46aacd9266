#include "files/sending/answered_step.h"

#include "files/sending/apply_board.h"

namespace casbook::files {

// format_older is about the row: it asks for what the book's format lacks.
bool is_about_row(const Error& error) {
  return error.code < Code::book_missing || error.code == Code::format_older;
}

AnsweredStep answer_step(uint64_t end, const Step& step,
                         std::span<const service::NamedRequest> requests,
                         const Result<Receipt>& receipt) {
  using Answer = AnsweredStep::Answer;
  const size_t rows = step.rows.size();
  if (receipt)
    return {end, rows, receipt->position, receipt->replayed ? Answer::replayed : Answer::executed};
  const Error& error = receipt.error();
  return {
      end, rows, {error.position}, Answer::refused, error.code, describe_refusal(error, requests)};
}

Result<void> record_answer(const ApplyBoard& board, uint32_t worker, const AnsweredStep& step) {
  using Answer = AnsweredStep::Answer;
  WorkerBoard& mine = board.workers[worker];
  ShareProgress progress = mine.progress();
  progress.offset = step.end;
  progress.position = std::max(progress.position, step.position);
  if (step.answer == Answer::refused) {
    const RefusalHead head{step.end, static_cast<uint64_t>(step.code)};
    std::string item;
    Spool::frame(std::string(reinterpret_cast<const char*>(&head), sizeof head) + step.detail,
                 item);
    auto written =
        board.refusals[worker].write(progress.refusal_bytes, std::as_bytes(std::span(item)));
    if (!written) return written;
    progress.refusal_bytes += item.size();
    progress.refused += step.rows;
  } else {
    (step.answer == Answer::executed ? progress.executed : progress.replayed) += step.rows;
  }
  mine.note(progress);
  return {};
}

}  // namespace casbook::files
