#include "node/payment_plan.h"

#include "commit/payment_entries.h"

namespace casbook::replicate {

namespace {

// [release] Acquire: the words that are compared next belong to this version. If they change later,
// so does the version, and the commit's lock fails.
bool has_version(const commit::Cell& cell, uint64_t version) {
  return !commit::is_reference(version) && cell.state.load_acquire() == version;
}

bool has_balance(const commit::Store& store, uint64_t account, uint64_t version, uint64_t before) {
  commit::Cell& cell = store.cell(store.paid_cells().account(account));
  return has_version(cell, version) &&
         cell.word(commit::kPaidAvailable).lo.load_relaxed() == before;
}

bool has_former_words(const commit::Word* entry,
                      const uint64_t (&former)[commit::kPaidEntryWords]) {
  for (uint32_t i = 0; i < commit::kPaidEntryWords; ++i)
    if (entry[i].lo.load_relaxed() != former[i]) return false;
  return true;
}

bool plan_accounts(const commit::Store& store, const commit::PaymentPlaces& places,
                   commit::PaymentRun& run) {
  const commit::PaymentWords& words = run.words;
  run.account[0] = &store.cell(store.paid_cells().account(places.debited));
  run.account[1] = &store.cell(store.paid_cells().account(places.credited));
  run.after[0] = words.before[0] - words.amount;
  run.after[1] = words.before[1] + words.amount;
  return has_balance(store, places.debited, words.version[0], words.before[0]) &&
         has_balance(store, places.credited, words.version[1], words.before[1]);
}

bool plan_id_entry(const commit::Store& store, const commit::PaymentPlaces& places,
                   const commit::PaymentExtension* extension, commit::PaymentRun& run) {
  const commit::PaidCells& paid = store.paid_cells();
  const commit::PaymentWords& words = run.words;
  commit::Cell& bucket = store.cell(paid.bucket(places.bucket));
  run.bucket = &bucket;
  run.entry = commit::first_word_of_entry(bucket, places.entry);
  run.prints = commit::prints_after(paid.id_bucket, words, extension);
  run.content = commit::hash_content(words, extension);
  if (!has_version(bucket, words.bucket_version)) return false;
  if (bucket.word(commit::kPaidPrints).lo.load_relaxed() != words.prints) return false;
  const bool moves_gone = words.gone[0] != words.gone[1];
  if (moves_gone && bucket.word(commit::kPaidGone).lo.load_relaxed() != words.gone[0]) return false;
  return has_former_words(run.entry, words.former);
}

// The short path writes one entry of the bucket. A record from before the conversion may have two.
bool matches_extension(const commit::Store& store, const commit::PaymentExtension& extension) {
  if (extension.shape.has_id_rest) return false;
  for (const commit::PaidPosting& posting :
       std::span(extension.further, extension.shape.postings - 2))
    if (!has_balance(store, posting.account, posting.version, posting.before)) return false;
  return !extension.shape.is_placed ||
         has_version(store.cell(store.paid_cells().slot_head), extension.slots_version);
}

}  // namespace

void prefetch_payment(const commit::Store& store, const commit::PaymentImage& payment) {
  const commit::PaidCells& paid = store.paid_cells();
  if (!commit::has_places(paid, payment)) return;
  const commit::PaymentPlaces places = commit::places_of(payment.words);
  commit::Cell& bucket = store.cell(paid.bucket(places.bucket));
  base::prefetch_for_write(&store.cell(paid.account(places.debited)));
  base::prefetch_for_write(&store.cell(paid.account(places.credited)));
  base::prefetch_for_write(&bucket);
  base::prefetch_for_write(commit::first_word_of_entry(bucket, places.entry));
  const commit::PaymentExtension* const extension = commit::extension_of(payment);
  if (!extension) return;
  for (const commit::PaidPosting& posting :
       std::span(extension->further, extension->shape.postings - 2))
    base::prefetch_for_write(&store.cell(paid.account(posting.account)));
}

bool plan_payment(const commit::Store& store, const commit::PaymentImage& payment,
                  commit::PaymentRun& run) {
  const commit::PaidCells& paid = store.paid_cells();
  if (!commit::has_places(paid, payment)) return false;
  const commit::PaymentWords& words = payment.words;
  const commit::PaymentPlaces places = commit::places_of(words);
  const commit::PaymentExtension* const extension = commit::find_changing_extension(payment);
  run.words = words;
  if (!plan_accounts(store, places, run) || !plan_id_entry(store, places, extension, run))
    return false;
  if (extension && !matches_extension(store, *extension)) return false;
  run.lease = nullptr;
  if (places.lease_plus_1 == 0) return true;
  run.lease = &store.cell(paid.lease(places.lease_plus_1 - 1));
  // The commit checks the token again, under the lease's lock.
  return run.lease->word(commit::kPaidHolder).hi.load_relaxed() == words.token;
}

}  // namespace casbook::replicate
