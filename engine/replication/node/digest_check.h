// A follower's side of comparing books (digest_judge.h). It queues one leader's digests until their
// entries are applied, and remembers the most recent differences.
#pragma once

#include <map>

#include "node/digest.h"

namespace casbook::replicate {

class DigestCheck {
 public:
  void add(Digest&& digest) {
    auto kept = std::make_shared<const Digest>(std::move(digest));
    waiting_.emplace(kept->number, kept);
    if (waiting_.size() > kWaitingMax) waiting_.erase(waiting_.begin());
  }
  bool is_due(uint64_t applied) const {
    return !waiting_.empty() && waiting_.begin()->second->index <= applied;
  }
  // Removes and returns the oldest digest that can be compared, or null.
  std::shared_ptr<const Digest> take_due(uint64_t applied) {
    return is_due(applied) ? waiting_.extract(waiting_.begin()).mapped() : nullptr;
  }

  void note(const Comparison& comparison) {
    if (comparison.answer.differing == DigestAnswer::kNothing) return;
    found_[comparison.answer.number] = comparison.divergence;
    if (found_.size() > kFoundMax) found_.erase(found_.begin());
  }
  // Returns the difference found for that digest, or nothing if it matched or is too old.
  std::optional<Divergence> find_divergence(uint64_t number) const {
    const auto found = found_.find(number);
    return found == found_.end() ? std::nullopt : std::optional(found->second);
  }

 private:
  static constexpr size_t kWaitingMax = 16, kFoundMax = 32;

  std::map<uint64_t, std::shared_ptr<const Digest>> waiting_;  // both maps are keyed by number
  std::map<uint64_t, Divergence> found_;
};

}  // namespace casbook::replicate
