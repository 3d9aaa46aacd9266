#include "book/pay/request_prefetch.h"

#include "base/assert.h"
#include "book/postings.h"

namespace casbook::book {
namespace {

// In a table that is half full, most searches end at one of these.
constexpr uint32_t kProbes = 2;

[[gnu::always_inline]] inline void prefetch_cell(const commit::Store& store, Unit unit,
                                                 uint32_t words) {
  const auto* const first = reinterpret_cast<const std::byte*>(&store.cell(unit));
#pragma GCC unroll 8
  for (uint64_t line = 0; line < commit::units_of(words); ++line)
    base::prefetch_for_write(first + line * commit::kUnitBytes);
}

void prefetch_links(const commit::Store& store, const Tables& tables, uint64_t index) {
  if (index != 0 && index < tables.hold_cells())
    prefetch_cell(store, tables.hold(index), kHoldLinks + 1);
}

uint64_t glance(const commit::Store& store, Unit unit, uint32_t word) {
  return store.cell(unit).word(word).lo.load_relaxed();  // Relaxed: it is only a hint.
}

}  // namespace

void prefetch_request(const commit::Store& store, const Tables& tables, const PaymentIds& ids,
                      const Payment& payment, const PaymentTerms& terms, PaymentIds::Key& key) {
  const bool is_hold = terms.kind == PaymentKind::hold;
  const bool changes_ring = is_hold || is_step_of_hold(terms.kind);
  if (changes_ring) {
    const HoldTable table(store, tables);
    const uint64_t hash = table.hash_of(HoldKey::of_hold(is_hold ? payment.id() : terms.related));
    for (uint32_t part = 0; part <= table.doublings(); ++part)
      for (uint32_t step = 0; step < (part == 0 ? kProbes : 1); ++step)
        prefetch_cell(store, tables.hold(table.probe(hash, {part, step})), kHoldWords);
    if (is_hold) ids.spill_view().prefetch(hash);
  }
  for (const Posting& posting : postings_of(payment)) {
    const uint32_t account = posting.account.index;
    if (account >= tables.account_count()) continue;
    prefetch_cell(store, tables.account(account), kTraits + 1);
    if (changes_ring && posting.side == Side::debit)
      prefetch_cell(store, tables.profile(account), store.words_in(arena::CellTable::profiles));
  }
  ids.make_key(payment.id(), key);
  ids.spill_view().prefetch(key.hash);
  prefetch_cell(store, tables.payments(key.home), tables.id_bucket().words);
}

void prefetch_linked_holds(const commit::Store& store, const Tables& tables, const Payment& payment,
                           const PaymentTerms& terms) {
  if (terms.kind == PaymentKind::hold && !postings_of(payment).empty()) {
    const uint32_t account = postings_of(payment)[0].account.index;
    if (account < tables.account_count())
      prefetch_links(store, tables, glance(store, tables.profile(account), kHolds) >> 32);
  }
  if (!is_step_of_hold(terms.kind)) return;
  const HoldTable table(store, tables);
  const uint64_t hash = table.hash_of(HoldKey::of_hold(terms.related));
  for (uint32_t step = 0; step < kProbes; ++step) {
    const uint64_t links = glance(store, tables.hold(table.probe(hash, {0, step})), kHoldLinks);
    prefetch_links(store, tables, links >> 32);
    prefetch_links(store, tables, links & UINT32_MAX);
  }
}

void prefetch_minimum(const commit::Store& store, const Tables& tables, const Payment& payment) {
  for (const Posting& posting : postings_of(payment)) {
    if (posting.side != Side::debit || posting.account.index >= tables.account_count()) continue;
    commit::Cell& profile = store.cell(tables.profile(posting.account.index));
    base::prefetch(&profile);
    base::prefetch(&profile.word(kMinAvailable));
  }
}

void prefetch_neighbours(const commit::Store& store, const Tables& tables, const HoldCell& hold) {
  prefetch_links(store, tables, hold.older());
  prefetch_links(store, tables, hold.newer());
}

}  // namespace casbook::book
