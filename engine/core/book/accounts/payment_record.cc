#include "book/accounts/payment_record.h"

#include <algorithm>
#include <cstring>

#include "base/assert.h"
#include "base/error.h"
#include "base/hash.h"
#include "base/id_spelling.h"
#include "base/ordinal.h"

namespace casbook::book {

namespace {

uint64_t posting_word(const Posting& posting) {
  return uint64_t{posting.account.index} << 1 | static_cast<uint64_t>(posting.side);
}

using commit::count_id_words;
using commit::count_reference_words;
using commit::kNoteHasReference;
using commit::kReferenceWordsMax;

uint64_t id_head(const ExternalId& id) {
  return static_cast<uint64_t>(id.kind()) | uint64_t{id.size()} << 8;
}
void note_id_words(commit::WriteSet& set, const ExternalId& id) {
  if (!id.has_digest()) return set.note({id.words().data(), count_id_words(id.size())});
  uint64_t words[commit::kIdTextWordsMax] = {};
  id.long_text().copy(reinterpret_cast<char*>(words), sizeof words);
  set.note({words, count_id_words(id.size())});
}
constexpr uint32_t kUserAsBefore = 15;
static_assert(commit::kUserWordsMax < kUserAsBefore);

bool repeats_user(const Payment& payment, const Payment* previous) {
  return previous && !payment.user().empty() && payment.user() == previous->user();
}
uint32_t count_own_user_words(const Payment& payment, const Payment* previous) {
  return repeats_user(payment, previous) ? 0 : commit::count_user_words(payment.user().size());
}
// Fills the words up with zeros.
void note_padded(commit::WriteSet& set, std::string_view text, uint32_t count) {
  if (count == 0) return;
  uint64_t words[kReferenceWordsMax] = {};
  CASBOOK_ASSERT(count <= std::size(words) && text.size() <= count * sizeof(uint64_t));
  text.copy(reinterpret_cast<char*>(words), sizeof words);
  set.note({words, count});
}

bool is_related(PaymentKind kind) {
  return kind == PaymentKind::capture || kind == PaymentKind::refund;
}
bool has_ttl(PaymentKind kind) {
  return kind == PaymentKind::hold || kind == PaymentKind::hold_change;
}

constexpr uint64_t kKindInTerms = 7;
constexpr uint32_t kTermsWords = 5, kCrossingWords = 3, kBalancedShift = 11;
enum TermsFlag : uint64_t {
  kHasRelated = 1 << 8,
  kKeepsHold = 1 << 9,
  kClosesAccount = 1 << 10,
  kIsAcrossGroups = 1 << 13
};

uint64_t flags_of(const PaymentTerms& terms) {
  return (terms.keeps_hold ? kKeepsHold : uint64_t{0}) |
         (terms.closes_account ? kClosesAccount : uint64_t{0}) |
         static_cast<uint64_t>(terms.balanced) << kBalancedShift;
}

// The changes of a record do not tell what was captured of a hold before.
bool is_noted_with_terms(const Payment& payment, const NoteContext& context) {
  const HoldEffect& hold = context.hold;
  const WideAmount captured_now = context.terms.kind == PaymentKind::capture
                                      ? -net_of(postings_of(payment), hold.account.index)
                                      : 0;
  return needs_terms(context.terms, context.is_in_list) || hold.captured > captured_now ||
         context.crossing;
}

void note_terms(commit::WriteSet& set, const NoteContext& context) {
  const PaymentTerms& terms = context.terms;
  const HoldEffect& hold = context.hold;
  set.note(static_cast<uint64_t>(terms.kind) | (is_given(terms.related) ? kHasRelated : uint64_t{0}) |
           flags_of(terms) | (context.crossing ? kIsAcrossGroups : uint64_t{0}) |
           uint64_t{hold.account.index} << 32);
  for (const Amount amount : {hold.held_change, hold.amount, hold.captured, context.asked})
    set.note(static_cast<uint64_t>(amount));
}

void note_crossing(commit::WriteSet& set, const CrossingNote& note) {
  const ExternalId& account = note.counterparty.account.value;
  uint64_t remote_bits = 0;
  for (uint32_t i = 0; i < kPostingsMax; ++i)
    remote_bits |= uint64_t{note.remote_accounts[i] != nullptr} << i;
  set.note(id_head(account) | uint64_t{note.counterparty.group} << 16 | remote_bits << 24 |
           note.details.size() << 32);
  note_id_words(set, account);
  for (const uint64_t word : {note.attempt, note.content, static_cast<uint64_t>(note.payer_debit)})
    set.note(word);
  for (const uint64_t word : note.details) set.note(word);
  for (const ExternalId* const remote : note.remote_accounts) {
    if (!remote) continue;
    const bool is_counterparty = *remote == account;
    set.note(is_counterparty ? 0 : id_head(*remote));
    if (!is_counterparty) note_id_words(set, *remote);
  }
}

// Takes the payments of a record one after the other. Its notes are input.
class PaymentReader {
 public:
  PaymentReader(const Tables& tables, const log::Record& record)
      : tables_(tables), record_(record) {
    using commit::Kind;
    const Kind kind = record.kind;
    is_list_ = kind == Kind::linked_payments || kind == Kind::linked_refusal;
    is_refused_ = kind == Kind::refusal || kind == Kind::linked_refusal;
    left_ = is_list_ ? take()
                     : kind == Kind::payment || kind == Kind::refusal || kind == Kind::hold ||
                           kind == Kind::hold_void || kind == Kind::hold_expiry ||
 kind == Kind::hold_change;
  }

