#include "commit/payment_entries.h"

#include "base/assert.h"
#include "base/hash.h"
#include "base/inlining.h"

namespace casbook::commit {

namespace {

constexpr uint32_t kContentWordsMax = 2 + 2 * kPostingsMax;

// Calls each(posting, is_credit) in the order in which the postings were sent.
template <class Each>
void visit_postings(const PaymentWords& words, const PaymentExtension& extension, Each each) {
  const ExtensionShape shape = extension.shape;
  const PaymentPlaces places = places_of(words);
  const auto first_debit = static_cast<uint32_t>(std::countr_one(shape.sides));
  const auto first_credit = static_cast<uint32_t>(std::countr_zero(shape.sides));
  const PaidPosting* further = extension.further;
  for (uint32_t i = 0; i < shape.postings; ++i) {
    if (i == first_debit)
      each({places.debited, words.amount, words.version[0], words.before[0]}, false);
    else if (i == first_credit)
      each({places.credited, extension.credited_amount, words.version[1], words.before[1]}, true);
    else
      each(*further++, shape.is_credit(i));
  }
}

// The user data, then {account << 1 | side, amount} of each posting. Returns the number of words.
uint32_t write_content(const PaymentWords& words, const PaymentExtension* extension,
                       uint64_t* content) {
  content[0] = words.user_data[0];
  content[1] = words.user_data[1];
  if (extension) {
    uint32_t count = 2;
    visit_postings(words, *extension, [&](const PaidPosting& posting, bool is_credit) {
      content[count++] = posting.account << 1 | uint64_t{is_credit};
      content[count++] = posting.amount;
    });
    return count;
  }
  const PaymentPlaces places = places_of(words);
  content[2 + 2 * is_credit_first(words)] = places.debited << 1;
  content[4 - 2 * is_credit_first(words)] = places.credited << 1 | 1;
  content[3] = content[5] = words.amount;
  return kPaymentContentWords;
}

bool has_extension_places(const PaidCells& paid, const PaymentImage& payment) {
  const PaymentExtension& extension = payment.extension;
  const ExtensionShape shape = extension.shape;
  const PaymentPlaces places = places_of(payment.words);
  if (!shape.is_valid() || shape.slots() != places.extension_slots ||
      shape.is_credit(0) != is_credit_first(payment.words))
    return false;
  if (shape.is_placed && paid.slot_head <= paid.first_lease) return false;
  const uint32_t rest = rest_entry_of(payment.words);
  if (shape.has_id_rest && (rest >= paid.id_bucket.entries || rest == places.entry)) return false;
  const std::span further(extension.further, shape.postings - 2);
  for (size_t i = 0; i < further.size(); ++i) {
    const uint64_t account = further[i].account;
    if (account >= paid.accounts || account == places.debited || account == places.credited)
      return false;
    for (const PaidPosting& earlier : further.first(i))
      if (earlier.account == account) return false;
  }
  return true;
}

// Writes the entries of one payment. They must be added in the order of their cells and words.
class EntryWriter {
 public:
  EntryWriter(const PaidCells& paid, const PaymentImage& payment, uint64_t* entry_words)
      : paid_(paid),
        words_(payment.words),
        extension_(find_changing_extension(payment)),
        to_(entry_words) {}

  uint32_t write() {
    if (extension_)
      add_all_accounts();
    else
      add_two_accounts();
    add_bucket();
    if (places_.lease_plus_1 != 0)
      add({make_where(paid_.lease(places_.lease_plus_1 - 1), kPaidHolder, Mode::check),
           words_.token, 0, 0});
    if (extension_ && extension_->shape.is_placed)
      add({make_where(paid_.slot_head, kNoWord, Mode::guard), extension_->slots_version, 0, 0});
    return count_;
  }

