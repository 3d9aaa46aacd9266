#include "gateway/commands/answer_queue.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/error.h"
#include "gateway/protocol/reply.h"

namespace casbook::gateway {

namespace {

constexpr size_t kSpareBytesMax = 4096;  // the capacity that an empty buffer may keep

// With less time left, a repeat would only turn a plain refusal into outcome_unknown.
constexpr uint64_t kRepeatTimeMsMin = 150;

bool has_lost_round(const Condition& condition, const Watermarks& watermarks) {
  return watermarks.has_lost_lead && !watermarks.confirm(condition.round);
}

bool is_met(const Condition& condition, const Watermarks& watermarks) {
  if (condition.promise) return false;
  if (watermarks.confirm(condition.round)) return watermarks.cover(condition.level, condition.lsn);
  return condition.is_lasting && watermarks.has_lost_lead &&
         watermarks.cover(Level::durable, condition.lsn);
}

// Returns whether the answer can be given up before its deadline.
bool is_hopeless(const Condition& condition, const Watermarks& watermarks) {
  if (condition.is_forwarded) return false;
  if (has_lost_round(condition, watermarks) && !condition.is_lasting) return true;
  const bool needs_daemon = condition.level != Level::memory || condition.round != 0;
  return needs_daemon ? watermarks.are_final : watermarks.is_file_left;
}

// Returns whether the request changed nothing, and has to be sent to another leader. A request
// that pays is excluded, because a message of another group may have committed.
bool needs_other_leader(const Condition& condition, const Watermarks& watermarks) {
  return has_lost_round(condition, watermarks) && !condition.is_lasting &&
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

void AnswerQueue::send(const Condition& condition, std::string_view answer) {
  constexpr size_t kOutcomesBytes = 16 << 10;
  if (condition.tag) service::flat::append(outcomes_, *condition.tag, answer);
  if (!condition.tag || outcomes_.size() >= kOutcomesBytes) close_outcomes();
  if (!condition.tag) sendable_.append(answer);
}

void AnswerQueue::send(const Condition& condition, const Error& error) {
  send(condition, Reply(condition.tag ? Protocol::flat : Protocol::resp2).refuse(error).bytes());
}

void AnswerQueue::close_outcomes() {
  if (!outcomes_.empty()) sendable_.append(Reply().text(std::exchange(outcomes_, {})).bytes());
}

void AnswerQueue::push(std::string_view answer, const Condition& condition,
                       std::string_view request) {
  if (held_.empty() && condition.is_immediate()) return send(condition, answer);
  held_.push_back({condition, answer.size()});
  held_bytes_.append(answer);
  if (condition.repeat.until_ms == 0) return;
  CASBOOK_ASSERT(!request.empty());
  held_.back().request_bytes = static_cast<uint32_t>(request.size());
  requests_.append(request);
}

bool AnswerQueue::Held::try_collect() {
  if (!condition.promise) return true;
  auto kept = (*condition.promise)();
  if (!kept) return false;
  late = std::move(kept->bytes);
  is_void = kept->is_void;
  condition.lsn = kept->lsn;
  condition.promise.reset();
  return true;
}

bool AnswerQueue::has_void_answer() {
  if (requests_.view().empty()) return false;
  for (Held& held : held_) {
    if (held.condition.is_immediate() && !held.is_void) continue;
    if (!held.condition.is_forwarded || !held.try_collect()) return false;
    if (held.is_void) return true;
  }
  return false;
}

// Decides A4 for the first answer, which is void.
AnswerQueue::Repeat AnswerQueue::judge_repeat(const Watermarks& watermarks, uint64_t now_ms) {
  for (auto held = held_.begin(); held != held_.end(); ++held) {
    const bool has_time = now_ms + kRepeatTimeMsMin < held->condition.repeat.until_ms;
    if (has_time && !held->try_collect()) return Repeat::undecided;
    if (has_time && (held->is_void || has_lost_round(held->condition, watermarks))) continue;
    // The same applies to all before it, which then need no scan of their own.
    std::for_each(held_.begin(), held, [](Held& earlier) { earlier.condition.repeat = {}; });
    return Repeat::no;
  }
  return Repeat::yes;
}

AnswerQueue::VoidRequests AnswerQueue::take_void_requests() {
  VoidRequests taken;
  if (!std::exchange(must_repeat_, false)) return taken;
  for (const Held& held : held_) {
    taken.input += requests_.view().substr(0, held.request_bytes);
    taken.began_ms.push_back(held.condition.repeat.began_ms);
    requests_.drop(held.request_bytes);
  }
  held_.clear();
  held_bytes_ = {};
  return taken;
}

void AnswerQueue::forbid_repeats() {
  if (requests_.view().empty()) return;
  for (Held& held : held_) {
    held.condition.repeat = {};
    held.request_bytes = 0;
  }
  requests_ = {};
}

bool AnswerQueue::settle(const Watermarks& watermarks, uint64_t now_ms,
                         const WaitObserver& observer) {
  const bool is_kept = release(watermarks, now_ms, observer);
  close_outcomes();
  return is_kept;
}

bool AnswerQueue::release(const Watermarks& watermarks, uint64_t now_ms,
                          const WaitObserver& observer) {
  int64_t observed = 0;
  for (; !held_.empty(); held_.pop_front()) {
    auto& [condition, bytes, late, request_bytes, is_void] = held_.front();
    if (condition.promise) held_.front().try_collect();
    if (request_bytes != 0 && (is_void || has_lost_round(condition, watermarks))) {
      const Repeat repeat = judge_repeat(watermarks, now_ms);
      must_repeat_ = repeat == Repeat::yes;
      // An answer that needs this file's watermarks must not outlast them (A3).
      if (must_repeat_ || (repeat == Repeat::undecided && is_void && !watermarks.is_file_left))
        break;
    }
    if (is_met(condition, watermarks)) {
      send(condition, late.empty() ? held_bytes_.view().substr(0, bytes) : late);
    } else if (needs_other_leader(condition, watermarks)) {
      send(condition, cluster_down("not_leader retry=now - this host is no longer the leader"));
    } else if (!is_hopeless(condition, watermarks) && now_ms < condition.deadline_ms) {
      break;
    } else if (watermarks.are_replicated && condition.effect == Effect::changes_leases) {
      held_.clear();
      held_bytes_ = {};
      requests_ = {};
      return false;
    } else {
      send(condition, explain_loss(condition, watermarks));
    }
    const int64_t began_ns = condition.began_ns;
    if (observer && began_ns != 0 && std::exchange(observed, began_ns) != began_ns)
      observer(began_ns);
    held_bytes_.drop(bytes);
    if (request_bytes != 0) requests_.drop(request_bytes);
  }
  return true;
}

size_t AnswerQueue::memory_bytes() const {
  return held_.size() * sizeof(Held) + held_bytes_.memory_bytes() + sendable_.memory_bytes() +
         requests_.memory_bytes() + outcomes_.size();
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