  bool is_list() const { return is_list_; }
  // Precondition: `last` is what next() has filled last, and has a counterparty.
  CrossingNote crossing_note(const PaymentInfo& last) const {
    const uint64_t* const words = record_.notes + crossing_at_;
    return {last.counterparty, words[0], words[1], static_cast<Amount>(words[2]),
            std::vector(words + kCrossingWords, words + kCrossingWords + detail_count_)};
  }

  // Returns false at the end, and for notes that nobody wrote.
  bool next(PaymentInfo& info) {
    if (left_ == 0) return false;
    --left_;
    const uint64_t head = take();
    if ((head >> 16 & 15) > kPostingsMax) return false;
    info = {.id = take_id(head),
            .executed = !is_refused_,
            .refusal = static_cast<Code>(head >> 24 & 0xff),
            .position = record_.position,
            .time_ms = record_.time_ms,
            .record_held = true,
            .posting_count = static_cast<uint32_t>(head >> 16 & 15),
            .code = static_cast<uint32_t>(head >> 32),
            .user_data = {take(), take()},
            .kind = static_cast<PaymentKind>(head >> 20 & 7),
            .linked = is_list_};
    for (Posting& posting : std::span(info.postings).first(info.posting_count)) {
      const uint64_t word = take();
      posting.account.index = static_cast<uint32_t>(word >> 1);
      posting.side = static_cast<Side>(word & 1);
      posting.amount = static_cast<Amount>(take());
      if (posting.account.index >= tables_.account_count()) return false;
    }
    if ((head >> 20 & 7) == kKindInTerms) {
      if (!take_terms(info)) return false;
    } else {
      if (is_related(info.kind)) take_related(info);
      if (info.executed && concerns_hold(info)) derive_hold_effect(info);
    }
    if (head & kNoteHasReference) take_reference(info);
    if (!take_user(commit::count_noted_user_words(head), info)) return false;
    if (has_ttl(info.kind)) info.ttl = std::chrono::milliseconds(take());
    const bool is_whole = left_ == 0 ? at_ == record_.note_count : at_ < record_.note_count;
    return is_whole && add_available(info);
  }

 private:
  uint64_t take() { return at_++ < record_.note_count ? record_.notes[at_ - 1] : 0; }

  PaymentId take_id(uint64_t head) {
    const auto size = static_cast<uint8_t>(head >> 8);
    if (size > kIdBytesMax) return take_long_id(size);
    std::array<uint64_t, 5> words{};
    for (uint32_t i = 0; i < count_id_words(size); ++i) words[i] = take();
    return {ExternalId::of_words(static_cast<ExternalId::Kind>(head & 15), size, words)};
  }

  void take_related(PaymentInfo& info) {
    const uint64_t head = take();
    info.related = take_id(head);
    info.original_lsn = head >> 16;
  }

  PaymentId take_long_id(uint8_t size) {
    uint64_t words[count_id_words(UINT8_MAX)];
    for (uint32_t i = 0; i < count_id_words(size); ++i) words[i] = take();
    const auto id = PaymentId::parse({reinterpret_cast<const char*>(words), size});
    return id && id->value.size() == size ? *id : PaymentId{};
  }

  bool take_terms(PaymentInfo& info) {
    const uint64_t word = take();
    info.kind = static_cast<PaymentKind>(word & 0xff);
    info.keeps_hold = word & kKeepsHold;
    info.closes_account = word & kClosesAccount;
    info.balanced = static_cast<BalancedSide>(word >> kBalancedShift & 3);
    HoldEffect& hold = info.hold;
    hold.account.index = static_cast<uint32_t>(word >> 32);
    for (Amount* amount : {&hold.held_change, &hold.amount, &hold.captured, &info.asked})
      *amount = static_cast<Amount>(take());
    if (word & kHasRelated) take_related(info);
    if (word & kIsAcrossGroups) take_crossing(info);
    const bool lacks_account =
        info.executed && concerns_hold(info) && hold.account.index >= tables_.account_count();
    return info.kind <= PaymentKind::hold_move && info.balanced <= BalancedSide::credit &&
           !lacks_account;
  }

