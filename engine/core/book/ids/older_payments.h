// Supports release 0.1, for which each spelling was another ID. Only arena format 7 needs this.
//
// Its entries must be found while they may be in the window. The first payer of a later release
// checks whether the book has any in another form, and notes the result in kOlderForms. Other
// payments search for such entries only if there are some.
//
// Processes of release 0.1 may also be attached. An ID that they store differently gets a second
// entry in their form, so that it is paid once whichever process receives it.
#pragma once

#include "book/ids/payment_ids.h"

namespace casbook::book {

class OlderPayments {
 public:
  OlderPayments(log::LogWriter& writer, const Tables& tables)
      : writer_(writer), tables_(tables), ids_(writer.store(), tables) {}

  // Call it after PaymentIds::plan(). It changes the plan if release 0.1 has answered the ID.
  void plan(const PaymentId& id, const PaymentIds::Key& key, int64_t now_ms, IdPlan& planned,
            const IdScope& scope) {
    has_entry_ = false;
    if (key.is_apart_in_older || forms_ != kNoneOlder) [[unlikely]]
      plan_slow(id, key, now_ms, planned, scope);
  }
  // Returns whether plan() and insert() can be skipped for an ID that has only one form.
  bool is_over() const { return forms_ == kNoneOlder; }
  // Notes in the book whether it has such forms, unless that is known. Returns false if the commit
  // failed.
  bool settle_forms(int64_t now_ms) {
    look_for_forms(now_ms);
    return forms_ != kNotLooked;
  }
  // Call it after everything else has been added to `set`.
  void insert(commit::WriteSet& set, uint8_t code, uint64_t content, int64_t now_ms) {
    if (has_entry_) [[unlikely]]
      insert_slow(set, code, content, now_ms);
  }

 private:
  void plan_slow(const PaymentId& id, const PaymentIds::Key& key, int64_t now_ms, IdPlan& planned,
                 const IdScope& scope);
  void insert_slow(commit::WriteSet& set, uint8_t code, uint64_t content, int64_t now_ms);
  void look_for_forms(int64_t now_ms);

  log::LogWriter& writer_;
  const Tables& tables_;
  PaymentIds ids_;
  uint64_t forms_ = kNotLooked;  // OlderForms
  uint64_t forms_position_ = 0;  // entries up to this position may have such a form
  // The second entry of the payment that is planned.
  bool has_entry_ = false;
  PaymentIds::Key key_;
  commit::WriteSet entry_;
};

}  // namespace casbook::book
