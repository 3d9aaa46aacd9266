#include "gateway/answer_queue.h"

#include "base/error.h"
#include "gateway/reply.h"

namespace casbook::gateway {

namespace {

constexpr size_t kSpareBytesMax = 4096;  // that an empty buffer keeps

Error explain_loss(Effect effect, bool is_final) {
  return base::error_of(effect == Effect::reads ? Code::wait_timeout : Code::outcome_unknown,
                        is_final ? "the daemon ended or the book moved before the level was reached"
                                 : "the level was not reached in time");
}

}  // namespace

void AnswerQueue::push(std::string_view answer, const Condition& condition) {
  if (held_.empty() && condition.level == Level::memory) return sendable_.append(answer);
  held_.push_back({condition, answer.size()});
  held_bytes_.append(answer);
}

bool AnswerQueue::settle(const Watermarks& watermarks, uint64_t now_ms) {
  for (; !held_.empty(); held_.pop_front()) {
    const auto& [condition, bytes] = held_.front();
    if (watermarks.cover(condition.level, condition.lsn)) {
      sendable_.append(held_bytes_.view().substr(0, bytes));
    } else if (!watermarks.are_final && now_ms < condition.deadline_ms) {
      break;
    } else if (watermarks.are_of_group && condition.effect == Effect::changes_leases) {
      held_.clear();
      held_bytes_.drop(held_bytes_.view().size());
      return false;
    } else {
      const Error loss = explain_loss(condition.effect, watermarks.are_final);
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