 private:
  void add(const EntryValue& entry) {
    uint64_t* const to = to_ + size_t{4} * count_++;
    to[0] = entry.where;
    to[1] = entry.a;
    to[2] = entry.b;
    to[3] = entry.c;
  }
  void add_move(const AccountMoves::Move& move) {
    add({make_where(paid_.account(move.account), kPaidAvailable, Mode::set), move.version,
         move.after, move.before});
  }
  void add_two_accounts() {
    const uint64_t after[2] = {words_.before[0] - words_.amount, words_.before[1] + words_.amount};
    const uint64_t account[2] = {places_.debited, places_.credited};
    const uint32_t first = account[0] < account[1] ? 0 : 1;  // which of them is locked first
    for (const uint32_t i : {first, first ^ 1})
      add_move({account[i], words_.version[i], words_.before[i], after[i]});
  }
  void add_all_accounts() {
    AccountMoves moves;
    moves.take(words_, *extension_);
    for (const AccountMoves::Move& move : moves) add_move(move);
  }
  void add_bucket_word(uint32_t word, uint64_t value, uint64_t old_value) {
    add({make_where(paid_.bucket(places_.bucket), word, Mode::set), words_.bucket_version, value,
         old_value});
  }
  void add_id_entry(uint64_t entry, const std::array<uint64_t, kPaidEntryWords>& values,
                    const uint64_t (&former)[kPaidEntryWords]) {
    const uint32_t first = kPaidEntry + kPaidEntryWords * static_cast<uint32_t>(entry);
#pragma GCC unroll 4
    for (uint32_t i = 0; i < kPaidEntryWords; ++i) add_bucket_word(first + i, values[i], former[i]);
  }
  void add_bucket() {
    const uint64_t gone[2] = {words_.gone[0] & kGoneMask, words_.gone[1] & kGoneMask};
    if (gone[0] != gone[1]) add_bucket_word(kPaidGone, gone[1], gone[0]);
    add_bucket_word(kPaidPrints, prints_after(paid_.id_bucket, words_, extension_), words_.prints);
    const bool has_rest = extension_ && extension_->shape.has_id_rest;
    const uint32_t rest = rest_entry_of(words_);
    if (has_rest && rest < places_.entry)
      add_id_entry(rest, rest_words_of(*extension_), extension_->former_rest);
    add_id_entry(places_.entry,
                 {words_.id[0], words_.id[1], words_.answer, hash_content(words_, extension_)},
                 words_.former);
    if (has_rest && rest > places_.entry)
      add_id_entry(rest, rest_words_of(*extension_), extension_->former_rest);
  }

