#include "book/ids/payment_ids.h"

#include <algorithm>

#include "base/assert.h"
#include "base/hash.h"
#include "book/accounts/hold_table.h"
#include "book/ids/id_entry.h"
#include "book/ids/id_home.h"
#include "book/spill/spilled_entries.h"

namespace casbook::book {

using base::Mutant;
using commit::CellImage;
using commit::IdBucket;

namespace {

constexpr uint32_t kNoEntry = UINT32_MAX;

uint32_t find_entry(const CellImage& image, const PaymentIds::Key& key, const IdBucket& bucket,
                    const IdScope& scope) {
  const uint64_t prints = image.value[kSummary];
  for (uint32_t i = 0; i < bucket.entries; ++i)
    if (bucket.print_at(prints, i) == key.fingerprint && form_of(image, i).is_same(key.form) &&
        scope.has(answer_of(image, i)))
      return i;
  return kNoEntry;
}

}  // namespace

IdAnswer answer_of(const CellImage& image, uint32_t entry) {
  const uint64_t answer = image.value[word_of(entry, kIdAnswer)];
  return {static_cast<uint8_t>(answer >> 12), answer_time(answer),
          image.word_version[word_of(entry, kIdAnswer)], image.value[word_of(entry, kIdContent)]};
}

PaymentIds::PaymentIds(const commit::Store& store, const Tables& tables)
    : store_(store),
      tables_(tables),
      seed_(store.mapping().geometry().hash_seed),
      age_(store, tables),
      spill_view_(store, tables) {}

void PaymentIds::make_key(const PaymentId& id, Key& key) const {
  key.form.take(id.value);
  hash_form(key);
}

void PaymentIds::hash_form(Key& key) const {
  place_id(key, tables_.payment_buckets(), seed_);
}

// The buckets of a chain are distinct. Each is drawn from another eighth of the table:
// runs of numbers fill it in a regular pattern, with which a stride would now and then keep step.
Unit PaymentIds::bucket(const Key& key, uint32_t k) const {
  const uint64_t buckets = tables_.payment_buckets(), eighth = buckets / kIdChainMax;
  uint64_t index = key.home;
  if (k != 0)
    index += k * eighth + base::reduce(base::hash_bytes(&key.hash, sizeof key.hash, k), eighth);
  return tables_.payments(index < buckets ? index : index - buckets);
}

std::optional<IdAnswer> PaymentIds::find(const PaymentId& id, const IdScope& scope) const {
  Key key;
  make_key(id, key);
  return find(key, scope);
}

std::optional<IdAnswer> PaymentIds::find(const Key& key, const IdScope& scope) const {
  CellImage image;
  int64_t gone_ms = 0;
  const auto found = locate(key, scope, image, gone_ms);
  const auto in_table = found ? std::optional(answer_of(image, found->entry)) : std::nullopt;
  return complete_from_disk(key, gone_ms, in_table, scope).answer;
}

std::optional<IdAnswer> PaymentIds::find_in_table(const PaymentId& id) const {
  Key key;
  make_key(id, key);
  CellImage image;
  int64_t gone_ms = 0;
  const auto found = locate(key, kAnyId, image, gone_ms);
  return found ? std::optional(answer_of(image, found->entry)) : std::nullopt;
}

PaymentIds::DiskAnswer PaymentIds::complete_from_disk(const Key& key, int64_t gone_ms,
                                                      std::optional<IdAnswer> in_table,
                                                      const IdScope& scope) const {
  // A crossing's final answer is a new entry if its first one could not be reached at that time.
  if ((in_table && in_table->code != kCrossing) || spill_view_.load_spilled() == 0)
    return {in_table};
  const auto is_wanted = [&](const SpillEntry& entry) {
    return entry.is_id() && entry.form().is_same(key.form) &&
           (in_table ? entry.position() > in_table->position && entry.content() == in_table->content
                     : scope.has(answer_of(entry)));
  };
  const auto search = find_spilled(store_, {key.hash, &key.form, gone_ms}, is_wanted);
  if (!search) return {IdAnswer{.code = kUnreadable}};
  if (search->entry.empty()) return {in_table, search->forgotten_ms};
  return {answer_of(SpillEntry(search->entry.data()))};
}

std::optional<PaymentIds::Location> PaymentIds::locate(const Key& key, IdScope scope,
                                                       CellImage& image, int64_t& gone_ms) const {
  for (uint32_t k = 0; k < kIdChainMax; ++k) {
    commit::peek_cell(store_, bucket(key, k), kEntries, image);
    if (bucket_.has(image.value[kSummary], key.fingerprint))
      commit::peek_cell(store_, bucket(key, k), bucket_.words, image);
    gone_ms = std::max(gone_ms, static_cast<int64_t>(image.value[kGone]));
    const uint32_t entry = find_entry(image, key, bucket_, scope);
    if (entry != kNoEntry) return Location{k, entry};
    if (image.value[kOver] == 0) break;
  }
  return std::nullopt;
}

IdPlan::Kind PaymentIds::put(commit::Executor& executor, const Key& key, uint64_t placed,
                             const IdAnswer& answer, commit::WriteSet& set) {
  CellImage image;
  int64_t gone_ms = 0;
  const auto found = locate(key, {slot_in_content(answer.content), placed}, image, gone_ms);
  if (!found) {
    takes_any_ = true;
    const IdPlan::Kind planned = plan_slow(executor, key, answer.time_ms, set, kAnyId).kind;
    takes_any_ = false;
    if (planned == IdPlan::Kind::fresh) insert(set, answer.code, answer.content, answer.time_ms);
    return planned;
  }
  const auto write = [&](uint32_t word, uint64_t value) {
    word = word_of(found->entry, word);
    set.set(bucket(key, found->k), word, image.version, value, image.value[word]);
  };
  IdForm form = form_to_store(key.form, answer.time_ms);
  form.bytes = form_of(image, found->entry).bytes;  // The entry keeps its words, with any tag.
  write(kIdAnswer, pack_answer(answer.time_ms, answer.code, form));
  write(kIdContent, answer.content);
  // It has yet to be spilled again, so each OVER that leads to it must last.
  const int64_t latest = std::max({date_of(form, latest_date_ms()), age_.date_ms(), int64_t{1}});
  for (uint32_t k = 0; k < found->k; ++k) {
    const auto head = commit::read_cell<1>(store_, executor, bucket(key, k));
    set.set(bucket(key, k), kOver, head.version, std::max<uint64_t>(latest, head.value[kOver]),
            head.value[kOver]);
  }
  return IdPlan::Kind::fresh;
}

uint64_t PaymentIds::reuse_horizon() const {
  return commit::peek_word(store_, tables_.hold(0), kReuseHorizon).version;
}

bool PaymentIds::may_lack_ids() const {
  if (reuse_horizon() == 0) return false;
  const CatalogHead runs = read_spill_figures(store_);
  return runs.covered == 0 || runs.forgotten_ms > 0;
}

// By the wall clock or by the date that the book expects, whichever is later: a host that has
// started with a clock of 1970 takes the ids of today.
bool PaymentIds::is_from_future(int64_t own_ms, int64_t now_ms) const {
  if (own_ms <= now_ms + kFutureToleranceMs) return false;
  const int64_t latest = std::max(now_ms, now_ms - age_.clock_ahead_ms(now_ms));
  return latest >= kClockSetMs && own_ms > latest + kFutureToleranceMs;
}

// One in 64 UUIDs that are made from a hash looks like a UUIDv7, nearly always of a far future. The
// book needs no date to remember it, and stores it without one. Its eviction would otherwise
// raise GONE for centuries. The key stays the same, because the mark is no part of it.
IdForm PaymentIds::form_to_store(IdForm form, int64_t now_ms) const {
  if (form.kind == kUuidKind && is_from_future(form.own_time_ms(), now_ms)) form.is_undated = true;
  return form;
}

// The common case, as find_room_at_home() has it. False: anything else, for plan_slow() to see.
bool PaymentIds::plan_common(const Key& key, int64_t now_ms) {
  const Unit unit = tables_.payments(key.home);
  HomeRoom room{.entry = last_entry_};
  commit::Cell& home = store_.cell(unit);
  if (!find_room_for_new_id(home, key, *this, now_ms, room)) return false;
  last_entry_ = room.entry;
  target_ = {.unit = unit,
             .version = room.version,
             .entry = room.entry,
             .form = &key.form,
             .old_summary = room.prints,
             .old_gone = room.gone,
             .old_over = 0,
             .summary = bucket_.with_print(room.prints, room.entry, key.fingerprint),
             .gone = room.gone_after,
             .clears_over = false};
  return true;
}

// The steps of plan_slow(), with the buckets that they have read. The images are in heads_.
class PaymentIds::SlowPlan {
 public:
  SlowPlan(PaymentIds& ids, commit::Executor& executor, const Key& key, int64_t now_ms)
      : ids_(ids),
        heads_(ids.heads_),
        executor_(executor),
        key_(key),
        now_ms_(now_ms),
        own_ms_(ids.takes_any_ ? -1 : key.form.own_time_ms()),
        stored_(ids.form_to_store(key.form, now_ms)) {}

