#include "crossing/credit.h"

#include "api/forward/call_codec.h"
#include "base/assert.h"
#include "book/posting_sums.h"
#include "book/user_names.h"

namespace casbook::sharding {

namespace {

size_t count_detail_words(PaymentKind kind, size_t lines) {
  if (kind == PaymentKind::capture) return 6;
  return kind == PaymentKind::refund ? 3 + 4 * lines : 1;
}

bool is_id(const ExternalId& id) { return id.kind() != ExternalId::Kind::none; }

bool are_lines_sound(std::span<const CreditLine> lines) {
  const auto is_sound = [&](const CreditLine& line) {
    book::WideAmount sum = 0;
    for (const CreditLine& other : lines)
      if (other.ledger == line.ledger) sum += book::signed_amount({{}, other.side, other.amount});
    return sum == 0 && is_id(line.account) && line.amount >= 0 &&
           line.account.size() <= kAccountIdBytesMax &&
           (line.side == Side::debit || line.side == Side::credit);
  };
  return lines.size() <= kPaymentPostingsMax && std::ranges::all_of(lines, is_sound) &&
         std::ranges::any_of(lines, &CreditLine::is_of_target) &&
         !std::ranges::all_of(lines, &CreditLine::is_of_target);
}

}  // namespace

uint64_t RefundShare::pack_place() const {
  CASBOOK_ASSERT(index < kPaymentPostingsMax && slot < kSlotCount);
  return index | uint64_t{is_of_target} << 8 | uint64_t{slot} << 16 | uint64_t{epoch} << 32;
}

void RefundShare::unpack_place(uint64_t word) {
  index = word % kPaymentPostingsMax;
  is_of_target = (word >> 8 & 1) != 0;
  slot = (word >> 16) % kSlotCount;
  epoch = static_cast<uint32_t>(word >> 32);
}

std::vector<uint64_t> CreditDetails::pack(PaymentKind kind, bool is_in_target) const {
  if (kind == PaymentKind::payment) return {is_in_target};
  if (kind == PaymentKind::capture)
    return {is_in_target, hold.line,      static_cast<uint64_t>(hold.amount),
            hold.content, hold.code_word, static_cast<uint64_t>(hold.expires_ms)};
  std::vector<uint64_t> words{is_in_target, original_lsn, original_attempt};
  for (const RefundShare& share : shares)
    for (const uint64_t word : {share.key.words[0], share.key.words[1], share.pack_place(),
                                static_cast<uint64_t>(share.limit)})
      words.push_back(word);
  return words;
}

CreditDetails Credit::unpack_details() const {
  if (!is_whole() || kind() == PaymentKind::payment) return {};
  CASBOOK_ASSERT(details.size() == count_detail_words(kind(), std::max<size_t>(lines.size(), 2)));
  if (kind() == PaymentKind::capture)
    return {.hold = {static_cast<uint32_t>(details[1]), static_cast<Amount>(details[2]), details[3],
                     details[4], static_cast<int64_t>(details[5])}};
  CreditDetails found{.original_lsn = details[1], .original_attempt = details[2]};
  for (size_t at = 3; at < details.size(); at += 4) {
    found.shares.push_back({.key = {{details[at], details[at + 1]}, 0},
                            .limit = static_cast<Amount>(details[at + 3])});
    found.shares.back().unpack_place(details[at + 2]);
  }
  return found;
}

PaymentKind Credit::kind() const {
  if (refunded) return PaymentKind::refund;
  return hold ? PaymentKind::capture : PaymentKind::payment;
}

PaymentTerms Credit::terms() const {
  return {.kind = kind(),
          .related = {(refunded ? refunded : hold).value_or(ExternalId{})},
          .keeps_hold = keeps_hold};
}

std::vector<CreditLine> Credit::list_lines() const {
  if (!lines.empty()) return lines;
  return {{payer, ledger, scale, Side::debit, amount, false},
          {payee, ledger, scale, Side::credit, amount, true}};
}

bool Credit::is_more_than_credit() const {
  const auto is_debited = [](const CreditLine& line) {
    return line.is_of_target && line.side == Side::debit;
  };
  return std::ranges::count_if(lines, &CreditLine::is_of_target) > 1 ||
         std::ranges::any_of(lines, is_debited) ||
         std::ranges::any_of(unpack_details().shares, &RefundShare::is_of_target);
}

Payment Credit::make_head() const {
  Payment payment({id});
  payment.code(code).user_data(user_data[0], user_data[1]).reference(reference).user(user);
  return payment;
}

Credit Credit::make_booking() const {
  Credit booking = *this;
  booking.hold.reset();
  booking.keeps_hold = false;
  booking.lines.clear();
  booking.details.clear();
  return booking;
}

bool Credit::is_sound() const {
  for (const auto* const other : {&refunded, &hold})
    if (*other && !is_id(**other)) return false;
  if (!is_id(id) || !is_id(payee) || !is_id(payer)) return false;
  if (amount < 0 || reference.size() > kReferenceBytesMax || reference.contains('\0') ||
      book::defect_of_user(user) || payer.size() > kAccountIdBytesMax ||
      payee.size() > kAccountIdBytesMax)
    return false;
  if (!is_whole()) return lines.empty() && !hold;
  const size_t count = lines.empty() ? 2 : lines.size();
  if ((!lines.empty() && !are_lines_sound(lines)) ||
      details.size() != count_detail_words(kind(), count))
    return false;
  if (kind() != PaymentKind::capture) return true;
  const CapturedHold captured = unpack_details().hold;
  return captured.line < count && captured.amount > 0 && !list_lines()[captured.line].is_of_target;
}

size_t Credit::bound_size() const {
  constexpr size_t kNumberBytes = 88;
  constexpr size_t kLineBytes = 16;
  constexpr size_t kWordBytes = 9;
  const auto bound_id = [](const ExternalId& one) { return size_t{16} + 2 * size_t{one.size()}; };
  size_t bytes = kNumberBytes + ledger.size() + reference.size() + user.size() + bound_id(id) +
                 bound_id(payee) + bound_id(payer) + kWordBytes * details.size();
  for (const auto* const other : {&refunded, &hold}) bytes += *other ? bound_id(**other) : 1;
  for (const CreditLine& line : lines)
    bytes += kLineBytes + line.ledger.size() + bound_id(line.account);
  return bytes;
}

void fields(auto& io, api::MaybeConst<CreditLine> auto& of) {
  io(of.account, of.ledger, of.scale, of.side, of.amount, of.is_of_target);
}

void fields(auto& io, api::MaybeConst<Credit> auto& of) {
  io(of.attempt, of.id, of.payee, of.ledger, of.scale, of.amount, of.code, of.user_data);
  io(of.reference, of.user, of.payer, of.content, of.payer_debit, of.refunded);
  io(of.hold, of.keeps_hold, of.lines, of.details);
}

std::vector<std::byte> pack_credits(std::span<const Credit* const> credits) {
  std::vector<std::byte> bytes;
  api::CallWriter write(bytes);
  write(credits.size());
  for (const Credit* credit : credits) write(*credit);
  return bytes;
}

std::optional<std::vector<Credit>> unpack_credits(std::span<const std::byte> bytes) {
  std::vector<Credit> credits;
  api::CallReader read(bytes);
  read(credits);
  return read.is_complete() ? std::optional(std::move(credits)) : std::nullopt;
}

}  // namespace casbook::sharding
