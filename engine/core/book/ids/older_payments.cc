#include "book/ids/older_payments.h"

#include "base/older_ids.h"

namespace casbook::book {

using commit::Outcome;

void OlderPayments::plan_slow(const PaymentId& id, const PaymentIds::Key& key, int64_t now_ms,
                              IdPlan& planned, const IdScope& scope) {
  ids_.keep_age(writer_, now_ms);
  if (forms_ == kNotLooked) look_for_forms(now_ms);
  if (planned.kind == IdPlan::Kind::found || planned.kind == IdPlan::Kind::raced) return;
  if (key.is_apart_in_older) {
    ids_.make_older_key(base::OlderIds::sent(id.value), key_);
    entry_.clear();
    const IdPlan older = ids_.plan(writer_.executor(), key_, now_ms, entry_, scope);
    has_entry_ = older.kind == IdPlan::Kind::fresh;
    if (older.kind == IdPlan::Kind::found || older.kind == IdPlan::Kind::raced) {
      planned = older;
      return;
    }
  }
  if (forms_ == kSomeOlder && ids_.has_expired(forms_position_)) forms_ = kNoneOlder;
  if (forms_ == kNoneOlder) return;
  for (const ExternalId& stored : base::OlderIds(id.value)) {
    PaymentIds::Key older;
    ids_.make_older_key(stored, older);
    const auto answer = ids_.find(older, scope);
    if (!answer) continue;
    planned = {IdPlan::Kind::found, *answer};
    return;
  }
}

// Omits the second entry if the commit has no room, which takes five or more accounts in the slow
// lane, or in the rare case that both entries need the same bucket. A process of release 0.1 then
// does not recognise the ID.
void OlderPayments::insert_slow(commit::WriteSet& set, uint8_t code, uint64_t content,
                                int64_t now_ms) {
  ids_.insert(entry_, code, content, now_ms);
  (void)set.try_add(entry_);
}

void OlderPayments::look_for_forms(int64_t now_ms) {
  uint64_t found = kNotLooked;
  // Progress: a conflict means that another commit changed the book cell.
  for (;;) {
    commit::CellImage book;
    commit::read_cell(writer_.store(), writer_.executor(), tables_.book(), kOlderForms + 1, book);
    if (book.value[kOlderForms] != kNotLooked) {
      forms_ = book.value[kOlderForms];
      forms_position_ = book.word_version[kOlderForms];
      return;
    }
    if (found == kNotLooked) found = ids_.has_older_forms() ? kSomeOlder : kNoneOlder;
    commit::WriteSet set;
    set.describe(commit::Kind::move_horizon, now_ms);
    set.set(tables_.book(), kOlderForms, book.version, found, kNotLooked);
    const Outcome outcome = writer_.commit(set).outcome;
    if (outcome != Outcome::committed && outcome != Outcome::conflict)
      return;  // The payment will fail for the same reason.
  }
}

}  // namespace casbook::book