  // 1. Returns the id's answer if a bucket or a run has it.
  std::optional<IdAnswer> look_up(const IdScope& scope) {
    const bool was_ruled_out = base::mutated(Mutant::spill_read_first) && is_ruled_out(0);
    const std::optional<IdAnswer> in_table = look_up_in_table(scope);
    if (ids_.takes_any_ || was_ruled_out) return in_table;
    int64_t gone_ms = 0;
    for (const CellImage& head : std::span(heads_, in_table ? read_ + 1 : read_))
      gone_ms = std::max(gone_ms, static_cast<int64_t>(head.value[kGone]));
    if (!in_table && is_ruled_out(gone_ms)) return std::nullopt;
    const DiskAnswer found = ids_.complete_from_disk(key_, gone_ms, in_table, scope);
    forgotten_ms_ = found.forgotten_ms;
    return found.answer;
  }

  std::optional<IdAnswer> look_up_in_table(const IdScope& scope) {
    do {
      read_bucket(read_, kEntries);
      if (bucket_.has(heads_[read_].value[kSummary], key_.fingerprint) && !ids_.takes_any_) {
        read_bucket(read_, bucket_.words);
        const uint32_t entry = find_entry(heads_[read_], key_, bucket_, scope);
        if (entry != kNoEntry) return answer_of(heads_[read_], entry);
      }
      ++read_;
    } while (read_ < kIdChainMax && heads_[read_ - 1].value[kOver] != 0 &&
             !base::mutated(Mutant::ids_over_ignored));
    return std::nullopt;
  }

