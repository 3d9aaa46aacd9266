#include "gateway/commands/answer_queue.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/error.h"
#include "gateway/protocol/reply.h"

namespace casbook::gateway {

namespace {

constexpr size_t kSpareBytesMax = 4096;  // that an empty buffer keeps

// Returns whether the answer can be given up before its deadline.
bool is_hopeless(const Condition& condition, const Watermarks& watermarks) {
  if (condition.is_forwarded) return false;
  const bool needs_daemon = condition.level != Level::memory || condition.round != 0;
  return needs_daemon ? watermarks.are_final : watermarks.is_file_left;
}

// Returns whether the request changed nothing, and has to be sent to another leader. A request
// that pays is excluded, because a message of another group may have committed.
bool needs_other_leader(const Condition& condition, const Watermarks& watermarks) {
  return watermarks.has_lost_lead && !watermarks.confirm(condition.round) &&
         condition.effect != Effect::pays;
}

Error explain_loss(const Condition& condition, const Watermarks& watermarks) {
  const bool is_final = is_hopeless(condition, watermarks);
  if (condition.promise && !is_final)
    return base::error_of(
        Code::outcome_unknown,
        "the money is held until the payee's group accepts or refuses the payment");
  const Code code = condition.effect == Effect::reads ? Code::wait_timeout : Code::outcome_unknown;
  if (!watermarks.confirm(condition.round))
    return base::error_of(code, "a majority did not confirm that this host is the leader");
  return base::error_of(code, is_final ? "the daemon stopped or the book's file was replaced "
                                         "before the requested level was reached"
                                       : "the requested level was not reached before the timeout");
}

}  // namespace

void AnswerQueue::push(std::string_view answer, const Condition& condition) {
  if (held_.empty() && condition.is_immediate()) return sendable_.append(answer);
  held_.push_back({condition, answer.size()});
  held_bytes_.append(answer);
}

bool AnswerQueue::settle(const Watermarks& watermarks, uint64_t now_ms,
                         const WaitObserver& observer) {
  std::pair<Level, int64_t> observed{};
  for (; !held_.empty(); held_.pop_front()) {
    auto& [condition, bytes, late] = held_.front();
    if (auto kept = condition.promise ? (*condition.promise)() : std::nullopt) {
      late = std::move(kept->bytes), condition.lsn = kept->lsn;
      condition.promise.reset();
    }
    if (!condition.promise && watermarks.cover(condition.level, condition.lsn) &&
        watermarks.confirm(condition.round)) {
      sendable_.append(late.empty() ? held_bytes_.view().substr(0, bytes) : late);
      const std::pair wait{condition.level, condition.began_ns};
      if (observer && condition.began_ns != 0 && std::exchange(observed, wait) != wait)
        observer(condition.level, condition.began_ns);
    } else if (needs_other_leader(condition, watermarks)) {
      sendable_.append("-CLUSTERDOWN not_leader retry=now - this host is no longer the leader\r\n");
    } else if (!is_hopeless(condition, watermarks) && now_ms < condition.deadline_ms) {
      break;
    } else if (watermarks.are_of_group && condition.effect == Effect::changes_leases) {
      held_.clear();
      held_bytes_ = {};
      return false;
    } else {
      const Error loss = explain_loss(condition, watermarks);
      sendable_.append(Reply().error(error_line(loss)).bytes());
    }
    held_bytes_.drop(bytes);
  }
  return true;
}

size_t AnswerQueue::memory_bytes() const {
  return held_.size() * sizeof(Held) + held_bytes_.memory_bytes() + sendable_.memory_bytes();
}

void AnswerQueue::Bytes::append_slow(std::string_view bytes) {
  if (bytes_.empty()) return void(bytes_ = bytes);
  if (bytes.empty()) return;
  if (later_.empty() || later_.back().size() + bytes.size() > later_.back().capacity()) {
    later_.emplace_back().reserve(std::max(kPieceBytes, bytes.size()));
    later_bytes_ += later_.back().capacity();
  }
  later_.back() += bytes;
}

void AnswerQueue::Bytes::drop(size_t count) {
  CASBOOK_ASSERT(count <= bytes_.size() - dropped_);
  dropped_ += count;
  if (!later_.empty()) {
    if (dropped_ < bytes_.size()) return;
    later_bytes_ -= later_.front().capacity();
    bytes_.swap(later_.front());
    later_.pop_front();
    dropped_ = 0;
    return;
  }
  if (2 * dropped_ < bytes_.size()) return;
  bytes_.erase(0, std::exchange(dropped_, 0));
  if (bytes_.capacity() > kSpareBytesMax + 4 * bytes_.size()) bytes_.shrink_to_fit();
}

}  // namespace casbook::gateway
