// The bookings of payments across groups, as the groups' records have them.
#include "protocol/reconciliation.h"

#include "base/error.h"
#include "book/postings.h"
#include "crossing/order.h"

namespace casbook::sharding {

namespace {

// Returns none if the payment has no posting to a transit account.
std::vector<CreditLine> read_lines(const api::Core& core, const PaymentInfo& payment,
                                   const book::CrossingNote& note, bool& is_target) {
  const auto postings = book::postings_of(payment);
  const auto is_remote = [&](const Posting& one) {
    return core.tables.is_transit(one.account.index);
  };
  const auto transit = std::ranges::find_if(postings, is_remote);
  if (transit == postings.end()) return {};
  is_target = note.details.empty() ? transit->side == Side::debit : note.details[0] != 0;
  std::vector<CreditLine> lines;
  for (const Posting& posting : postings) {
    const auto account = core.accounts.info(posting.account);
    if (!account) return {};
    AccountId id = account->id;
    if (book::is_booked_elsewhere(payment, lines.size()))
      if (const auto remote = AccountId::parse(payment.remote_accounts[lines.size()].data()))
        id = *remote;
    lines.push_back({id.value, account->ledger, account->scale, posting.side, posting.amount,
                     is_remote(posting) != is_target});
  }
  return lines;
}

// Chooses the payee and the payer as the source has done.
void name_parties(Credit& credit) {
  const auto sum = [&](auto is_counted) {
    book::WideAmount net = 0;
    for (const CreditLine& line : credit.lines)
      if (is_counted(line)) net += book::signed_amount({{}, line.side, line.amount});
    return net;
  };
  const auto payee = std::ranges::max_element(credit.lines, {}, [&](const CreditLine& line) {
    const auto crosses = [&](const CreditLine& one) {
      return one.is_of_target && one.ledger == line.ledger;
    };
    return std::tuple(line.is_of_target, sum(crosses) != 0, line.side == Side::credit);
  });
  const auto payer = std::ranges::max_element(credit.lines, {}, [&](const CreditLine& line) {
    const auto is_own = [&](const CreditLine& one) { return one.account == line.account; };
    return std::tuple(!line.is_of_target, sum(is_own) < 0, line.ledger == payee->ledger);
  });
  credit.payee = payee->account;
  credit.ledger = payee->ledger;
  credit.scale = payee->scale;
  credit.amount = payee->amount;
  credit.payer = payer->account;
}

}  // namespace

std::optional<Booking> read_booking(const api::Core& core, const log::Record& record,
                                    const ListBookings& request) {
  const bool takes_unnamed = request.id || request.is_of_any_peer;
  const bool may_have_note = record.kind == log::Kind::linked_payments ||
                             (record.kind == log::Kind::payment && book::has_noted_terms(record));
  if (!may_have_note && !(takes_unnamed && record.kind == log::Kind::payment)) return std::nullopt;
  const std::vector<PaymentInfo> payments = book::read_payments(core.tables, record);
  if (payments.empty() || (request.id && payments.back().id.value != *request.id))
    return std::nullopt;
  const PaymentInfo& payment = payments.back();
  const uint32_t peer = payment.counterparty.group;
  if (peer == 0 ? !takes_unnamed : peer != request.peer && !request.is_of_any_peer)
    return std::nullopt;
  const book::CrossingNote note =
      peer == 0 ? book::CrossingNote{} : *book::read_crossing_note(core.tables, record);
  bool is_target = false;
  std::vector<CreditLine> lines = read_lines(core, payment, note, is_target);
  if (lines.empty()) return std::nullopt;
  Credit credit{.attempt = note.attempt,
                .id = payment.id.value,
                .code = payment.code,
                .user_data = payment.user_data,
                .reference = std::string(payment.reference()),
                .user = std::string(payment.user()),
                .content = note.content,
                .payer_debit = note.payer_debit,
                .keeps_hold = payment.keeps_hold,
                .lines = std::move(lines),
                .details = note.details};
  name_parties(credit);
  if (payment.kind == PaymentKind::refund) credit.refunded = payment.related.value;
  if (payment.kind == PaymentKind::capture) credit.hold = payment.related.value;
  return Booking{is_target, peer, credit.is_whole() ? credit : credit.make_booking(),
                 record.position.value};
}

bool determines_other_booking(const Booking& booking) {
  const Credit& credit = booking.credit;
  if (!booking.is_credit || credit.is_whole()) return true;
  const AccountId payer{credit.payer};
  const AccountId payee{credit.payee};
  const Payment plain = credit.make_head().debit({}, credit.amount).credit({}, credit.amount);
  const Posting credit_first[] = {plain.postings()[1], plain.postings()[0]};
  return credit.content == Order{plain, {payer, payee}}.content() ||
         credit.content ==
             Order{book::with_postings(plain, credit_first), {payee, payer}}.content();
}

Result<Bookings> ask_for_bookings(Link& link, uint64_t cluster, uint32_t group,
                                  ListBookings request, std::chrono::milliseconds timeout) {
  Bookings all;
  do {
    const auto page = link.ask(cluster, group, request, timeout);
    if (!page) return page.error();
    if (!std::ranges::all_of(page->bookings, &Credit::is_sound, &Booking::credit))
      return base::error_of(Code::damaged,
                            "group " + std::to_string(group) + " has described a payment wrongly");
    all.bookings.insert(all.bookings.end(), page->bookings.begin(), page->bookings.end());
    all.is_complete &= page->is_complete;
    request.first_lsn = page->next_lsn;
  } while (request.first_lsn != 0);
  return all;
}

}  // namespace casbook::sharding
