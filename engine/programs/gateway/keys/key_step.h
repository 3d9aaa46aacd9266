// A step on leases, as a step on the keys of one database (key_form.h).
//
// A key's token and deadline belong to its own lease. Its parts and its count are written in the
// same commit, and last a little longer, so that they are there for as long as it is.
#pragma once

#include <vector>

#include <casbook/lease_step.h>

#include "gateway/keys/key_form.h"
#include "gateway/locks/lock_entries.h"

namespace casbook::gateway {

struct KeyView : LeaseView {
  KeyType type = KeyType::string;
  int64_t count = 1;
};

// Rounds up, so that setting it again shortens nothing. A free key has no end.
std::chrono::milliseconds time_left(const LeaseView& view);

// Precondition: the tag is 0, or odd, as book::tag_of_user() makes it.
constexpr uint32_t tag_of_companions(uint32_t user_tag) { return user_tag & ~1u; }

// As with LeaseStep, the first error fails the step. Precondition of the writes: the key was read.
class KeyStep {
 public:
  // With `skips_signals`, the signal of a lock that the step has read is not written. The keys
  // that it grants get `user_tag`, and their parts and counts get tag_of_companions().
  KeyStep(LeaseStep& step, uint32_t database, bool skips_signals, uint32_t user_tag = 0)
      : step_(step), database_(database), skips_signals_(skips_signals), user_tag_(user_tag) {
    step_.set_user_tag(tag_of_companions(user_tag));
  }

  Result<KeyView> read(std::string_view key);
  // The key gets a new token and the count 1. Returns false if nothing was written.
  bool grant(std::string_view key, KeyType type, std::string_view value,
             std::chrono::milliseconds ttl);
  // These two keep the token. Precondition: the key is held, and for the second it has a count.
  void set_deadline(std::string_view key, std::chrono::milliseconds ttl);
  void set_count(std::string_view key, int64_t count);
  void release(std::string_view key);
  // The entries are the count together with its IDs. Precondition: the key is held and has a count.
  Result<LockEntries> read_entries(std::string_view key);
  void set_entries(std::string_view key, const LockEntries& entries);

  // Returns the first error that the step on leases does not know of.
  const Result<void>& outcome() const { return outcome_; }
  // Returns by how much the number of keys with the tag has grown.
  int32_t count_added_keys() const { return added_keys_; }

 private:
  Result<KeyView> read_any(std::string_view key);
  Result<KeyView> read_lease(std::string_view lease);
  Result<KeyView> decode(std::string_view lease, KeyView view);
  void grant_own_lease(std::string_view lease, std::string_view value,
                       std::chrono::milliseconds ttl);
  void release_own_lease(std::string_view lease);
  bool has_tag(std::string_view lease);
  // Calls `visit` with the name of each part and of the count, as far as they are held.
  void visit_companions(const std::string& lease,
                        const std::function<void(const std::string&)>& visit);

  LeaseStep& step_;
  const uint32_t database_;
  const bool skips_signals_;
  const uint32_t user_tag_;
  int32_t added_keys_ = 0;
  std::vector<std::string> read_keys_;  // kept only with skips_signals_
  // Each key that was read so far is one lease of its own name, with its value as it is.
  bool is_plain_ = true;
  Result<void> outcome_;
};

}  // namespace casbook::gateway
