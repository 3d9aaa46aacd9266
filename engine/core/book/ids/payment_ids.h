// Payment ids: exactly once.
//
// An id is looked up and inserted in the same commit as its payment: its bucket's version is part
// of the write set. An id has a chain of up to 8 buckets; a look-up goes past bucket k only where
// OVER(k) is set.
//
//   OVER(b) = 0   => no id that went past b lives further on
//   GONE(b)       >= the date of every dated id evicted from b, or that went past before OVER(b)
//                    was cleared
//
// An id is evicted only once it has been spilled (book/spill/spill_state.h). Every look-up reads
// the buckets first and the runs on disk second. GONE says for which dates the runs must be asked.
//
// A book may have lost ids before its conversion (migration/README.md). It refuses a dated id that
// is not newer than the last of those, so such an id still executes at most once.
#pragma once

#include <optional>

#include <casbook/types.h>

#include "book/ids/age.h"
#include "book/ids/id_form.h"
#include "book/layout.h"
#include "book/spill/spill_view.h"
#include "commit/read.h"
#include "commit/write_set.h"
#include "log/log_writer.h"

namespace casbook::book {

// In place of an answer, while the payee's group is being asked: crossings.h.
constexpr auto kCrossing = static_cast<uint8_t>(Code::outcome_unknown);
// In place of an answer that may be in a run which cannot be read. It is never stored.
constexpr auto kUnreadable = static_cast<uint8_t>(Code::backpressure);

// What stands under an id: 0 for executed, else the number of a recorded refusal.
struct IdAnswer {
  uint8_t code = 0;
  int64_t time_ms = 0;
  uint64_t position = 0;
  uint64_t content = 0;
};
IdAnswer answer_of(const commit::CellImage& bucket, uint32_t entry);
inline bool is_unreadable(const std::optional<IdAnswer>& answer) {
  return answer && answer->code == kUnreadable;
}

// In a cluster the content of an entry says a slot, if it stands after the position `placed`.
constexpr uint32_t kContentSlotShift = 50;
constexpr uint32_t slot_in_content(uint64_t content) { return content >> kContentSlotShift; }
struct IdScope {
  enum Among : uint8_t { kOwn = 1, kOthers = 2, kOlder = 4 };  // kOlder: those without a slot

  uint32_t slot;
  uint64_t placed;
  uint8_t among = kOwn;

  bool has(const IdAnswer& answer) const {
    if (answer.position <= placed) return among & kOlder;
    return among & (slot_in_content(answer.content) == slot ? kOwn : kOthers);
  }
};
constexpr IdScope kAnyId{0, 0, IdScope::kOwn | IdScope::kOthers | IdScope::kOlder};

struct IdPlan {
  // `raced`: a bucket changed between two looks at it; plan again.
  enum class Kind { fresh, found, too_old, from_future, window_full, raced } kind;
  IdAnswer answer;  // of `found`
};

class PaymentIds {
 public:
  PaymentIds(const commit::Store& store, const Tables& tables);

  // Where an id lives: computed once per payment.
  struct Key {
    uint64_t hash, home, fingerprint;
    IdForm form;
  };
  void make_key(const PaymentId& id, Key& key) const;
  // The rest of a key whose form is known.
  void hash_form(Key& key) const;
  // The k-th bucket of its chain, below kIdChainMax.
  Unit bucket(const Key& key, uint32_t k) const;

  // Looks the id up; where it is new, adds its insertion to `set` as far as the answer is not
  // needed (guards, OVER), and remembers where the entry goes for insert().
  IdPlan plan(commit::Executor& executor, const Key& key, int64_t now_ms, commit::WriteSet& set,
              const IdScope& scope = kAnyId) {
    return plan_common(key, now_ms) ? IdPlan{IdPlan::Kind::fresh, {}}
                                    : plan_slow(executor, key, now_ms, set, scope);
  }
  // The same in buckets as `earlier` will leave them: for several ids in one commit.
  IdPlan plan_behind(const commit::WriteSet& earlier, commit::Executor& executor, const Key& key,
                     int64_t now_ms, commit::WriteSet& set, const IdScope& scope = kAnyId) {
    earlier_ = &earlier;
    const IdPlan planned = plan_slow(executor, key, now_ms, set, scope);
    earlier_ = nullptr;
    return planned;
  }
  // Adds the entry itself: the answer `code` and the content hash.
  void insert(commit::WriteSet& set, uint8_t code, uint64_t content, int64_t now_ms) const;

