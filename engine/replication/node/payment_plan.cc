#include "node/payment_plan.h"

#include "commit/payment_entries.h"

namespace casbook::replicate {

namespace {

commit::Word& first_word_of_entry(commit::Cell& bucket, uint64_t entry) {
  return bucket.word(commit::kPaidEntry + commit::kPaidEntryWords * static_cast<uint32_t>(entry));
}

// [release] Acquire: the words that are compared next belong to this version. If they change later,
// so does the version, and the commit's lock fails.
bool has_version(const commit::Cell& cell, uint64_t version) {
  return !commit::is_reference(version) && cell.state.load_acquire() == version;
}

bool plan_accounts(const commit::Store& store, const commit::PaymentPlaces& places,
                   commit::PaymentRun& run) {
  const commit::PaymentWords& words = run.words;
  run.account[0] = &store.cell(store.paid_cells().account(places.debited));
  run.account[1] = &store.cell(store.paid_cells().account(places.credited));
  run.after[0] = words.before[0] - words.amount;
  run.after[1] = words.before[1] + words.amount;
  for (size_t side = 0; side < 2; ++side) {
    commit::Cell& account = *run.account[side];
    if (!has_version(account, words.version[side])) return false;
    if (account.word(commit::kPaidAvailable).lo.load_relaxed() != words.before[side]) return false;
  }
  return true;
}

bool plan_id_entry(const commit::Store& store, const commit::PaymentPlaces& places,
                   commit::PaymentRun& run) {
  const commit::PaidCells& paid = store.paid_cells();
  const commit::PaymentWords& words = run.words;
  commit::Cell& bucket = store.cell(paid.bucket(places.bucket));
  run.bucket = &bucket;
  run.entry = &first_word_of_entry(bucket, places.entry);
  run.prints = paid.id_bucket.with_print(words.prints, static_cast<uint32_t>(places.entry),
                                         commit::print_of(words));
  run.content = commit::hash_content(words);
  if (!has_version(bucket, words.bucket_version)) return false;
  if (bucket.word(commit::kPaidPrints).lo.load_relaxed() != words.prints) return false;
  const bool moves_gone = words.gone[0] != words.gone[1];
  if (moves_gone && bucket.word(commit::kPaidGone).lo.load_relaxed() != words.gone[0]) return false;
  for (uint32_t i = 0; i < commit::kPaidEntryWords; ++i)
    if (run.entry[i].lo.load_relaxed() != words.former[i]) return false;
  return true;
}

}  // namespace

void prefetch_payment(const commit::Store& store, const commit::PaymentWords& words) {
  const commit::PaidCells& paid = store.paid_cells();
  const commit::PaymentPlaces places = commit::places_of(words);
  if (!commit::has_places(paid, places)) return;
  commit::Cell& bucket = store.cell(paid.bucket(places.bucket));
  base::prefetch_for_write(&store.cell(paid.account(places.debited)));
  base::prefetch_for_write(&store.cell(paid.account(places.credited)));
  base::prefetch_for_write(&bucket);
  base::prefetch_for_write(&first_word_of_entry(bucket, places.entry));
}

bool plan_payment(const commit::Store& store, const commit::PaymentWords& words,
                  commit::PaymentRun& run) {
  const commit::PaidCells& paid = store.paid_cells();
  const commit::PaymentPlaces places = commit::places_of(words);
  if (!store.has_payment_records() || !commit::has_places(paid, places)) return false;
  run.words = words;
  if (!plan_accounts(store, places, run) || !plan_id_entry(store, places, run)) return false;
  run.lease = nullptr;
  if (places.lease_plus_1 == 0) return true;
  run.lease = &store.cell(paid.lease(places.lease_plus_1 - 1));
  // The commit checks the token again, under the lease's lock.
  return run.lease->word(commit::kPaidHolder).hi.load_relaxed() == words.token;
}

}  // namespace casbook::replicate
