#include "crossing/original.h"

#include "base/assert.h"
#include "base/error.h"
#include "book/accounts/slot_check.h"

namespace casbook::sharding {

uint32_t RecordedPayment::find_line(const ExternalId& account) const {
  return static_cast<uint32_t>(std::ranges::find(lines, account, &Line::account) - lines.begin());
}

Account RecordedPayment::handle_of(const ExternalId& account) const {
  const uint32_t line = find_line(account);
  if (line == lines.size()) return {line, line};
  const auto ledger = std::ranges::find(lines, lines[line].ledger, &Line::ledger);
  return {line, static_cast<uint32_t>(ledger - lines.begin())};
}

PaymentInfo RecordedPayment::as_info() const {
  CASBOOK_ASSERT(lines.size() <= kPaymentPostingsMax);
  PaymentInfo info{.id = {id}, .position = {position}, .time_ms = time_ms};
  for (const Line& line : lines)
    info.postings[info.posting_count++] = {handle_of(line.account), line.side, line.amount};
  return info;
}

book::HoldKey RecordedPayment::key_of_moved_sums(const ExternalId& account) const {
  return book::key_of_moved_sums(as_info(), has_scoped_id, book::name_of({account}));
}

bool is_refundable_by(const PaymentInfo& payment, Account account) {
  return book::check_refundable(payment) &&
         book::net_of(book::postings_of(payment), account.index) > 0;
}

Result<RecordedPayment> describe_recorded(const PastPayment& payment) {
  if (payment.are_refunds_forgotten) return book::refunds_forgotten();
  RecordedPayment recorded{.group = payment.group,
                           .id = payment.id,
                           .position = payment.position,
                           .time_ms = payment.time_ms,
                           .refunded = payment.refunded,
                           .peer = payment.peer,
                           .attempt = payment.attempt,
                           .has_all_lines = true,
                           .has_scoped_id = payment.has_scoped_id};
  for (const PastPayment::Line& line : payment.lines) {
    recorded.lines.push_back({line.account, line.ledger, line.side, line.amount, line.is_remote});
    if (!line.is_remote) continue;
    if (!payment.counterparty)
      return base::bad_argument(
          "the record of this payment across groups does not name its payer. Return the money "
          "with an ordinary payment");
    recorded.is_part |= line.side == Side::credit && line.amount != 0;
    if (line.side == Side::credit || payment.booked_debit < 0) continue;
    // The half record of the payee's group has only its credit and the first payer.
    recorded.has_all_lines = false;
    recorded.is_part = payment.booked_debit != line.amount;
    recorded.lines.back().amount = std::min(line.amount, payment.booked_debit);
  }
  return recorded;
}

const RecordedPayment& Original::whole() const {
  CASBOOK_ASSERT(!records.empty());
  return records.front().has_all_lines ? records.front() : records.back();
}

const RecordedPayment* Original::find_booking(uint32_t line) const {
  if (line >= whole().lines.size()) return nullptr;
  for (const RecordedPayment& record : records) {
    const uint32_t own = record.find_line(whole().lines[line].account);
    if (own < record.lines.size() && !record.lines[own].is_remote) return &record;
  }
  return nullptr;
}

bool Original::needs_payer_limits(uint32_t line) const {
  const PaymentInfo info = whole().as_info();
  const auto postings = book::postings_of(info);
  CASBOOK_ASSERT(line < postings.size());
  uint32_t payers = 0;
  uint32_t payees = 0;
  for (uint32_t i = 0; i < postings.size(); ++i) {
    if (postings[i].account.ledger != postings[line].account.ledger) continue;
    payers += book::net_of(postings, i) < 0;
    payees += book::net_of(postings, i) > 0;
  }
  return payers > 1 && payees > 1;
}

std::vector<uint32_t> Original::list_counted(std::span<const Posting> refund) const {
  const PaymentInfo info = whole().as_info();
  std::vector<uint32_t> counted;
  for (uint32_t i = 0; i < info.posting_count; ++i) {
    const book::WideAmount net = book::net_of(book::postings_of(info), i);
    const bool may_return = net > 0 && (refund.empty() || book::net_of(refund, i) != 0);
    if (may_return || (net != 0 && needs_payer_limits(i))) counted.push_back(i);
  }
  return counted;
}

namespace {

// Returns sums that are by the lines of `record` by the lines of `whole`.
book::Refunded reorder_sums(const book::Refunded& sums, const RecordedPayment& record,
                            const RecordedPayment& whole) {
  book::Refunded reordered{};
  for (uint32_t i = 0; i < record.lines.size(); ++i) {
    const ExternalId& account = record.lines[i].account;
    if (record.find_line(account) == i && whole.find_line(account) < whole.lines.size())
      reordered[whole.find_line(account)] = sums[i];
  }
  return reordered;
}

}  // namespace

Result<OriginalSums> add_up_refunds(const api::Core& core, const book::HoldTable& table,
                                    const Original& original, std::span<const uint32_t> counted) {
  const book::SlotTable slots(core.store);
  const uint32_t group = slots.head().group;
  // Before the sums, whose cell another key may take as soon as the floor has passed them.
  const book::HoldCell floor = table.read(0);
  OriginalSums found;
  const auto add = [&](const RecordedPayment& record, const book::Refunded& sums) {
    found.total = book::add_sums(found.total, reorder_sums(sums, record, original.whole()));
  };
  std::vector<std::pair<const RecordedPayment*, book::HoldKey>> own_keys;
  for (const RecordedPayment& record : original.records) {
    if (record.group != group) {
      add(record, record.refunded);
      continue;
    }
    if (record.position < floor.image.value[book::kRefundFloor]) return book::refunds_forgotten();
    found.floor_version = floor.image.version;
    own_keys.emplace_back(&record, book::HoldKey::of_refunds(record.as_info()));
  }
  for (const uint32_t line : counted) {
    const RecordedPayment* const record = original.find_booking(line);
    if (!record)
      return base::error_of(Code::damaged, "another group has described a payment wrongly");
    const ExternalId& account = original.whole().lines[line].account;
    const book::HoldKey key = record->key_of_moved_sums(account);
    if (slots.state(slot_of(AccountId{account})).group == group) {
      own_keys.emplace_back(record, key);
      continue;
    }
    const book::Refunded* const moved = original.find_moved_sums(key);
    if (!moved) return Code::slot_moving;
    add(*record, *moved);
  }
  for (const auto& [record, key] : own_keys) {
    const auto cell = book::read_sums(table, key);
    if (!cell) return cell.error();
    add(*record, cell->sums);
    found.own.push_back(*cell);
  }
  // The payer's sum may be in a record that was not read. It has got no more than its payee
  // returned.
  if (original.whole().lines.size() == 2 && original.whole().lines[0].side == Side::debit)
    found.total[0] = found.total[1];
  return found;
}

const book::Refunded* Original::find_moved_sums(const book::HoldKey& key) const {
  for (const auto& [moved_key, sums] : moved_sums)
    if (moved_key == key) return &sums;
  return nullptr;
}

}  // namespace casbook::sharding