  // 2. Judges the id's own date by GONE of what was read: the id may have been there.
  IdPlan::Kind judge_date() const {
    for (uint32_t k = 0; k < read_; ++k)
      if (is_gone(k)) return IdPlan::Kind::too_old;
    const bool is_ahead = !stored_.is_undated && ids_.is_from_future(own_ms_, now_ms_);
    return is_ahead ? IdPlan::Kind::from_future : IdPlan::Kind::fresh;
  }

  // 3. Chooses the first bucket with room: free entries, or ones that may be evicted.
  IdPlan::Kind choose_bucket() {
    for (at_ = 0; at_ < kIdChainMax; ++at_) {
      if (at_ == read_) {
        read_bucket(read_++, kEntries);
        if (is_gone(at_)) return IdPlan::Kind::too_old;
      }
      if (find_room(at_)) return has_raced_ ? IdPlan::Kind::raced : IdPlan::Kind::fresh;
    }
    return has_raced_ ? IdPlan::Kind::raced : IdPlan::Kind::window_full;
  }

  // 4. Guards the buckets around it: what was seen absent (and full) there must still hold at the
  // commit. OVER is written though it may stay the same: its version says when an id went past.
  void guard_other_buckets(commit::WriteSet& set) const {
    const auto latest = static_cast<uint64_t>(
        std::max(date_of(stored_, ids_.latest_date_ms()), ids_.age_.date_ms()));
    for (uint32_t k = 0; k < read_; ++k) {
      if (k == at_) continue;
      const CellImage& head = heads_[k];
      if (k < at_ && base::mutated(Mutant::ids_home_unguarded)) continue;
      if (k < at_)
        set.set(units_[k], kOver, head.version, std::max(latest, head.value[kOver]),
                head.value[kOver]);
      else
        set.guard(units_[k], head.version);
    }
  }

