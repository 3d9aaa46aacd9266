#include "book/ids/payment_ids.h"

#include <algorithm>

#include "base/assert.h"
#include "base/hash.h"
#include "base/older_ids.h"
#include "book/ids/id_entry.h"
#include "book/ids/id_home.h"

namespace casbook::book {

using base::Mutant;
using commit::CellImage;
using commit::IdBucket;

namespace {

constexpr uint32_t kNoEntry = UINT32_MAX;

bool holds(const CellImage& image, uint32_t entry, const IdForm& id, uint32_t entries) {
  const auto& words = id.words;
  const uint64_t answer = image.value[word_of(entry, kIdAnswer)];
  const IdForm stored = form_of(image, entry);
  const bool same_shape = stored.kind == id.kind && stored.bytes == id.bytes;
  if (!same_shape || image.value[word_of(entry, kIdLow)] != words[0] ||
      image.value[word_of(entry, kIdHigh)] != words[1])
    return false;
  if (!id.is_long()) return true;
  const uint32_t rest = static_cast<uint32_t>(answer & 7) - 1;
  return rest < entries && image.value[word_of(rest, kIdLow)] == words[2] &&
         image.value[word_of(rest, kIdHigh)] == words[3] &&
         image.value[word_of(rest, kIdContent)] == words[4];
}

uint32_t find_entry(const CellImage& image, const PaymentIds::Key& key, const IdBucket& bucket) {
  const uint64_t prints = image.value[kSummary];
  for (uint32_t i = 0; i < bucket.entries; ++i)
    if (bucket.print_at(prints, i) == key.fingerprint && holds(image, i, key.form, bucket.entries))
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
      bucket_(tables.id_bucket()),
      continuation_(bucket_.print_mask()),
      age_(store, tables) {}

void PaymentIds::make_key(const PaymentId& id, Key& key) const {
  key.is_apart_in_older = key.form.take(id.value);
  hash_form(key);
}

void PaymentIds::make_older_key(const ExternalId& stored, Key& key) const {
  key.is_apart_in_older = false;
  key.form.take_older(stored);
  hash_form(key);
}

void PaymentIds::hash_form(Key& key) const {
  place_id(key, bucket_, tables_.payment_buckets(), seed_);
}

// The buckets of a chain are distinct. In the dense table each is drawn from another eighth of it:
// runs of numbers fill it in a regular pattern, with which a stride would now and then keep step.
Unit PaymentIds::bucket(const Key& key, uint32_t k) const {
  const uint64_t buckets = tables_.payment_buckets(), eighth = buckets / kIdChainMax;
  uint64_t index = key.home;
  if (bucket_.entries != commit::kIdEntriesMax)
    index += k * (1 + base::reduce(key.hash << 24, eighth - 1));
  else if (k != 0)
    index += k * eighth + base::reduce(base::hash_bytes(&key.hash, sizeof key.hash, k), eighth);
  return tables_.payments(index < buckets ? index : index - buckets);
}

std::optional<IdAnswer> PaymentIds::find(const PaymentId& id) const {
  Key key;
  make_key(id, key);
  if (auto answer = find(key)) return answer;
  for (const ExternalId& older : base::OlderIds(id.value)) {
    make_older_key(older, key);
    if (auto answer = find(key)) return answer;
  }
  return std::nullopt;
}

std::optional<IdAnswer> PaymentIds::find(const Key& key) const {
  CellImage image;
  for (uint32_t k = 0; k < kIdChainMax; ++k) {
    commit::peek_cell(store_, bucket(key, k), bucket_.words, image);
    const uint32_t entry = find_entry(image, key, bucket_);
    if (entry != kNoEntry) return answer_of(image, entry);
    if (image.value[kOver] == 0) break;
  }
  return std::nullopt;
}

std::optional<PaymentIds::Location> PaymentIds::locate(const Key& key, IdScope scope,
                                                       CellImage& image) const {
  for (uint32_t k = 0; k < kIdChainMax; ++k) {
    commit::peek_cell(store_, bucket(key, k), bucket_.words, image);
    for (uint32_t i = 0; i < bucket_.entries; ++i) {
      if (bucket_.print_at(image.value[kSummary], i) != key.fingerprint) continue;
      const IdAnswer answer = answer_of(image, i);
      if (holds(image, i, key.form, bucket_.entries) && answer.position > scope.placed &&
          (slot_in_content(answer.content) == scope.slot) != scope.is_inverse)
        return Location{k, i};
    }
    if (image.value[kOver] == 0) break;
  }
  return std::nullopt;
}

std::optional<IdAnswer> PaymentIds::find_in_slot(const Key& key, IdScope scope) const {
  CellImage image;
  const auto found = locate(key, scope, image);
  return found ? std::optional(answer_of(image, found->entry)) : std::nullopt;
}

IdPlan::Kind PaymentIds::put(commit::Executor& executor, const Key& key, uint64_t placed,
                             const IdAnswer& answer, commit::WriteSet& set) {
  CellImage image;
  const auto found = locate(key, {slot_in_content(answer.content), placed}, image);
  if (!found) {
    takes_any_ = true;
    const IdPlan::Kind planned = plan_slow(executor, key, answer.time_ms, set).kind;
    takes_any_ = false;
    if (planned == IdPlan::Kind::fresh) insert(set, answer.code, answer.content, answer.time_ms);
    return planned;
  }
  const auto write = [&](uint32_t word, uint64_t value) {
    word = word_of(found->entry, word);
    set.set(bucket(key, found->k), word, image.version, value, image.value[word]);
  };
  const uint32_t rest_1 = image.value[word_of(found->entry, kIdAnswer)] & kContinuationMask;
  write(kIdAnswer, pack_answer(answer.time_ms, answer.code, key.form, rest_1));
  write(kIdContent, answer.content);
  // Its window begins anew, and so does that of each OVER that leads to it.
  const int64_t latest =
      std::max({date_of(key.form, latest_date_ms()), age_.date_ms(), int64_t{1}});
  for (uint32_t k = 0; k < found->k; ++k) {
    const auto head = commit::read_cell<1>(store_, executor, bucket(key, k));
    set.set(bucket(key, k), kOver, head.version, std::max<uint64_t>(latest, head.value[kOver]),
            head.value[kOver]);
  }
  return IdPlan::Kind::fresh;
}

bool PaymentIds::has_older_forms() const {
  CellImage image;
  for (uint64_t b = 0; b < tables_.payment_buckets(); ++b) {
    const Unit unit = tables_.payments(b);
    if (store_.cell(unit).word(kSummary).lo.load_relaxed() == 0) continue;
    commit::peek_cell(store_, unit, bucket_.words, image);
    for (uint32_t i = 0; i < bucket_.entries; ++i) {
      const uint64_t print = bucket_.print_at(image.value[kSummary], i);
      if (print == 0 || print == continuation_) continue;
      const IdForm stored = whole_form_of(image, i, bucket_.entries);
      IdForm now;
      const auto text = ExternalId::Kind::text;
      if (stored.kind == static_cast<uint8_t>(text) &&
          now.take(ExternalId::of_words(text, stored.bytes, stored.words)))
        return true;
    }
  }
  return false;
}

// By the wall clock or by the date that the book expects, whichever is later: a host that has
// started with a clock of 1970 takes the ids of today.
bool PaymentIds::is_from_future(int64_t own_ms, int64_t now_ms) const {
  if (own_ms <= now_ms + kFutureToleranceMs) return false;
  const int64_t latest = std::max(now_ms, now_ms - age_.clock_ahead_ms(now_ms));
  return latest >= kClockSetMs && own_ms > latest + kFutureToleranceMs;
}

// The common case, as find_room_at_home() has it. False: anything else, for plan_slow() to see.
bool PaymentIds::plan_common(const Key& key, int64_t now_ms) {
  const Unit unit = tables_.payments(key.home);
  HomeRoom room{.entry = last_entry_};
  if (key.form.is_long() ||
      !find_room_at_home(store_.cell(unit), bucket_, key, {age_, now_ms}, room))
    return false;
  last_entry_ = room.entry;
  target_ = {.unit = unit,
             .version = room.version,
             .entry = room.entry,
             .continuation = 0,
             .form = &key.form,
             .old_summary = room.prints,
             .old_gone = room.gone,
             .old_over = 0,
             .summary = bucket_.with_print(room.prints, room.entry, key.fingerprint),
             .gone = room.gone_after,
             .clears_over = false};
  return true;
}

IdPlan PaymentIds::plan_slow(commit::Executor& executor, const Key& key, int64_t now_ms,
                             commit::WriteSet& set) {
  const uint32_t all_words = bucket_.words;
  CellImage* const heads = heads_;
  Unit units[kIdChainMax];
  bool full_image[kIdChainMax] = {};
  uint32_t read = 0;
  const auto read_bucket = [&](uint32_t k, uint32_t words) {
    units[k] = bucket(key, k);
    commit::read_cell(store_, executor, units[k], words, heads[k]);
    if (earlier_) commit::overlay(*earlier_, units[k], heads[k]);
    full_image[k] = words == all_words;
  };
  // 1. Every bucket that may hold the id.
  do {
    read_bucket(read, kEntries);
    if (bucket_.has(heads[read].value[kSummary], key.fingerprint) && !takes_any_) {
      read_bucket(read, all_words);
      const uint32_t entry = find_entry(heads[read], key, bucket_);
      if (entry != kNoEntry) return {IdPlan::Kind::found, answer_of(heads[read], entry)};
    }
    ++read;
  } while (read < kIdChainMax && heads[read - 1].value[kOver] != 0 &&
           !base::mutated(Mutant::ids_over_ignored));
  // 2. GONE of what was read: the id may have been there.
  const int64_t own = takes_any_ ? -1 : key.form.own_time_ms();
  const auto is_gone = [&](uint32_t k) {
    auto gone = static_cast<int64_t>(heads[k].value[kGone]);
    // Of a time when the clock was far ahead. What went since then has an ordinary date, or one
    // that is refused as of the future.
    if (gone > latest_date_ms() && has_expired(heads[k].word_version[kGone]))
      gone = age_.horizon_date_ms() + kFutureToleranceMs;
    return own >= 0 && own <= gone && !base::mutated(Mutant::ids_gone_unseen);
  };
  for (uint32_t k = 0; k < read; ++k)
    if (is_gone(k)) return {IdPlan::Kind::too_old, {}};
  if (is_from_future(own, now_ms)) return {IdPlan::Kind::from_future, {}};
  // 3. The first bucket with room: free entries, or ones that may be evicted.
  const uint32_t needed = key.form.is_long() ? 2 : 1;
  uint32_t room[2] = {kNoEntry, kNoEntry};
  bool evicts[2] = {false, false};
  const auto is_free = [&](uint32_t k, uint32_t i) {
    return bucket_.print_at(heads[k].value[kSummary], i) == 0;
  };
  const auto is_evictable = [&](uint32_t k, uint32_t i) {
    if (base::mutated(Mutant::ids_evict_unexpired)) return true;
    if (base::mutated(Mutant::ids_clock_evicts))
      return answer_time(heads[k].value[word_of(i, kIdAnswer)]) <
             now_ms - (age_.date_ms() - age_.horizon_date_ms());
    const uint64_t position = heads[k].word_version[word_of(i, kIdAnswer)];
    const int64_t date = date_of(form_of(heads[k], i), latest_date_ms());
    if (has_expired(position)) return date < 0 || date < age_.horizon_date_ms();
    const int64_t answered = answer_time(heads[k].value[word_of(i, kIdAnswer)]);
    return age_.was_expired(position, std::max(answered, date));
  };
  bool raced = false;
  const auto find_room = [&](uint32_t k) {
    uint32_t found = 0;
    for (uint32_t i = 0; i < bucket_.entries && found < needed; ++i)
      if (is_free(k, i)) evicts[found] = false, room[found++] = i;
    if (found == needed) return true;
    if (!full_image[k]) {
      const uint64_t version = heads[k].version;
      read_bucket(k, all_words);
      raced |= heads[k].version != version;  // the id itself may have come in meanwhile
    }
    found = 0;
    for (uint32_t i = 0; i < bucket_.entries && found < needed; ++i) {
      const bool is_continuation = bucket_.print_at(heads[k].value[kSummary], i) == continuation_;
      if (is_free(k, i) || (!is_continuation && is_evictable(k, i)))
        evicts[found] = !is_free(k, i), room[found++] = i;
    }
    return found == needed;
  };
  uint32_t at = 0;
  for (;; ++at) {
    if (at == kIdChainMax)
      return {raced ? IdPlan::Kind::raced : IdPlan::Kind::window_full, {}};
    if (at == read) {
      read_bucket(read++, kEntries);
      if (is_gone(at)) return {IdPlan::Kind::too_old, {}};
    }
    if (find_room(at)) break;
  }
  if (raced) return {IdPlan::Kind::raced, {}};
  // 4. The buckets around it: what was seen absent (and full) there must still hold at the commit.
  // OVER is written though it may stay the same: its version says when an id went past last.
  const auto latest =
      static_cast<uint64_t>(std::max({own, date_of(key.form, latest_date_ms()), age_.date_ms()}));
  for (uint32_t k = 0; k < read; ++k) {
    if (k == at) continue;
    const CellImage& head = heads[k];
    if (k < at && base::mutated(Mutant::ids_home_unguarded)) continue;
    if (k < at)
      set.set(units[k], kOver, head.version, std::max(latest, head.value[kOver]),
              head.value[kOver]);
    else  // for an older library that is attached: it may go past `at` and write nothing there
      set.guard(units[k], head.version);
  }
  // 5. Remember the place; insert() writes it once the answer is known.
  const CellImage& head = heads[at];
  target_.unit = units[at];
  target_.version = head.version;
  target_.entry = room[0];
  target_.continuation = room[1];
  target_.form = &key.form;
  target_.old_summary = head.value[kSummary];
  target_.old_gone = head.value[kGone];
  target_.old_over = head.value[kOver];
  target_.summary = bucket_.with_print(head.value[kSummary], room[0], key.fingerprint);
  if (needed == 2) target_.summary = bucket_.with_print(target_.summary, room[1], continuation_);
  target_.gone = head.value[kGone];
  for (uint32_t i = 0; i < needed; ++i) {
    if (!evicts[i]) continue;
    const uint64_t answer = head.value[word_of(room[i], kIdAnswer)];
    if (const int64_t evicted = date_of(form_of(head, room[i]), latest_date_ms()); evicted >= 0)
      target_.gone = std::max(target_.gone, static_cast<uint64_t>(evicted));
    const uint32_t rest = static_cast<uint32_t>(answer & 7);  // its continuation goes with it
    if (rest != 0 && rest - 1 != target_.entry && !(needed == 2 && rest - 1 == room[1]))
      target_.summary = bucket_.with_print(target_.summary, rest - 1, 0);
  }
  const uint64_t over = head.value[kOver];
  target_.clears_over = over != 0 && has_expired(head.word_version[kOver]) &&
                        static_cast<int64_t>(over) < age_.horizon_date_ms();
  if (target_.clears_over && !base::mutated(Mutant::ids_over_cleared_plain))
    target_.gone = std::max(target_.gone, over);
  return {IdPlan::Kind::fresh, {}};
}

void PaymentIds::insert(commit::WriteSet& set, uint8_t code, uint64_t content,
                        int64_t now_ms) const {
  const Target& t = target_;
  const IdForm& id = *t.form;
  if (t.clears_over) set.set(t.unit, kOver, t.version, 0, t.old_over);
  if (t.gone != t.old_gone) set.set(t.unit, kGone, t.version, t.gone, t.old_gone);
  set.set(t.unit, kSummary, t.version, t.summary, t.old_summary);
  put_entry(set, t.entry, id.words[0], id.words[1],
            pack_answer(now_ms, code, id, id.is_long() ? t.continuation + 1 : 0), content);
  if (id.is_long()) put_entry(set, t.continuation, id.words[2], id.words[3], 0, id.words[4]);
}

// What it replaces is free or expired, and is read here: it is of the version planned for, or the
// commit fails.
void PaymentIds::put_entry(commit::WriteSet& set, uint32_t entry, uint64_t low, uint64_t high,
                           uint64_t answer, uint64_t content) const {
  const uint32_t first = word_of(entry, 0);
  const commit::Word* const old = &store_.cell(target_.unit).word(first);
  set.set_run(target_.unit, first, target_.version, {low, high, answer, content},
              {old[kIdLow].lo.load_relaxed(), old[kIdHigh].lo.load_relaxed(),
               old[kIdAnswer].lo.load_relaxed(), old[kIdContent].lo.load_relaxed()});
}

std::string PaymentIds::first_damage(const CellImage& bucket_image, Unit unit) const {
  bool is_continued[commit::kIdEntriesMax] = {};
  for (uint32_t i = 0; i < bucket_.entries; ++i) {
    const uint64_t print = bucket_.print_at(bucket_image.value[kSummary], i);
    if (print == 0 || print == continuation_) continue;
    const uint64_t answer = bucket_image.value[word_of(i, kIdAnswer)];
    const uint32_t rest = static_cast<uint32_t>(answer & 7);
    Key key;
    key.form = form_of(bucket_image, i);
    const std::string which = "entry " + std::to_string(i);
    if (key.form.is_long() != (rest != 0) || rest > bucket_.entries || rest == i + 1)
      return which + " goes on nowhere";
    if (rest != 0) {
      is_continued[rest - 1] = true;
      take_rest(bucket_image, rest - 1, key.form);
    }
    hash_form(key);
    bool is_in_chain = false;
    for (uint32_t k = 0; k < kIdChainMax; ++k) is_in_chain |= bucket(key, k) == unit;
    if (key.fingerprint != print || !is_in_chain) return which + " is not of its id";
  }
  for (uint32_t i = 0; i < bucket_.entries; ++i)
    if (is_continued[i] != (bucket_.print_at(bucket_image.value[kSummary], i) == continuation_))
      return "entry " + std::to_string(i) + " continues nothing";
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