  const PaidCells& paid_;
  const PaymentWords& words_;
  const PaymentExtension* const extension_;
  const PaymentPlaces places_ = places_of(words_);
  uint64_t* const to_;
  uint32_t count_ = 0;
};

// Writes the kind, the size and the words of the ID as it was sent. Returns the end.
uint64_t* write_id_notes(const PaymentImage& payment, uint64_t* notes) {
  const PaymentWords& words = payment.words;
  const PaymentExtension* const extension = extension_of(payment);
  if (extension && extension->shape.id_text_bytes != 0) {
    notes[0] = static_cast<uint64_t>(ExternalId::Kind::text) | extension->shape.id_text_bytes << 8;
    return std::copy_n(extension->id_text, extension->shape.id_text_words(), notes + 1);
  }
  notes[0] = id_kind_of(words) | (words.answer >> 3 & 63) << 8;
  notes[1] = words.id[0];
  notes[2] = words.id[1];
  if (!extension || !extension->shape.has_id_rest) return notes + 3;
  return std::copy_n(extension->id_rest, kIdRestWords, notes + 3);
}

}  // namespace

// If it were inlined, the compiler would take the code after its many checks for rare.
[[gnu::noinline]] bool has_places(const PaidCells& paid, const PaymentImage& payment) {
  if (!has_places(paid, places_of(payment.words))) [[unlikely]]
    return false;
  return !is_extended(payment.words) || has_extension_places(paid, payment);
}

PaidCells paid_cells_of(const arena::FixedHeader& header) {
  const auto table = [&](arena::CellTable of) { return arena::extent_of(header, of); };
  const IdBucket& bucket = kIdBuckets[header.geometry.id_buckets];
  const arena::CellTableExtent slots = table(arena::CellTable::slots);
  return {.first_account = table(arena::CellTable::accounts).first_unit,
          .first_bucket = table(arena::CellTable::payments).first_unit,
          .first_lease = table(arena::CellTable::leases).first_unit,
          .accounts = table(arena::CellTable::accounts).count,
          .buckets = table(arena::CellTable::payments).count,
          .leases = table(arena::CellTable::leases).count,
          .id_bucket = bucket,
          .bucket_units = units_of(bucket.words),
          .slot_head = slots.count != 0 ? slots.first_unit : 0};
}

void set_postings(std::span<const PaidPosting> postings, PaymentWords& words,
                  PaymentExtension& extension) {
  const ExtensionShape shape = extension.shape;
  CASBOOK_ASSERT(shape.is_valid() && shape.postings == postings.size());
  const PaidPosting& debit = postings[static_cast<size_t>(std::countr_one(shape.sides))];
  const PaidPosting& credit = postings[static_cast<size_t>(std::countr_zero(shape.sides))];
  words.accounts = debit.account | credit.account << kAccountBits |
                   uint64_t{shape.slots()} << kExtensionSlotsShift;
  words.amount = debit.amount;
  words.version[0] = debit.version;
  words.version[1] = credit.version;
  words.before[0] = debit.before;
  words.before[1] = credit.before;
  extension.credited_amount = credit.amount;
  PaidPosting* further = extension.further;
  for (const PaidPosting& posting : postings)
    if (&posting != &debit && &posting != &credit) *further++ = posting;
}

// Sorts by counting, because the branches of a sort would be mispredicted every other time.
[[CASBOOK_FLATTEN]] void AccountMoves::take(const PaymentWords& words,
                                            const PaymentExtension& extension) {
  const PaymentPlaces places = places_of(words);
  const std::span further(extension.further, extension.shape.postings - 2);
  count_ = extension.shape.postings;
  visit_postings(words, extension, [&](const PaidPosting& posting, bool is_credit) {
    size_t below = size_t{places.debited < posting.account} + (places.credited < posting.account);
    for (const PaidPosting& other : further) below += other.account < posting.account;
    moves_[below] = {
        .account = posting.account,
        .version = posting.version,
        .before = posting.before,
        .after = is_credit ? posting.before + posting.amount : posting.before - posting.amount};
  });
}

[[CASBOOK_FLATTEN]] uint64_t hash_content(const PaymentWords& words,
                                          const PaymentExtension* extension) {
  if (extension && extension->shape.is_placed) return extension->placed_content;
  uint64_t content[kContentWordsMax];
  const uint32_t count = write_content(words, extension, content);
  if (!extension)
    return base::hash_bytes(content, kPaymentContentWords * sizeof *content, code_of(words));
  const uint64_t hash = base::hash_bytes(content, count * sizeof *content, code_of(words));
  const uint32_t reference_bytes = extension->shape.reference_bytes;
  return reference_bytes == 0 ? hash
                              : base::hash_bytes(extension->reference, reference_bytes, hash);
}

uint64_t prints_after(const IdBucket& bucket, const PaymentWords& words,
                      const PaymentExtension* extension) {
  const auto entry = static_cast<uint32_t>(places_of(words).entry);
  const uint64_t prints = bucket.with_print(words.prints, entry, print_of(words));
  if (!extension || !extension->shape.has_id_rest) return prints;
  return bucket.with_print(prints, rest_entry_of(words), bucket.print_mask());
}

[[CASBOOK_FLATTEN]] uint32_t entries_of(const PaidCells& paid, const PaymentImage& payment,
                                        uint64_t* entry_words) {
  if (!has_places(paid, payment)) [[unlikely]]
    return 0;
  return EntryWriter(paid, payment, entry_words).write();
}

uint32_t notes_of(const PaymentImage& payment, uint64_t* notes) {
  const PaymentExtension* const extension = extension_of(payment);
  uint64_t* end = write_id_notes(payment, notes);
  end += write_content(payment.words, find_changing_extension(payment), end);
  const uint64_t postings = extension ? extension->shape.postings : 2;
  notes[0] |= postings << 16 | code_of(payment.words) << 32;
  if (extension && extension->shape.reference_bytes != 0) {
    notes[0] |= kNoteHasReference;
    end = std::copy_n(extension->reference, count_reference_words(extension->shape.reference_bytes),
                      end);
  }
  if (extension) {
    notes[0] |= extension->shape.user_words << kNoteUserShift;
    end = std::copy_n(extension->user, extension->shape.user_words, end);
  }
  return static_cast<uint32_t>(end - notes);
}

}  // namespace casbook::commit