  // Adds an answer to `set` that was given elsewhere, or earlier: in place of the one that the id
  // has in that slot, else beside those of other slots, and whatever its date. Returns fresh, raced
  // or window_full.
  IdPlan::Kind put(commit::Executor& executor, const Key& key, uint64_t placed,
                   const IdAnswer& answer, commit::WriteSet& set);

  // Without a session; writes nothing. The answer may be kUnreadable.
  std::optional<IdAnswer> find(const PaymentId& id, const IdScope& scope = kAnyId) const;
  std::optional<IdAnswer> find(const Key& key, const IdScope& scope = kAnyId) const;
  // Does not look on disk, so it can miss an ID that has been spilled.
  std::optional<IdAnswer> find_in_table(const PaymentId& id) const;

  // Returns the position up to which the book may have used an id twice, because it had a finite
  // window before its conversion. It is 0 in any other book.
  uint64_t reuse_horizon() const;
  // Returns whether some ids from that time are lost, together with their records.
  bool may_lack_ids() const;

  // Before each plan(), which compares an id's date with the book's.
  void keep_age(log::LogWriter& writer, int64_t now_ms) { age_.keep(writer, now_ms); }
  // The entry that the last id got in its home. The next number of a run most often gets the same.
  uint32_t last_entry() const { return last_entry_; }
  void note_entry(uint32_t entry) { last_entry_ = entry; }
  const Age& age() const { return age_; }
  const SpillView& spill_view() const { return spill_view_; }

  // What is wrong in the bucket at `unit`, whose image this is; empty: nothing.
  std::string first_damage(const commit::CellImage& bucket, Unit unit) const;

  // Entries in use and room, for status. Scans all buckets.
  struct Fill {
    uint64_t entries_used, entries_total;
  };
  Fill fill() const;

 private:
  class SlowPlan;
  struct Location {
    uint32_t k, entry;
  };
  // Raises `gone_ms` to the GONE of each bucket that it reads.
  std::optional<Location> locate(const Key& key, IdScope scope, commit::CellImage& image,
                                 int64_t& gone_ms) const;
  struct DiskAnswer {
    std::optional<IdAnswer> answer;
    int64_t forgotten_ms = -1;
  };
  // `in_table` is what the buckets had, which were read before.
  DiskAnswer complete_from_disk(const Key& key, int64_t gone_ms, std::optional<IdAnswer> in_table,
                                const IdScope& scope) const;
  bool is_from_future(int64_t own_ms, int64_t now_ms) const;
  IdForm form_to_store(IdForm form, int64_t now_ms) const;
  int64_t latest_date_ms() const { return age_.date_ms() + kFutureToleranceMs; }
  bool plan_common(const Key& key, int64_t now_ms);
  IdPlan plan_slow(commit::Executor& executor, const Key& key, int64_t now_ms,
                   commit::WriteSet& set, const IdScope& scope);

  const commit::Store& store_;
  const Tables& tables_;
  uint64_t seed_;
  static constexpr const commit::IdBucket& bucket_ = commit::kIdBucket;
  uint32_t last_entry_ = 0;
  Age age_;
  SpillView spill_view_;

  const commit::WriteSet* earlier_ = nullptr;  // within plan_behind()
  bool takes_any_ = false;                     // within put()
  // The buckets of the id that is planned, as read.
  commit::CellImage heads_[kIdChainMax];
  // Where the planned entry goes.
  struct Target {
    Unit unit;
    uint64_t version;
    uint32_t entry;
    const IdForm* form;  // of the key that was planned with
    uint64_t old_summary, old_gone, old_over;
    uint64_t summary, gone;
    bool clears_over;
  } target_;
};

}  // namespace casbook::book
