#include "protocol/halves.h"

#include "book/accounts/reading.h"
#include "book/postings.h"
#include "crossing/order.h"

namespace casbook::sharding {

namespace {

std::optional<uint32_t> find_transit_posting(const api::Core& core, const PaymentInfo& payment) {
  for (uint32_t i = 0; i < payment.posting_count; ++i) {
    const book::Unit account = core.tables.account(payment.postings[i].account.index);
    if (commit::peek_word(core.store, account, book::kTraits).value & book::kTransit) return i;
  }
  return std::nullopt;
}

ExternalId name_own_party(const api::Core& core, PaymentInfo payment, uint32_t transit) {
  if (payment.postings[transit].side == Side::debit)
    return core.accounts.id_at(payment.postings[transit ^ 1].account.index);
  book::add_ledgers(core.store, core.tables, payment);
  const book::CrossingOrder order{
      .payment = book::with_postings(Payment(payment.id), book::postings_of(payment)),
      .remote = transit};
  return core.accounts.id_at(payment.postings[order.find_payer()].account.index);
}

}  // namespace

std::optional<Half> read_half(const api::Core& core, const log::Record& record,
                              const ListHalves& request) {
  const bool may_have_note = record.kind == log::Kind::linked_payments ||
                             (record.kind == log::Kind::payment && book::has_noted_terms(record));
  if (!may_have_note && !(request.id && record.kind == log::Kind::payment)) return std::nullopt;
  const std::vector<PaymentInfo> payments = book::read_payments(core.tables, record);
  if (payments.empty() || (request.id && payments.back().id.value != *request.id))
    return std::nullopt;
  const PaymentInfo& payment = payments.back();
  const auto transit = find_transit_posting(core, payment);
  const auto note = book::read_crossing_note(core.tables, record);
  if (!transit || (note ? note->counterparty.group != request.peer : !request.id))
    return std::nullopt;
  const Posting& posting = payment.postings[*transit];
  const auto account = core.accounts.info(posting.account);
  if (!account) return std::nullopt;
  const bool is_credit = posting.side == Side::debit;
  const ExternalId own = name_own_party(core, payment, *transit);
  const ExternalId other = note ? note->counterparty.account.value : account->id.value;
  const book::CrossingNote about = note.value_or(book::CrossingNote{});
  Half half{is_credit,
            about.counterparty.group,
            {.attempt = about.attempt,
             .id = payment.id.value,
             .payee = is_credit ? own : other,
             .ledger = account->ledger,
             .scale = account->scale,
             .amount = posting.amount,
             .code = payment.code,
             .user_data = payment.user_data,
             .reference = std::string(payment.reference()),
             .user = std::string(payment.user()),
             .payer = is_credit ? other : own,
             .content = about.content,
             .payer_debit = about.payer_debit}};
  if (payment.kind == PaymentKind::refund) half.credit.refunded = payment.related.value;
  return half;
}

bool determines_other_half(const Half& half) {
  if (!half.is_credit) return true;
  const book::Credit& credit = half.credit;
  if (!credit.payer) return false;
  const AccountId payer{*credit.payer};
  const AccountId payee{credit.payee};
  const Payment plain = book::payment_of(credit, {}, {});
  const Posting credit_first[] = {plain.postings()[1], plain.postings()[0]};
  return credit.content == Order{plain, {payer, payee}}.content() ||
         credit.content ==
             Order{book::with_postings(plain, credit_first), {payee, payer}}.content();
}

Result<Halves> ask_for_halves(Link& link, uint64_t cluster, uint32_t group, ListHalves request,
                              std::chrono::milliseconds timeout) {
  Halves all;
  do {
    const auto page = link.ask(cluster, group, request, timeout);
    if (!page) return page.error();
    all.halves.insert(all.halves.end(), page->halves.begin(), page->halves.end());
    all.is_complete &= page->is_complete;
    request.first_lsn = page->next_lsn;
  } while (request.first_lsn != 0);
  return all;
}

}  // namespace casbook::sharding