  void take_crossing(PaymentInfo& info) {
    const uint64_t head = take();
    info.counterparty = {{take_id(head).value}, static_cast<uint32_t>(head >> 16 & 0xff)};
    info.linked = false;  // Its record is a list only to end the holds of its further payers.
    crossing_at_ = at_;
    detail_count_ = head >> 32 & 0xff;
    at_ += kCrossingWords + detail_count_;
    const uint64_t remote_bits = head >> 24 & 0xff;
    if (remote_bits == 0) return complete_half(info);
    for (uint32_t i = 0; i < info.posting_count; ++i) {
      if (!(remote_bits >> i & 1)) continue;
      const uint64_t id = take();
      name_remote_account(info, i, (id ? take_id(id).value : info.counterparty.account.value).text());
    }
  }

  // A stored record may not mark the posting to the transit account.
  void complete_half(PaymentInfo& info) const {
    for (uint32_t i = 0; i < info.posting_count; ++i)
      if (tables_.is_transit(info.postings[i].account.index))
        name_remote_account(info, i, info.counterparty.account.value.text());
    correct_kind_of_half(info);
  }

  void derive_hold_effect(PaymentInfo& info) const {
    if (!is_transfer(info.kind)) info.hold.account = info.postings[0].account;  // also for zero
    for (const Posting& posting : postings_of(info)) {
      const uint32_t account = posting.account.index;
      const log::Change* const held = find_change(record_, tables_.account(account), kHeld);
      if (!held || held->new_value == held->old_value) continue;
      const uint64_t change = held->new_value - held->old_value;
      info.hold = {.account = posting.account,
                   .held_change = static_cast<Amount>(change),
                   .amount = static_cast<Amount>(info.kind == PaymentKind::hold ? change : -change)};
      if (info.kind == PaymentKind::capture)
        info.hold.captured = static_cast<Amount>(-net_of(postings_of(info), account));
    }
  }

  void take_reference(PaymentInfo& info) {
    uint64_t words[kReferenceWordsMax] = {};
    for (uint64_t& word : words) {
      word = take();
      if (word >> 56 == 0) break;
    }
    std::memcpy(info.reference_bytes.data(), words, kReferenceBytesMax);
  }

  bool take_user(uint32_t words, PaymentInfo& info) {
    if (words == 0) return true;
    if (words != kUserAsBefore) {
      if (words > commit::kUserWordsMax) return false;
      for (uint32_t i = 0; i < commit::kUserWordsMax; ++i) user_[i] = i < words ? take() : 0;
    }
    std::memcpy(info.user_bytes.data(), user_, kUserNameBytesMax);
    return true;
  }

  // In a list it is what the account had before, and the postings so far.
  bool add_available(PaymentInfo& info) {
    if (so_far_ + info.posting_count >= std::size(moves_)) return false;
    for (const Posting& posting : postings_of(info))
      moves_[so_far_++] = {posting.account.index, static_cast<uint64_t>(signed_amount(posting))};
    if (is_transfer(info.kind) && concerns_hold(info))
      moves_[so_far_++] = {info.hold.account.index, -static_cast<uint64_t>(info.hold.held_change)};
    for (uint32_t i = 0; i < info.posting_count; ++i) {
      const uint32_t account = info.postings[i].account.index;
      const log::Change* const change = find_change(record_, tables_.account(account), kAvailable);
      if (!change) continue;
      uint64_t after = is_list_ ? change->old_value : change->new_value;
      for (const Move& move : std::span(moves_, is_list_ ? so_far_ : 0))
        if (move.account == account) after += move.amount;
      info.available[i] = static_cast<Amount>(after);
    }
    return true;
  }

