#include "book/accounts/slot_check.h"

#include <casbook/remote_account.h>

#include "base/error.h"
#include "base/hash.h"
#include "base/quote.h"
#include "book/remote_handle.h"

casbook::Account casbook::remote_account(const AccountId& id) {
  return book::make_remote_handle(book::name_of(id));
}

namespace casbook::book {

namespace {

// Returns 0 for a handle that is neither remote nor that of a named account.
uint64_t read_name(const commit::Store& store, const Tables& tables, Account account) {
  if (is_remote(account)) return name_in_handle(account);
  if (account.index >= tables.account_count()) return 0;
  return commit::peek_word(store, tables.account(account.index), kTraits).value >> kNameShift;
}

}  // namespace

uint64_t name_of(const AccountId& id) {
  const ExternalId canonical = id.value.canonical();
  const uint64_t hash = base::hash_bytes(canonical.words().data(), sizeof(canonical.words()),
                                         static_cast<uint64_t>(canonical.kind()));
  return uint64_t{slot_of(id)} << kPrintBits | hash >> (64 - kPrintBits);
}

uint64_t placed_content(const Payment& payment, std::span<const uint64_t> names,
                        const Relation& relation) {
  PaymentContent content;
  content.take(payment, names);
  content.relate(relation);
  const auto postings = postings_of(payment);
  const auto debit = std::ranges::find(postings, Side::debit, &Posting::side);
  const size_t first = debit == postings.end() ? 0 : debit - postings.begin();
  const uint64_t slot = postings.empty() ? 0 : names[first] >> kPrintBits;
  return slot << kContentSlotShift | (content.hash() & kContentHashMask);
}

uint64_t placed_content(const commit::Store& store, const Tables& tables, const Payment& payment,
                        const Relation& relation) {
  uint64_t names[kPostingsMax] = {};
  const auto postings = postings_of(payment);
  for (size_t i = 0; i < postings.size(); ++i)
    names[i] = read_name(store, tables, postings[i].account);
  return placed_content(payment, names, relation);
}

Error refuse_shared_id(const PaymentId& id) {
  return base::bad_argument("several payers have used the ID " + base::quoted(id.value.text()) +
                            ". Name the payer, with --payer in the command or ACCOUNT in a "
                            "gateway. A refund needs a gateway and its postings");
}

std::optional<Result<void>> check_readable(const SlotTable& table, uint64_t version,
                                           uint64_t traits) {
  if (!(traits & kNamed) || traits & kTransit) return Result<void>();
  SlotHead head;
  const SlotState state = table.state(slot_in_traits(traits), head);
  if (state.group != head.group) return slot_refusal(head, slot_in_traits(traits), state);
  return head.version == version ? std::optional(Result<void>()) : std::nullopt;
}

Result<void> SlotCheck::admit_slot(uint32_t slot) const {
  if (!is_member()) return {};
  if (head_.is_replaced) return replaced_refusal();
  const SlotState state = table_.state(slot);
  if (status_of(head_, state) == SlotStatus::served) return {};
  return slot_refusal(head_, slot, state);
}

Result<void> SlotCheck::admit_new_id(uint32_t slot) const {
  if (auto served = admit_slot(slot); !served) return served;
  if (!is_placed() || !head_.awaits_ids || base::mutated(base::Mutant::left_ids_unawaited))
    return {};
  return awaiting_ids_refusal();
}

Result<void> SlotCheck::admit_account(uint32_t account) const {
  if (!is_member() || account >= tables_.account_count()) return {};
  const uint64_t traits = commit::peek_word(store_, tables_.account(account), kTraits).value;
  if (traits & kTransit)
    return base::bad_argument(
        "a transit account cannot be used directly. Refund a payment across groups through a "
        "gateway");
  return traits & kNamed ? admit_slot(slot_in_traits(traits)) : Result<void>();
}

Result<void> SlotCheck::admit_money(uint32_t account) const {
  if (is_member() && admitted_version_ != head_.version) {
    if (auto admitted = check_admitted(store_); !admitted) return admitted;
    admitted_version_ = head_.version;
  }
  return admit_account(account);
}

Result<void> SlotCheck::admit(const Payment& payment) const {
  for (uint32_t i = 0; is_member() && i < postings_of(payment).size(); ++i) {
    const Account account = payment.postings()[i].account;
    const auto admitted = is_remote(account) ? admit_slot(name_in_handle(account) >> kPrintBits)
                                             : admit_money(account.index);
    if (!admitted) return at_posting(admitted.error(), payment, i);
  }
  return {};
}

Result<void> SlotCheck::check_comparable(const Payment& payment, const IdAnswer& found) const {
  // The ID may have been paid in another group before this book refused it.
  const bool is_refusal = found.code != 0 && found.code != kCrossing;
  if (is_placed() && head_.awaits_ids && is_refusal) return awaiting_ids_refusal();
  if (!is_placed() || found.position <= head_.placed) return {};
  for (uint32_t i = 0; i < postings_of(payment).size(); ++i)
    if (read_name(store_, tables_, payment.postings()[i].account) == 0)
      return at_posting(
          base::error_of(
              Code::account_missing,
              "this payment ID already has a result. To get it, pass remote_account() for each "
              "account of another group"),
          payment, i);
  return {};
}

PayerSlot SlotCheck::find_payer_slot(const Payment& payment, PayerSlot named) const {
  if (!is_placed()) return std::nullopt;
  const auto postings = postings_of(payment);
  const auto debit = std::ranges::find(postings, Side::debit, &Posting::side);
  const uint64_t name = debit == postings.end() ? 0 : read_name(store_, tables_, debit->account);
  return name == 0 ? named : static_cast<uint32_t>(name >> kPrintBits);
}

void SlotCheck::judge_date(const PaymentIds::Key& key, IdPlan& plan) const {
  if (!is_placed() || plan.kind != IdPlan::Kind::fresh || head_.date_floor_ms == 0) return;
  const int64_t own_ms = key.form.own_time_ms();
  if (own_ms >= 0 && own_ms <= head_.date_floor_ms) plan.kind = IdPlan::Kind::too_old;
}

// What was found may be from before the join, or of another slot if the search had no scope.
IdAnswer SlotCheck::recognise(const PaymentIds& ids, const PaymentIds::Key& key, IdAnswer found,
                              uint64_t plain, uint64_t placed) const {
  if (!is_placed() || found.content == plain) return found;
  if (!is_same_placed(found.content, placed))
    found = ids.find(key, {slot_in_content(placed), head_.placed}).value_or(found);
  if (is_same_placed(found.content, placed)) found.content = plain;
  return found;
}

void SlotCheck::add_to(commit::WriteSet& set) const {
  if (is_member() && !base::mutated(base::Mutant::slots_unguarded))
    set.guard(table_.unit(0), head_.version);
}

}  // namespace casbook::book
