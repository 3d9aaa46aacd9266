// Up to where a refusal looked, so that a caller can hold it back until that is safe.
#pragma once

#include <utility>

#include "api/core.h"

namespace casbook::api {

// The position of the last commit is set where the book's content was the cause and no position is
// there yet: everything that the refusal can have seen stands at or before it, since it is read
// after the judgement. Arguments, a shut gate and a full ring are no content. Cost: a record read.
Error at_its_position(const Core& core, Error refusal);

// Counts a refusal for the metrics unless it is a replay, and returns it. `core` is writable.
const Error& count_refusal(const Core& core, const Error& refusal);

// quarantined: this book was found to be another than the cluster's, so what it says is not told.
Error diverged(const Core& core);

template <class T>
Result<T> judged(const Core& core, Result<T> answer) {
  if (core.has_diverged()) return diverged(core);
  if (!answer) return at_its_position(core, answer.error());
  if constexpr (!std::is_void_v<T>) core.handles.stamp(*answer);
  return answer;
}

// An answer that was read. book_moved: of a book that nobody finds any more.
template <class T>
Result<T> read_in(const Core& core, Result<T> answer) {
  if (core.is_lost()) return Code::book_moved;
  return judged(core, std::move(answer));
}

// Returns the answer to a read with a stale handle.
Error refuse_stale(const Core& core, Account account);

}  // namespace casbook::api
