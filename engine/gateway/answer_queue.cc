#include "gateway/answer_queue.h"

#include "base/error.h"
#include "gateway/reply.h"

namespace casbook::gateway {

namespace {

constexpr size_t kSpareBytesMax = 4096;  // that an empty buffer keeps

Error explain_loss(const Condition& condition, bool is_final) {
  if (condition.promise && !is_final)
    return base::error_of(Code::outcome_unknown, "it is on its way to the payee's group");
  return base::error_of(
      condition.effect == Effect::reads ? Code::wait_timeout : Code::outcome_unknown,
      is_final ? "the daemon ended or the book moved before the level was reached"
               : "the level was not reached in time");
}

}  // namespace

void AnswerQueue::push(std::string_view answer, const Condition& condition) {
  if (held_.empty() && condition.level == Level::memory && !condition.promise)
    return sendable_.append(answer);
  held_.push_back({condition, answer.size()});
  held_bytes_.append(answer);
}

bool AnswerQueue::settle(const Watermarks& watermarks, uint64_t now_ms) {
  for (; !held_.empty(); held_.pop_front()) {
    auto& [condition, bytes, late] = held_.front();
    if (auto kept = condition.promise ? (*condition.promise)() : std::nullopt) {
      late = std::move(kept->bytes), condition.lsn = kept->lsn;
      condition.promise.reset();
    }
    const bool is_final =
        condition.level == Level::memory ? watermarks.is_file_left : watermarks.are_final;
    if (!condition.promise && watermarks.cover(condition.level, condition.lsn)) {
      sendable_.append(late.empty() ? held_bytes_.view().substr(0, bytes) : late);
    } else if (!is_final && now_ms < condition.deadline_ms) {
      break;
    } else if (watermarks.are_of_group && condition.effect == Effect::changes_leases) {
      held_.clear();
      held_bytes_.drop(held_bytes_.view().size());
      return false;
    } else {
      const Error loss = explain_loss(condition, is_final);
      sendable_.append(Reply().error(error_line(loss)).bytes());
    }
    held_bytes_.drop(bytes);
  }
  return true;
}

size_t AnswerQueue::memory_bytes() const {
  return held_.size() * sizeof(Held) + held_bytes_.view().size() + sendable().size();
}

void AnswerQueue::Bytes::drop(size_t count) {
  dropped_ += count;
  if (2 * dropped_ < bytes_.size()) return;
  bytes_.erase(0, std::exchange(dropped_, 0));
  if (bytes_.capacity() > kSpareBytesMax + 4 * bytes_.size()) bytes_.shrink_to_fit();
}

}  // namespace casbook::gateway
