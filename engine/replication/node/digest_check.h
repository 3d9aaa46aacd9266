// A follower's side of comparing books (digest_judge.h): the digests of one leader that wait until
// their entry is applied, and what differed in the last ones.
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
  // Returns the oldest digest that can be compared; null: none.
  std::shared_ptr<const Digest> take_due(uint64_t applied) {
    return is_due(applied) ? waiting_.extract(waiting_.begin()).mapped() : nullptr;
  }

  void note(const Comparison& comparison) {
    if (comparison.answer.differing == DigestAnswer::kNothing) return;
    found_[comparison.answer.number] = comparison.divergence;
    if (found_.size() > kFoundMax) found_.erase(found_.begin());
  }
  // Returns what differed in that digest; nothing: all was equal, or it was long ago.
  std::optional<Divergence> find_divergence(uint64_t number) const {
    const auto found = found_.find(number);
    return found == found_.end() ? std::nullopt : std::optional(found->second);
  }

 private:
  static constexpr size_t kWaitingMax = 16, kFoundMax = 32;

  std::map<uint64_t, std::shared_ptr<const Digest>> waiting_;  // by number, as the next
  std::map<uint64_t, Divergence> found_;
};

}  // namespace casbook::replicate