  // 5. Remembers where the entry goes; insert() writes it once the answer is known.
  void fill_target(Target& target) const {
    CASBOOK_ASSERT(at_ < read_);
    const CellImage& head = heads_[at_];
    target.unit = units_[at_];
    target.version = head.version;
    target.entry = entry_;
    target.form = &key_.form;
    target.old_summary = head.value[kSummary];
    target.old_gone = head.value[kGone];
    target.old_over = head.value[kOver];
    target.summary = bucket_.with_print(head.value[kSummary], entry_, key_.fingerprint);
    target.gone = head.value[kGone];
    if (print_at(at_, entry_) != 0) {
      const int64_t evicted = date_of(form_of(head, entry_), ids_.latest_date_ms());
      if (evicted >= 0) target.gone = std::max(target.gone, static_cast<uint64_t>(evicted));
    }
    const uint64_t over = head.value[kOver];
    target.clears_over = over != 0 && head.word_version[kOver] <= ids_.spill_view_.spilled();
    if (target.clears_over && !base::mutated(Mutant::ids_over_cleared_plain))
      target.gone = std::max(target.gone, over);
  }

 private:
  void read_bucket(uint32_t k, uint32_t words) {
    units_[k] = ids_.bucket(key_, k);
    commit::read_cell(ids_.store_, executor_, units_[k], words, heads_[k]);
    if (ids_.earlier_) commit::overlay(*ids_.earlier_, units_[k], heads_[k]);
    is_whole_[k] = words == bucket_.words;
  }

  bool is_ruled_out(int64_t gone_ms) const {
    return ids_.spill_view_.rules_out({key_.hash, &key_.form, gone_ms});
  }

  bool is_gone(uint32_t k) const {
    const auto gone = static_cast<int64_t>(heads_[k].value[kGone]);
    if (own_ms_ < 0 || own_ms_ > gone || base::mutated(Mutant::ids_gone_unseen)) return false;
    // What was evicted from a book that spills is on disk, unless it was lost before a conversion.
    return ids_.spill_view_.load_spilled() == 0 || own_ms_ <= forgotten_ms_;
  }

  uint64_t print_at(uint32_t k, uint32_t entry) const {
    return bucket_.print_at(heads_[k].value[kSummary], entry);
  }

  bool is_evictable(uint32_t k, uint32_t entry) const {
    if (base::mutated(Mutant::ids_evict_unspilled)) return true;
    return heads_[k].word_version[word_of(entry, kIdAnswer)] <= ids_.spill_view_.spilled();
  }

  // Takes a free entry, or with `may_evict` a spilled one. Returns whether there is one.
  bool take_entry(uint32_t k, bool may_evict) {
    for (entry_ = 0; entry_ < bucket_.entries; ++entry_)
      if (print_at(k, entry_) == 0 || (may_evict && is_evictable(k, entry_))) return true;
    return false;
  }

  bool find_room(uint32_t k) {
    if (take_entry(k, false)) return true;
    if (!is_whole_[k]) {
      const uint64_t version = heads_[k].version;
      read_bucket(k, bucket_.words);
      has_raced_ |= heads_[k].version != version;  // the id itself may have come in meanwhile
    }
    return take_entry(k, true);
  }

