// What a payment's record says beside its changes, and how it is read back.
//
// Notes: 0  id kind | words of the user << 4 | id bytes << 8 | postings << 16 | PaymentKind << 20 |
//           has a reference << 23 | answer << 24 | code << 32
//        1  id words: 2, or 5 for an id of more than 16 bytes; for one of more than 40 its whole
//        text
//        .. user data, 2 words; then per posting {account << 1 | side, amount}
//        .. if the head has 7 for the kind, five words of terms:
//             PaymentKind | has a related id << 8 | keeps the hold << 9 | closes << 10 |
//               BalancedSide << 11 | is across groups << 13 | the hold's account << 32
//             the change of what that account has held
//             the hold's amount afterwards, and what was captured of it
//             PaymentInfo::asked
//        .. of a capture and a refund, or as the terms say, the related id:
//           kind | bytes << 8 | PaymentInfo::original_lsn << 16, and its words
//        .. of a payment across groups, its counterparty: kind | bytes << 8 | group << 16 |
//           a bit for each remote posting << 24 | the number of details << 32, and its words; then
//           the three numbers of CrossingNote, its details, and the ID of each remote posting's
//           account, or one zero if that is the counterparty. Bits and details may be absent
//        .. the reference, with 1 to 8 zeros that fill its last word
//        .. the name of the user, filled up with zeros
//        .. of a hold and of its change the TTL, in ms
//
// Terms are noted only where needs_terms(). Without them, the effect on a hold follows from the
// record's changes.
//
// The notes of a list are the number of its payments, then the notes of each. If a payment has the
// same user as the one before it, it has 15 for the number of those words, and omits them.
#pragma once

#include <optional>
#include <vector>

#include <casbook/payment.h>

#include "book/layout.h"
#include "book/postings.h"
#include "commit/write_set.h"
#include "log/record.h"

namespace casbook::book {

// What else makes a payment the same, as PaymentContent::relate() takes it.
struct Relation {
  PaymentKind kind = PaymentKind::payment;
  PaymentId related{};
  int64_t term = 0;  // the TTL of a hold, or the amount of a refund or a change
  // These two are 0 in a record without terms.
  uint64_t flags = 0;
  int64_t new_ttl_ms = 0;
};
Relation relation_of(const PaymentTerms& terms);

// What makes a payment the same payment: postings in order, code, user data, reference.
class PaymentContent {
 public:
  void take(const Payment& payment);  // hashes it too
  // For the hash alone: with a name in place of each posting's account.
  void take(const Payment& payment, std::span<const uint64_t> names);
  // Adds what is no plain payment to the hash.
  void relate(const Relation& relation);

  uint64_t hash() const { return hash_; }  // XXH3
  std::span<const uint64_t> words() const { return {words_, count_}; }

 private:
  void hash_words(const Payment& payment);

  uint64_t hash_ = 0;
  uint32_t count_ = 0;
  uint64_t words_[2 + 2 * kPostingsMax];  // as in the notes: user data, then the postings
};

// What the record of each half of a payment across groups says about the whole.
struct CrossingNote {
  Counterparty counterparty;
  uint64_t attempt = 0;    // the same in both halves; 0 in a refusal by the payer's group
  uint64_t content = 0;    // as stored with the ID in the payer's group
  Amount payer_debit = 0;  // what the whole payment takes from the payer that the payee sees
  // These two are empty unless the record has the whole payment. Only writers set the second.
  std::vector<uint64_t> details{};  // see sharding/crossing/credit.h
  std::array<const ExternalId*, kPostingsMax> remote_accounts{};
};

struct NoteContext {
  const PaymentTerms& terms = kPlainTerms;
  HoldEffect hold{};
  Amount asked = 0;
  bool is_in_list = false;
  const Payment* previous = nullptr;  // in that list
  const CrossingNote* crossing = nullptr;
  uint64_t original_lsn = 0;
};
// Returns whether the record of such a request needs the words of terms.
bool needs_terms(const PaymentTerms& terms, bool is_in_list);
void note_payment(commit::WriteSet& set, const Payment& payment, const PaymentContent& content,
                  uint8_t answer, const NoteContext& context = {});
// Returns how many words that takes in a list.
uint32_t count_note_words(const Payment& payment, const PaymentTerms& terms,
                          const Payment* previous);

// Fills everything that the record knows. False: not the record of one payment or hold.
bool read_payment_record(const Tables& tables, const log::Record& record, PaymentInfo& info);
// The same for the payment of that id, of a list too.
bool find_payment(const Tables& tables, const log::Record& record, const PaymentId& id,
                  PaymentInfo& info);
// Returns all that any record has, in order.
std::vector<PaymentInfo> read_payments(const Tables& tables, const log::Record& record);
// Returns the note of the payment across groups that the record has, which is its last payment.
std::optional<CrossingNote> read_crossing_note(const Tables& tables, const log::Record& record);
// Returns whether the record of one payment has the words of terms.
bool has_noted_terms(const log::Record& record);
// Returns null where the record does not write that word.
const log::Change* find_change(const log::Record& record, Unit unit, uint32_t word);

// The posting whose account a recorded refusal was for: the record names that account more often
// than any other. None: it does not tell.
std::optional<uint32_t> refused_posting(const Tables& tables, const log::Record& record,
                                        const PaymentInfo& info);

// A payment as it was sent, with the hash of its PaymentContent.
struct SentPayment {
  const Payment& payment;
  uint64_t content;
  const PaymentTerms& terms = kPlainTerms;
};
// Returns payment_conflict with the first field that differs.
Error describe_conflict(const SentPayment& sent, const PaymentInfo& recorded);

}  // namespace casbook::book
