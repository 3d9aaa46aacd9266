// Payments of release 0.1, which told the forms of an id apart. To be deleted with arena format 7.
//
// What it stored under another form is known while it may be inside the window: the first payer of
// a later release looks whether the book has such entries and notes that (kOlderForms). Only where
// it has some do other payments look for them.
//
// Its processes may be attached, too. An id that it kept in a form of its own gets a second entry,
// as that release writes it, so that it is paid once whichever process it is sent to.
#pragma once

#include "book/ids/payment_ids.h"

namespace casbook::book {

class OlderPayments {
 public:
  OlderPayments(log::LogWriter& writer, const Tables& tables)
      : writer_(writer), tables_(tables), ids_(writer.store(), tables) {}

  // After PaymentIds::plan(), whose answer it changes where the older release has one.
  void plan(const PaymentId& id, const PaymentIds::Key& key, int64_t now_ms, IdPlan& planned) {
    has_entry_ = false;
    if (key.is_apart_in_older || forms_ != kNoneOlder) [[unlikely]]
      plan_slow(id, key, now_ms, planned);
  }
  // Whether plan() and insert() have nothing to do for an id that has one form.
  bool is_over() const { return forms_ == kNoneOlder; }
  // Notes in the book whether it has such forms, unless that is known. Returns false if the commit
  // failed.
  bool settle_forms(int64_t now_ms) {
    look_for_forms(now_ms);
    return forms_ != kNotLooked;
  }
  // After everything else is in `set`.
  void insert(commit::WriteSet& set, uint8_t code, uint64_t content, int64_t now_ms) {
    if (has_entry_) [[unlikely]]
      insert_slow(set, code, content, now_ms);
  }

 private:
  void plan_slow(const PaymentId& id, const PaymentIds::Key& key, int64_t now_ms, IdPlan& planned);
  void insert_slow(commit::WriteSet& set, uint8_t code, uint64_t content, int64_t now_ms);
  void look_for_forms(int64_t now_ms);

  log::LogWriter& writer_;
  const Tables& tables_;
  PaymentIds ids_;
  uint64_t forms_ = kNotLooked;  // OlderForms
  uint64_t forms_position_ = 0;  // up to which entries may have such a form
  // The second entry of the payment that is planned.
  bool has_entry_ = false;
  PaymentIds::Key key_;
  commit::WriteSet entry_;
};

}  // namespace casbook::book