  PaymentIds& ids_;
  CellImage* const heads_;
  commit::Executor& executor_;
  const Key& key_;
  const int64_t now_ms_;
  const int64_t own_ms_;   // the time that the id carries; negative if it has none
  const IdForm stored_;
  Unit units_[kIdChainMax];
  bool is_whole_[kIdChainMax] = {};
  uint32_t read_ = 0;  // buckets of the chain
  uint32_t at_ = 0;    // the chosen one
  uint32_t entry_ = kNoEntry;
  bool has_raced_ = false;
  int64_t forgotten_ms_ = -1;  // SpillSearch::forgotten_ms
};

IdPlan PaymentIds::plan_slow(commit::Executor& executor, const Key& key, int64_t now_ms,
                             commit::WriteSet& set, const IdScope& scope) {
  spill_view_.refresh();
  SlowPlan plan(*this, executor, key, now_ms);
  if (const auto answer = plan.look_up(scope)) return {IdPlan::Kind::found, *answer};
  if (const auto kind = plan.judge_date(); kind != IdPlan::Kind::fresh) return {kind, {}};
  if (const auto kind = plan.choose_bucket(); kind != IdPlan::Kind::fresh) return {kind, {}};
  plan.guard_other_buckets(set);
  plan.fill_target(target_);
  return {IdPlan::Kind::fresh, {}};
}

void PaymentIds::insert(commit::WriteSet& set, uint8_t code, uint64_t content,
                        int64_t now_ms) const {
  const Target& t = target_;
  const IdForm id = form_to_store(*t.form, now_ms);
  CASBOOK_ASSERT(!id.is_long());
  if (t.clears_over) set.set(t.unit, kOver, t.version, 0, t.old_over);
  if (t.gone != t.old_gone) set.set(t.unit, kGone, t.version, t.gone, t.old_gone);
  set.set(t.unit, kSummary, t.version, t.summary, t.old_summary);
  // What it replaces is free or spilled, and is read here: it is of the version planned for, or the
  // commit fails.
  const uint32_t first = word_of(t.entry, 0);
  const commit::Word* const old = &store_.cell(t.unit).word(first);
  set.set_run(t.unit, first, t.version,
              {id.words[0], id.words[1], pack_answer(now_ms, code, id), content},
              {old[kIdLow].lo.load_relaxed(), old[kIdHigh].lo.load_relaxed(),
               old[kIdAnswer].lo.load_relaxed(), old[kIdContent].lo.load_relaxed()});
}

std::string PaymentIds::first_damage(const CellImage& bucket_image, Unit unit) const {
  const bool is_converted = store_.mapping().geometry().is_converted();
  for (uint32_t i = 0; i < bucket_.entries; ++i) {
    const uint64_t print = bucket_.print_at(bucket_image.value[kSummary], i);
    if (print == 0 || (!is_converted && print == bucket_.print_mask())) continue;
    Key key{.form = whole_form_of(bucket_image, i, bucket_.entries)};
    const bool continues = bucket_image.value[word_of(i, kIdAnswer)] & kContinuationMask;
    if (is_converted && (continues || key.form.is_long()))
      return "entry " + std::to_string(i) + " has an ID that does not fit it";
    hash_form(key);
    bool is_in_chain = false;
    for (uint32_t k = 0; k < kIdChainMax; ++k) is_in_chain |= bucket(key, k) == unit;
    if (key.fingerprint != print || !is_in_chain)
      return "entry " + std::to_string(i) + " does not match the hash of its ID";
  }
  return "";
}

PaymentIds::Fill PaymentIds::fill() const {
  Fill fill{0, tables_.payment_buckets() * bucket_.entries};
  for (uint64_t b = 0; b < tables_.payment_buckets(); ++b) {
    const uint64_t summary =
        store_.cell(tables_.payments(b)).word(kSummary).lo.load_relaxed();
    for (uint32_t i = 0; i < bucket_.entries; ++i)
      fill.entries_used += bucket_.print_at(summary, i) != 0;
  }
  return fill;
}

}  // namespace casbook::book
