#include "node/record_plan.h"

#include <limits>

#include "journal/record_comparison.h"
#include "log/record.h"

namespace casbook::replicate {

using commit::Mode;
using log::Change;

namespace {

constexpr int64_t kNoMin = std::numeric_limits<int64_t>::min();
constexpr int64_t kNoMax = std::numeric_limits<int64_t>::max();
constexpr uint32_t kChangeWords = sizeof(Change) / sizeof(uint64_t);

uint32_t changes_of(const uint64_t* words) { return log::count_changes(words[1]); }
uint32_t notes_of(const uint64_t* words) { return log::count_notes(words[1]); }

Change change_at(const uint64_t* words, uint32_t index) {
  const uint64_t* const change = words + log::kRecordHeadWords + kChangeWords * index;
  return {change[0], change[1], change[2], change[3]};
}

// Of a form that a write set takes: sorted, a word once, a cell strict or not and at one version.
const char* fault_of(const commit::Store& store, const Change* before, const Change& change) {
  if (change.mode() > Mode::deny) return "the change has an invalid mode";
  const bool is_whole = change.mode() == Mode::guard;
  if (!store.is_cell(change.unit(), change.word()) ||
      is_whole != (change.word() == commit::kNoWord))
    return "no such cell or word";
  if (!before || before->unit() < change.unit()) return nullptr;
  if (before->unit() > change.unit() || before->where > change.where)
    return "the changes are out of order";
  if (before->word() == change.word() && !is_whole) return "the word is named twice";
  if (commit::is_strict(before->mode()) != commit::is_strict(change.mode()))
    return "the cell has both strict and non-strict changes";
  if (commit::is_strict(change.mode()) && before->prior != change.prior)
    return "the record expects the cell at two versions";
  return nullptr;
}

void put_denial(const Change& change, commit::WriteSet& set) {
  const auto delta = static_cast<int64_t>(change.prior);
  const auto bound = static_cast<int64_t>(change.new_value);
  int64_t sum;
  const bool overflow = __builtin_add_overflow(static_cast<int64_t>(change.old_value), delta, &sum);
  const bool is_below = overflow ? delta < 0 : sum < bound;
  set.deny(change.unit(), change.word(), delta, is_below ? bound : kNoMin,
           is_below ? kNoMax : bound);
}

void put(const Change& change, commit::WriteSet& set) {
  switch (change.mode()) {
    case Mode::set:
      return set.set(change.unit(), change.word(), change.prior, change.new_value,
                     change.old_value);
    case Mode::guard:
      return set.guard(change.unit(), change.prior);
    case Mode::add: {
      const auto after = static_cast<int64_t>(change.new_value);
      return set.add(change.unit(), change.word(),
                     static_cast<int64_t>(change.new_value - change.old_value), after, after);
    }
    case Mode::check:
      return set.check(change.unit(), change.word(), change.prior);
    case Mode::deny:
      return put_denial(change, set);
  }
}

}  // namespace

std::string plan_record(const commit::Store& store, std::span<const uint64_t> words,
                        commit::WriteSet& set) {
  set.clear();
  const uint32_t count = changes_of(words.data());
  Change before{};
  for (uint32_t i = 0; i < count; ++i) {
    const Change change = change_at(words.data(), i);
    if (const char* fault = fault_of(store, i ? &before : nullptr, change))
      return journal::name_place(change) + fault;
    if (const auto difference = journal::compare_change(store, change))
      return difference->describe(change);
    put(change, set);
    before = change;
  }
  set.describe(static_cast<commit::Kind>(words[1] >> 32 & 0xff), static_cast<int64_t>(words[3]));
  set.note(words.last(notes_of(words.data())));
  return {};
}

void prefetch_record(const commit::Store& store, std::span<const uint64_t> words) {
  if (words.size() < log::kRecordHeadWords || log::encoded_words(words[1]) == 0 ||
      log::encoded_words(words[1]) > words.size())
    return;
  constexpr uint32_t kWordsInFirstLine = 3;
  commit::Unit last = UINT64_MAX;
  for (uint32_t i = 0; i < changes_of(words.data()); ++i) {
    const Change change = change_at(words.data(), i);
    if (change.unit() >= store.units()) return;
    if (change.unit() != last) base::prefetch_for_write(&store.cell(change.unit()));
    if (change.word() >= kWordsInFirstLine && change.word() != commit::kNoWord)
      base::prefetch_for_write(&store.cell(change.unit()).word(change.word()));
    last = change.unit();
  }
}

}  // namespace casbook::replicate