  struct Move {
    uint32_t account;
    uint64_t amount;  // gross sums may wrap, net ones not
  };
  const Tables& tables_;
  const log::Record& record_;
  bool is_list_, is_refused_;
  uint64_t left_;
  uint32_t at_ = 0, so_far_ = 0, crossing_at_ = 0, detail_count_ = 0;
  uint64_t user_[commit::kUserWordsMax] = {};  // the last one that was read
  Move moves_[2 * kLinkedPostingsMax];  // one for each posting, and one more for each capture
};

}  // namespace

void PaymentContent::take(const Payment& payment) {
  count_ = 2 + 2 * payment.posting_count();
  words_[0] = payment.user_data()[0];
  words_[1] = payment.user_data()[1];
  for (uint32_t i = 0; i < payment.posting_count(); ++i) {
    const Posting& posting = payment.postings()[i];
    words_[2 + 2 * i] = posting_word(posting);
    words_[3 + 2 * i] = static_cast<uint64_t>(posting.amount);
  }
  hash_words(payment);
}

void PaymentContent::take(const Payment& payment, std::span<const uint64_t> names) {
  take(payment);
  for (uint32_t i = 0; i < payment.posting_count(); ++i)
    words_[2 + 2 * i] = names[i] << 1 | (words_[2 + 2 * i] & 1);
  hash_words(payment);
}

void PaymentContent::hash_words(const Payment& payment) {
  hash_ = base::hash_bytes(words_, count_ * sizeof(uint64_t), payment.code());
  if (const std::string_view text = payment.reference(); !text.empty())
    hash_ = base::hash_bytes(text.data(), text.size(), hash_);
}

Relation relation_of(const PaymentTerms& terms) {
  const int64_t ttl_ms = terms.ttl.count();
  return {.kind = terms.kind,
          .related = terms.related,
          .term = terms.kind == PaymentKind::hold ? ttl_ms : terms.amount.value_or(0),
          .flags = flags_of(terms),
          .new_ttl_ms = terms.kind == PaymentKind::hold_change ? ttl_ms : 0};
}

void PaymentContent::relate(const Relation& relation) {
  if (relation.kind != PaymentKind::payment) {
    uint64_t words[8] = {static_cast<uint64_t>(relation.kind),
                         static_cast<uint64_t>(relation.term)};
    const auto take_id = [&words](const ExternalId& id) {
      words[2] = id_head(id);
      std::ranges::copy(id.words(), words + 3);
    };
    const ExternalId& related = relation.related.value;
    if (base::is_canonical_text(related))
      take_id(related);
    else if (is_given(relation.related))
      take_id(related.canonical());
    hash_ = base::hash_bytes(words, sizeof words, hash_);
  }
  if (relation.flags == 0 && relation.new_ttl_ms == 0) return;
  const uint64_t words[] = {relation.flags, static_cast<uint64_t>(relation.new_ttl_ms)};
  hash_ = base::hash_bytes(words, sizeof words, hash_);
}

bool needs_terms(const PaymentTerms& terms, bool is_in_list) {
  if (terms.kind == PaymentKind::hold_move) return true;
  if (flags_of(terms) != 0 || (is_in_list && terms.kind != PaymentKind::payment)) return true;
  return !is_related(terms.kind) && is_given(terms.related);
}

void note_payment(commit::WriteSet& set, const Payment& payment, const PaymentContent& content,
                  uint8_t answer, const NoteContext& context) {
  const PaymentTerms& terms = context.terms;
  const ExternalId& id = payment.id().value;
  const std::string_view reference = payment.reference();
  const uint32_t user_words = count_own_user_words(payment, context.previous);
  const uint64_t user_bits = repeats_user(payment, context.previous) ? kUserAsBefore : user_words;
  const bool has_terms = is_noted_with_terms(payment, context);
  set.note(id_head(id) | user_bits << commit::kNoteUserShift |
           uint64_t{payment.posting_count()} << 16 |
           (has_terms ? kKindInTerms : static_cast<uint64_t>(terms.kind)) << 20 |
           (reference.empty() ? 0 : kNoteHasReference) | uint64_t{answer} << 24 |
           uint64_t{payment.code()} << 32);
  note_id_words(set, id);
  set.note(content.words());
  if (has_terms) note_terms(set, context);
  CASBOOK_ASSERT(is_given(terms.related) || !is_related(terms.kind));
  if (is_given(terms.related)) {
    set.note(id_head(terms.related.value) | context.original_lsn << 16);
    note_id_words(set, terms.related.value);
  }
  if (context.crossing) note_crossing(set, *context.crossing);
  note_padded(set, reference, count_reference_words(reference.size()));
  note_padded(set, payment.user(), user_words);
  if (has_ttl(terms.kind)) set.note(static_cast<uint64_t>(terms.ttl.count()));
}

uint32_t count_note_words(const Payment& payment, const PaymentTerms& terms,
                          const Payment* previous) {
  const uint32_t related_words =
      is_given(terms.related) ? 1 + count_id_words(terms.related.value.size()) : 0;
  return 3 + count_id_words(payment.id().value.size()) + 2 * payment.posting_count() +
         (needs_terms(terms, true) ? kTermsWords : 0) + related_words +
         count_reference_words(payment.reference().size()) +
         count_own_user_words(payment, previous) + has_ttl(terms.kind);
}

bool has_noted_terms(const log::Record& record) {
  return record.note_count != 0 && (record.notes[0] >> 20 & 7) == kKindInTerms;
}

const log::Change* find_change(const log::Record& record, Unit unit, uint32_t word) {
  for (const log::Change& change : std::span(record.changes, record.change_count))
    if (change.unit() == unit && change.word() == word && change.writes()) return &change;
  return nullptr;
}

bool read_payment_record(const Tables& tables, const log::Record& record, PaymentInfo& info) {
  PaymentReader reader(tables, record);
  return !reader.is_list() && reader.next(info);
}

bool find_payment(const Tables& tables, const log::Record& record, const PaymentId& id,
                  PaymentInfo& info) {
  for (PaymentReader reader(tables, record); reader.next(info);)
    if (!reader.is_list() || info.id == id) return true;
  return false;
}

std::vector<PaymentInfo> read_payments(const Tables& tables, const log::Record& record) {
  std::vector<PaymentInfo> payments;
  PaymentInfo info;
  for (PaymentReader reader(tables, record); reader.next(info);) payments.push_back(info);
  return payments;
}

std::optional<CrossingNote> read_crossing_note(const Tables& tables, const log::Record& record) {
  PaymentInfo info;
  for (PaymentReader reader(tables, record); reader.next(info);)
    if (info.counterparty.group != 0) return reader.crossing_note(info);
  return std::nullopt;
}

std::optional<uint32_t> refused_posting(const Tables& tables, const log::Record& record,
                                        const PaymentInfo& info) {
  std::optional<uint32_t> found;
  int64_t most = 0;
  for (uint32_t i = 0; i < info.posting_count; ++i) {
    const uint32_t account = info.postings[i].account.index;
    if (found && info.postings[*found].account.index == account) continue;
    const int64_t named = std::count_if(
        record.changes, record.changes + record.change_count,
        [&](const log::Change& change) { return change.unit() == tables.account(account); });
    if (named == most) found.reset();
    if (named > most) most = named, found = i;
  }
  return found;
}

static std::string first_difference(const SentPayment& sent, const PaymentInfo& recorded) {
  const Payment& payment = sent.payment;
  const PaymentTerms& terms = sent.terms;
  if (terms.kind != recorded.kind)
    return std::string("kind: it was a ") + payment_kind_name(recorded.kind);
  if (!(terms.related == recorded.related))
    return terms.kind == PaymentKind::refund ? "refunded payment" : "hold";
  if (terms.keeps_hold != recorded.keeps_hold) return "whether the rest stays held";
  if (terms.balanced != recorded.balanced) return "balancing";
  if (terms.closes_account != recorded.closes_account) return "whether the account is closed";
  const bool is_balancing = terms.balanced != BalancedSide::none;
  // A refund may be sent without any.
  if (payment.posting_count() != 0 && payment.posting_count() != recorded.posting_count)
    return "number of postings";
  // The book chooses the order of the postings that it adds to a refund.
  const bool has_same_effect =
      terms.kind == PaymentKind::refund &&
      ((recorded.posting_count == 2 && terms.amount == recorded.postings[0].amount) ||
       std::ranges::is_permutation(postings_of(payment), postings_of(recorded),
                                   [](const Posting& a, const Posting& b) {
                                     return posting_word(a) == posting_word(b) && a.amount == b.amount;
                                   }));
  for (uint32_t i = 0; !has_same_effect && i < payment.posting_count(); ++i) {
    const Posting& a = payment.postings()[i];
    const Posting& b = recorded.postings[i];
    const std::string which = " of " + base::name_posting(i);
    if (a.account.index != b.account.index) return "account" + which;
    if (a.side != b.side) return "side" + which;
    if (a.amount != (is_balancing ? recorded.asked : b.amount)) return "amount" + which;
  }
  if (payment.code() != recorded.code) return "code";
  if (payment.user_data() != recorded.user_data) return "user data";
  if (payment.reference() != recorded.reference()) return "reference";
  if (has_same_effect)
    return "form only: the same refund was sent before. To get its result, repeat the first "
           "request exactly";
  return terms.ttl != recorded.ttl ? "ttl" : "amount";
}

Error describe_conflict(const SentPayment& sent, const PaymentInfo& recorded) {
  const std::string field = first_difference(sent, recorded);
  if (field == "user data") return base::error_for(base::Reason::other_user_data);
  return base::error_of(Code::payment_conflict, "differs in: " + field);
}

}  // namespace casbook::book
